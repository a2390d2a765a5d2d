SELECT from_unixtime(floor(ts / 2) * 2) AS time, name AS location, round(avg(temp), 2) AS celsius
FROM messages JOIN locations USING (guid)
WHERE ts > to_unixtime(now()) - 300
GROUP BY 1, 2
ORDER BY 1, 2
