files_deps = [base_dep, names_dep, text_dep, os_dep, pki_dep, http_dep, json_c_dep, expat_dep, ssl_dep, thread_dep]
files_lib = static_library('ei_files', 'agent.c', 'disk.c', 'disks.c', 'far.c', 'links.c', 'output.c', 'read.c', 's3.c', 's3_keys.c', 'shelf.c',
  'shelf_fill.c', 'signs.c', 'web.c', 'webhdfs.c', 'write.c', include_directories: inc, dependencies: files_deps)
files_dep = declare_dependency(link_with: files_lib, include_directories: inc, dependencies: files_deps)
