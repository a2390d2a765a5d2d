SELECT longitude, latitude, concat(name, ': ', CAST(round(avg(temp), 1) AS varchar), ' °C') AS sensor, count(*) AS readings
FROM messages JOIN locations USING (guid)
GROUP BY name, longitude, latitude
ORDER BY name
