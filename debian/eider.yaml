# Settings of eider.service: the options of `eider up` (man eider-up), and queues, users, alerts, notify, accounts.
# As the user eider, with EIDER_DATA_DIR=/var/lib/eider: `eider config check`, `eider config apply`.
# What stands in /var/lib/eider/eider.yaml, where `eider up` keeps its options, goes before this file.
#
#workers: 1
#memory-per-worker: 16GB
#port: 7700
#queues:
#  etl: {weight: 3, max-cores: 16}
#alerts:
#  disk: {when: disk_free < 20%, for: 5m}
