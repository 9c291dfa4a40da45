{{ config(materialized='incremental', incremental_strategy='insert_overwrite', file_format='parquet', partition_by='id',
          pre_hook="set spark.sql.sources.partitionOverwriteMode = DYNAMIC") }}
select city, id from {{ ref('current_sales') }}
