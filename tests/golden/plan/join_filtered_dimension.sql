SELECT s_name, sum(l_quantity) FROM lineitem JOIN supplier ON l_suppkey = s_suppkey WHERE s_nationkey = 7 GROUP BY s_name
