-- On the second day sale 1 has moved, sale 2 is gone, and sale 3 is new.
{% set today = env_var('DAY') %}
select id, if(id = 1 and {{ today }} = 2, 'Rome', city) as city, amount, day,
       timestamp'2024-02-0{{ today }} 00:00:00' as updated_at
from {{ ref('sales') }} where id != {{ 3 if today == '1' else 2 }}
