statement_deps = [base_dep, wire_dep, text_dep, schema_dep, json_c_dep]
statement_lib = static_library('ei_statement',
  'definition.c', 'entry.c', 'parse.c', 'parse_call.c', 'parse_delta.c', 'parse_partitions.c',
  'parse_tables.c', 'parse_writes.c', 'show.c', 'statement.c', 'tokens.c',
  include_directories: inc, dependencies: statement_deps)
statement_dep = declare_dependency(link_with: statement_lib, include_directories: inc, dependencies: statement_deps)
