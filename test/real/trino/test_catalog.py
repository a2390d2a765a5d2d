"""Trino as a client of the catalog and the buckets."""

import collections

from lake import DAYS, JSON, ORDER_COLUMNS, create_table, orders


def quantities():
    by_day = collections.Counter()
    for order in orders():
        by_day[order["day"]] += order["quantity"]
    return [[day, by_day[day]] for day in DAYS]


def totals(engine, table):
    return engine(f"SELECT day, sum(quantity) FROM {table} GROUP BY day ORDER BY day")


def test_reads_delivered_partitions(trino):
    assert ["shop"] in trino("SHOW SCHEMAS")
    assert ["orders"] in trino("SHOW TABLES")
    assert totals(trino, "orders") == totals(trino, "orders_json") == quantities()


def test_finds_and_prunes_partitions(trino, shop):
    shop.client("s3").put_object(Bucket="lake", Key="orders_json/day=1999-01-01/corrupt.gz", Body=b"not GZIP")
    create_table(shop, "found", ORDER_COLUMNS, JSON, folder="orders_json", partition="day")
    assert trino("SELECT count(*) FROM found") == [[0]]
    trino("CALL system.sync_partition_metadata('shop', 'found', 'ADD')")
    assert trino('SELECT count(*) FROM "found$partitions"') == [[len(DAYS) + 1]]
    assert totals(trino, "found WHERE day > '2000'") == quantities()
    trino("CALL system.unregister_partition('shop', 'found', ARRAY['day'], ARRAY['1999-01-01'])")
    assert totals(trino, "found") == quantities()


def test_reads_what_runnel_writes(trino, athena):
    athena("""CREATE TABLE by_runnel WITH (format = 'PARQUET', external_location = 's3://lake/by_runnel/', partitioned_by = ARRAY['day'])
              AS SELECT * FROM orders_json""")
    assert trino("SELECT * FROM by_runnel ORDER BY id") == trino("SELECT * FROM orders ORDER BY id")


def test_writes_what_runnel_reads(trino, athena, shop):
    trino("CREATE SCHEMA reports WITH (location = 's3://lake/reports/')")
    trino("CREATE TABLE reports.copied WITH (partitioned_by = ARRAY['day']) AS SELECT * FROM orders WHERE id < 2")
    trino("INSERT INTO reports.copied SELECT * FROM orders WHERE id >= 2")  # into old and new partitions
    assert totals(trino, "reports.copied") == quantities()
    assert athena("SELECT * FROM reports.copied ORDER BY id") == athena("SELECT * FROM orders ORDER BY id")

    trino("ALTER TABLE reports.copied ADD COLUMN remark varchar")
    trino(f"DELETE FROM reports.copied WHERE day = '{DAYS[0]}'")
    assert totals(athena, "reports.copied WHERE remark IS NULL") == quantities()[1:]

    trino("DROP TABLE reports.copied")
    trino("DROP SCHEMA reports")
    assert shop.client("s3").list_objects_v2(Bucket="lake", Prefix="reports/")["KeyCount"] == 0


def test_views(trino):
    trino("CREATE VIEW trino_view AS SELECT day, quantity FROM orders")
    assert totals(trino, "trino_view") == quantities()
    trino("DROP VIEW trino_view")
