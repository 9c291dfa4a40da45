thrift_lib = static_library('ei_thrift', files('thrift.c'), include_directories: inc, dependencies: [base_dep])
thrift_dep = declare_dependency(link_with: thrift_lib, include_directories: inc, dependencies: [base_dep])
