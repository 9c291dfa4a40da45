hive2_deps = [thrift_dep, spark_dep]
hive2_lib = static_library('ei_hive2', 'metadata.c', 'request.c', 'response.c', 'rows.c', 'transport.c', 'values.c',
  include_directories: inc, dependencies: hive2_deps)
hive2_dep = declare_dependency(link_with: hive2_lib, include_directories: inc, dependencies: hive2_deps)
