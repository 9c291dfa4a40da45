files_deps = [base_dep, names_dep, os_dep, http_dep, json_c_dep, thread_dep]
files_lib = static_library('ei_files', 'disk.c', 'read.c', 'shelf.c', 'signs.c', 'write.c', include_directories: inc,
  dependencies: files_deps)
files_dep = declare_dependency(link_with: files_lib, include_directories: inc, dependencies: files_deps)
