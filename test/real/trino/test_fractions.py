"""A literal such as 1.0 is a double on both engines, but loses no digits when it meets a decimal."""

import gzip
import json

import pytest
from engine import keys

RATE = str(3 / 70)
WIDE = "12345678901234567890"  # a double cannot hold the cents of this amount


@pytest.fixture(params=["engine", "default"])
def either(request):
    return request.getfixturevalue(request.param)


def types(workgroup, sql):
    result = workgroup.api.get_query_results(QueryExecutionId=workgroup.run(sql)["QueryExecutionId"])
    return [column["Type"] for column in result["ResultSet"]["ResultSetMetadata"]["ColumnInfo"]]


@pytest.mark.parametrize(("sql", "row"), [
    ("SELECT 3 * 1.0 / 70, .5, 1., 1 - -1_0.50, 3 * DECIMAL '1.0' / 70", [RATE, "0.5", "1.0", "11.5", "0.0"]),
    (f"SELECT CAST(1.10 AS decimal), CAST({WIDE}.10 AS decimal(38, 2)), CAST(1.10 AS varchar) = CAST(1.1e0 AS varchar)", ["1", f"{WIDE}.10", "true"]),
    (f"SELECT 3e0 / 70 = {RATE}, 0.9999999999999999e0 = 0.9999999999999999, 0.1 + 0.2 = 0.3, REAL '0.1' = 0.1", ["true", "true", "false", "true"]),
    ("SELECT truncate((100.0 * 3 / 70), 2), TRUNCATE(truncate(0.29, 3), 2), truncate(DECIMAL '1.25', 1)", ["4.28", "0.29", "1.20"]),
    (f"SELECT a, CAST(b AS decimal(38, 2)) FROM UNNEST(ARRAY[.50], ARRAY[{WIDE}.12]) u(a, b)", ["0.5", f"{WIDE}.12"]),
    ("SELECT count(*) FROM orders TABLESAMPLE BERNOULLI (100.0)", ["400"]),
    ("SELECT count(*) OVER (ORDER BY x RANGE 0.1 PRECEDING) FROM (VALUES DECIMAL '0.7', DECIMAL '0.8') t(x) ORDER BY x DESC LIMIT 1", ["2"]),
    ("SELECT coalesce(x, 0.50) FROM (VALUES NULL, 2) t(x) GROUP BY 1 HAVING coalesce(t.x, 0.50) < 1.0", ["0.5"]),
    ("SELECT truncate(x / 3.0, 1) FROM (VALUES 2) t(x) GROUP BY truncate(x / 3.0, 1)", ["0.6"]),
])
def test_values(either, sql, row):
    assert either(sql) == [row]


def test_parameters(either):
    either(f"PREPARE rate FROM SELECT 3 * ? / 70, DECIMAL '{WIDE}.12' = ?")
    assert either(f"EXECUTE rate USING 1.0, {WIDE}.13") == either("EXECUTE rate", "1.0", f"{WIDE}.13") == [[RATE, "false"]]
    either("DEALLOCATE PREPARE rate")


def test_views(shop, either, engine, default):
    name, glue = f"rates_{either.name}", shop.client("glue")
    either(f"CREATE VIEW {name} AS SELECT 3 * 1.0 / 70 AS rate")
    view = glue.get_table(DatabaseName="shop", Name=name)["Table"]
    column, = view["StorageDescriptor"]["Columns"]
    assert column["Type"] == "double"
    column["Type"] = "decimal(12,1)"  # as release 7b90a02 recorded it
    glue.update_table(DatabaseName="shop", TableInput={key: view[key] for key in ("Name", "TableType", "ViewOriginalText", "Parameters", "StorageDescriptor")})
    for reader in (engine, default):
        assert reader(f"SELECT * FROM {name}") == [[RATE]]
        assert types(reader, f"SELECT * FROM {name}") == ["double"]
    either(f"DROP VIEW {name}")


def test_new_tables(shop, either):
    name = f"shares_{either.name}"
    either(f"CREATE TABLE {name} WITH (external_location = 's3://lake/{name}/') AS SELECT 1.0 AS a, DECIMAL '1.0' AS b")
    assert types(either, f"SELECT * FROM {name}") == ["double", "decimal"]
    either(f"UNLOAD (SELECT 3 * 1.0 / 70 AS rate) TO 's3://lake/unloaded_{name}/' WITH (format = 'JSON', compression = 'GZIP')")
    key, = keys(shop, f"unloaded_{name}/")
    assert json.loads(gzip.decompress(shop.client("s3").get_object(Bucket="lake", Key=key)["Body"].read())) == {"rate": 3 / 70}


def test_decimal_columns(either):
    name = f"prices_{either.name}"
    either(f"CREATE EXTERNAL TABLE {name} (price decimal(38,2), parts array<decimal(38,2)>, f float) PARTITIONED BY (tax decimal(3,2)) "
           f"STORED AS PARQUET LOCATION 's3://lake/{name}/'")
    either(f"INSERT INTO {name} VALUES ({WIDE}.12, ARRAY[{WIDE}.12, .5], 0.1, 0.07), (?, NULL, NULL, 0.19)", f"{WIDE}.13")
    either(f"INSERT INTO {name} (tax, price) SELECT 0.19, 3 * 1.0 / 70")
    either.fails(f"INSERT INTO {name} (price, tax) SELECT x, 1 / x FROM (VALUES {WIDE}.12) t(x)", "would lose digits")
    assert either(f"SELECT price FROM {name} WHERE tax = 0.19 ORDER BY 1") == [["0.04"], [f"{WIDE}.13"]]
    for condition in (f"price = {WIDE}.12", f"price IN (1.5, {WIDE}.12)", f"price BETWEEN 1.0 AND {WIDE}.12", f"CASE price WHEN {WIDE}.12 THEN true END"):
        assert either(f"SELECT * FROM {name} WHERE {condition}") == [[f"{WIDE}.12", f"[{WIDE}.12, 0.50]", "0.1", "0.07"]]
    pruned, whole = (either.run(f"SELECT price FROM {name} WHERE tax < {limit}")["Statistics"]["DataScannedInBytes"] for limit in ("0.1", "1.0"))
    assert pruned < whole


def test_changes_to_iceberg_tables(engine):
    engine("CREATE TABLE balances (id int, balance decimal(38,2), f float) LOCATION 's3://lake/balances/' TBLPROPERTIES ('table_type' = 'ICEBERG')")
    engine(f"INSERT INTO balances (id, balance) VALUES (1, {WIDE}.01), (2, {WIDE}.02), (3, {WIDE}.03), (4, 1.0)")
    engine(f"UPDATE balances SET balance = balance + 0.10, f = 0.1 WHERE balance = {WIDE}.01")
    engine("UPDATE balances SET balance = balance / 8.0 WHERE id = 4")
    engine(f"DELETE FROM balances WHERE balance = {WIDE}.02")
    engine(f"MERGE INTO balances b USING (VALUES (3, {WIDE}.33), (5, {WIDE}.55)) s(id, balance) ON b.id = s.id "
           "WHEN MATCHED THEN UPDATE SET balance = s.balance, f = 0.3 WHEN NOT MATCHED THEN INSERT VALUES (s.id, s.balance, 0.5)")
    engine("MERGE INTO balances b USING (VALUES 4) s(id) ON b.id = s.id WHEN MATCHED THEN UPDATE SET balance = balance / 0.5")
    assert engine("SELECT balance, f FROM balances ORDER BY id") == [[f"{WIDE}.11", "0.1"], [f"{WIDE}.33", "0.3"], ["0.26", None], [f"{WIDE}.55", "0.5"]]
