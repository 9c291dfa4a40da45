{{ config(materialized='incremental', file_format='iceberg', incremental_strategy='merge', unique_key='id',
          on_schema_change='append_new_columns') }}
select id, city {{ ', amount' if is_incremental() }} from {{ ref('current_sales') }}
