catalog_deps = [statement_dep, thrift_dep, text_dep, json_c_dep]
catalog_lib = static_library('ei_catalog', 'documents.c', 'hive_table.c', 'hive_wire.c', 'plain_table.c', 'settings.c',
  'table_catalog.c', dependencies: catalog_deps)
catalog_dep = declare_dependency(link_with: catalog_lib, dependencies: catalog_deps)
