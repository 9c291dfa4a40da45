shop:
  target: eider
  outputs:
    eider:
      type: spark
      method: thrift
      host: 127.0.0.1
      port: "{{ env_var('THRIFT_PORT') | int }}"
      schema: shop
      threads: 2
