SELECT count(*) AS reports, sum(requests) AS requests, sum(new_orders) AS orders, sum(new_users - churned_users) AS net_new_users
FROM shop_metrics
