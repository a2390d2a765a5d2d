CREATE TABLE shop.orders
WITH (format = 'PARQUET', external_location = 's3://lake/parquet/orders/', partitioned_by = ARRAY['day']) AS
SELECT orderid AS id,
       CAST(placedat AS timestamp) AS placed_at,
       customer.country AS country,
       CAST(total AS decimal(10, 2)) AS total,
       coupon,
       partition_0 || '-' || partition_1 || '-' || partition_2 AS day
FROM shop.raw_orders
