{{ config(materialized='table', file_format='delta') }}
select city, sum(amount) as amount from {{ ref('current_sales') }} group by 1
