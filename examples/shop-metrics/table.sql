CREATE EXTERNAL TABLE shop_metrics (`time` timestamp, requests int, new_users int, new_orders int, churned_users int)
ROW FORMAT SERDE 'org.openx.data.jsonserde.JsonSerDe'
LOCATION 's3://shop-metrics/';
