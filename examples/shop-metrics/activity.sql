SELECT time, sum(new_users) AS new_users, sum(new_orders) AS new_orders, sum(churned_users) AS churned_users
FROM shop_metrics
WHERE time > now() - INTERVAL '15' MINUTE
GROUP BY time
ORDER BY time
