{% snapshot history_delta %}
{{ config(file_format='delta', target_schema='shop', unique_key='id', strategy='timestamp', updated_at='updated_at',
          invalidate_hard_deletes=true) }}
select * from {{ ref('current_sales') }}
{% endsnapshot %}
{% snapshot history_iceberg %}
{{ config(file_format='iceberg', target_schema='shop', unique_key='id', strategy='check', check_cols=['city'],
          invalidate_hard_deletes=true) }}
select * from {{ ref('current_sales') }}
{% endsnapshot %}
