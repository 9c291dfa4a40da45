kube_schema = custom_target('kube_schema', input: 'schema.txt', output: 'schema_table.c',
  command: [find_program('python3'), files('../../../tools/kube_schema.py'), 'compile', '@INPUT@', '@OUTPUT@'])
kube_deps = [base_dep, wire_dep, state_dep, text_dep, json_c_dep, fyaml_dep, cc.find_library('m')]
kube_lib = static_library('ei_kube', kube_schema,
  'json.c', 'quantity.c', 'pod.c', 'object.c', 'objects.c', 'schema.c', 'protobuf.c', 'kinds.c', 'names.c',
  'yaml.c', 'selector.c', 'patch.c', 'strategic.c', 'fields.c', 'managers.c', 'defaults.c', 'check.c', 'validate_pod.c',
  'validate_workloads.c', 'validate_network.c', 'validate.c', 'usage.c', 'api.c', 'addresses.c', 'prepare.c',
  'admission.c', 'unhonoured.c', 'limits.c', 'quota.c', 'delete.c', 'write.c', 'table.c', 'openapi.c', 'cursor.c',
  'control/control.c', 'control/replica_set.c', 'control/deployment.c', 'control/service.c', 'control/job.c',
  'control/cron_job.c', 'control/autoscaler.c', 'control/garbage.c', 'control/controllers.c',
  include_directories: inc, dependencies: kube_deps)
kube_dep = declare_dependency(link_with: kube_lib, include_directories: inc, dependencies: kube_deps)
