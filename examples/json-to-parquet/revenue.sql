SELECT day, country, sum(total) AS revenue
FROM shop.orders
GROUP BY day, country
ORDER BY day, country
