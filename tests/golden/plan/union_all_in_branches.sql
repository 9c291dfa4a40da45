SELECT a.city, sum(n) FROM (SELECT origin, delay AS n FROM flights UNION ALL SELECT dest, minutes FROM legs) u JOIN airports a ON u.origin = a.iata WHERE a.state = 'OR' GROUP BY a.city
