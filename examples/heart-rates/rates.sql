SELECT from_iso8601_timestamp(dynamodb.newimage.time.s) AS time,
       'sensor ' || dynamodb.newimage.sensor.n AS sensor,
       CAST(dynamodb.newimage.rate.n AS integer) AS rate
FROM changes
WHERE eventname = 'INSERT'
ORDER BY 1 DESC, 2
LIMIT 300
