consul_deps = [base_dep, wire_dep, mvcc_dep, dns_dep, json_c_dep]
consul_lib = static_library('ei_consul', 'apply.c', 'catalog.c', 'definitions.c', 'dns.c', 'json.c', 'kv.c', 'registry.c',
  'routes.c', 'rows.c', 'sessions.c', 'filter.c', 'probe.c',
  include_directories: inc, dependencies: consul_deps)
consul_dep = declare_dependency(link_with: consul_lib, include_directories: inc, dependencies: consul_deps)
