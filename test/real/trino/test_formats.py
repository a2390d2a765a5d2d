"""Iceberg, ORC and RegexSerDe: the default engine returns Trino's rows, whichever program has written the files."""

import concurrent.futures
import json
import os
import subprocess

import pyathena
import pytest
import trino as trino_client
from lake import ORDER_COLUMNS, ROOT, TEXT, create_table, deliver, eventually, orders

FLAT = ("id, customer, status, quantity, price, weight, gift, placed, note, array_join(tags, '+'), address.city, address.zip, "
        "cardinality(counters), array_join(map_keys(counters), '+')")


@pytest.fixture(scope="module")
def direct(shop, trino_url):
    """Runs a statement in Trino, whose catalogs formats_hive and formats_iceberg use the account's key."""
    def run(sql, connector="iceberg"):
        with trino_client.dbapi.connect(trino_url, user="test", catalog=f"formats_{connector}", schema="shop", timezone="UTC", request_timeout=300) as c:
            return c.cursor().execute(sql).fetchall()

    common = {"fs.native-s3.enabled": "true", "s3.path-style-access": "true"}
    for prefix, endpoint in ("hive.metastore.glue", "endpoint-url"), ("s3", "endpoint"):
        common |= {f"{prefix}.{endpoint}": shop.node.endpoint, f"{prefix}.region": shop.region,
                   f"{prefix}.aws-access-key": shop.key, f"{prefix}.aws-secret-key": shop.secret}
    own = {"hive": {"hive.metastore": "glue", "hive.recursive-directories": "true", "hive.storage-format": "ORC"},
           "iceberg": {"iceberg.catalog.type": "glue"}}
    for connector, settings in own.items():
        run(f"CREATE CATALOG formats_{connector} USING {connector} WITH (" + ", ".join(f"\"{k}\" = '{v}'" for k, v in (common | settings).items()) + ")")
    yield run
    for connector in own:
        run(f"DROP CATALOG formats_{connector}")


@pytest.fixture
def same(direct, athena):
    """Checks that a query has the same rows in both engines, and returns them."""
    def check(sql, connector="iceberg"):
        rows = sorted(direct(sql, connector), key=str)
        assert sorted(athena(sql), key=str) == rows
        return rows
    return check


@pytest.fixture
def spark(shop, tmp_path):
    """Runs a statement in Spark, with the settings of the manual."""
    settings = ["=".join(line.split()) for line in shop.recipe("spark.md", "conf").splitlines()] + [
        "spark.master=local[1]", "spark.ui.enabled=false", "spark.driver.bindAddress=127.0.0.1", "spark.driver.host=127.0.0.1",
        "spark.log.level=ERROR", "spark.sql.shuffle.partitions=1", "spark.sql.adaptive.enabled=false", f"java.io.tmpdir={tmp_path}"]
    opened = "java.lang", "java.lang.invoke", "java.net", "java.nio", "java.util", "sun.nio.ch", "sun.util.calendar"
    command = ["java", "-cp", f"{ROOT}/bin/real/spark/*", "-Xmx1g", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData",
               "--sun-misc-unsafe-memory-access=allow",  # as the manual says for Java 25
               *(f"--add-opens=java.base/{p}=ALL-UNNAMED" for p in opened), *(f"-D{s}" for s in settings), f"{ROOT}/test/real/spark/Reader.java"]
    environment = os.environ | shop.environment() | {"SPARK_LOCAL_IP": "127.0.0.1", "SPARK_LOCAL_HOSTNAME": "localhost"}
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, cwd=tmp_path, env=environment) as process:
        def run(sql):
            print(json.dumps(["sql", sql]), file=process.stdin, flush=True)
            response = {key.lower(): value for key, value in json.loads(process.stdout.readline()).items()}
            assert not response.get("error"), response["error"]
            return sorted(response["rows"])
        yield run
        process.kill()


def appender(shop, athena, table):
    """Returns a function that delivers records to a table, and waits until it has them."""
    firehose, role = shop.client("firehose"), f"arn:aws:iam::{shop.id}:role/any"
    firehose.create_delivery_stream(DeliveryStreamName=table, IcebergDestinationConfiguration={
        "RoleARN": role, "CatalogConfiguration": {"WarehouseLocation": "s3://lake"}, "BufferingHints": {"SizeInMBs": 1, "IntervalInSeconds": 0},
        "DestinationTableConfigurationList": [{"DestinationDatabaseName": "shop", "DestinationTableName": table}],
        "S3Configuration": {"RoleARN": role, "BucketARN": "arn:aws:s3:::lake", "Prefix": "failed/"}})

    def append(*records):
        assert firehose.put_record_batch(DeliveryStreamName=table, Records=[{"Data": json.dumps(r)} for r in records])["FailedPutCount"] == 0
        eventually(f"{table} has the records", lambda: athena(f"SELECT id FROM {table} WHERE id = {records[-1]['id']}"))
    return append


def test_iceberg_table_of_trino(shop, direct, athena, same):
    direct("CREATE TABLE ice WITH (partitioning = ARRAY['status', 'day(placed)']) AS SELECT * FROM formats_hive.shop.orders WHERE id < 200")
    append = appender(shop, athena, "ice")
    append(*orders()[200:])
    assert same(f"SELECT {FLAT} FROM ice") == same(f"SELECT {FLAT} FROM orders", "hive")
    assert same("SELECT id FROM ice WHERE status = 'new' AND placed >= TIMESTAMP '2026-03-01 12:00:00' AND id > 100")
    for i, change in enumerate([
        "DELETE FROM ice WHERE id % 7 = 0", "UPDATE ice SET note = 'changed' WHERE id % 5 = 0",
        "ALTER TABLE ice ALTER COLUMN quantity SET DATA TYPE bigint", "ALTER TABLE ice EXECUTE optimize",
    ]):
        direct(change)
        append({"id": 700 + i})
        assert len(same(f"SELECT {FLAT} FROM ice")) == athena("SELECT count(*) FROM ice")[0][0] == 343 + i
    for change in ("RENAME COLUMN note TO remark", "ADD COLUMN note varchar", "RENAME COLUMN address.city TO town", "ADD COLUMN address.city varchar",
                   "ADD COLUMN seen timestamp(6) with time zone"):
        direct(f"ALTER TABLE ice {change}")
    append({"id": 800, "note": "n", "address": {"city": "c"}, "placed": "2026-03-04 05:06:07.123456", "seen": "2026-03-04T05:06:07.123456+02:00"})
    same(f"SELECT {FLAT}, remark, address.town, CAST(seen AS varchar), CAST(placed AS varchar) FROM ice")


def test_concurrent_commits_to_a_table_of_glue(shop, direct, athena, same):
    shop.client("glue").create_table(DatabaseName="shop", OpenTableFormatInput={"IcebergInput": {"MetadataOperation": "CREATE"}}, TableInput={
        "Name": "raced", "Parameters": {"commit.retry.num-retries": "50"},
        "StorageDescriptor": {"Location": "s3://lake/raced/", "Columns": [{"Name": "id", "Type": "int"}]}})
    append, delivered = appender(shop, athena, "raced"), 0
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        inserts = pool.submit(lambda: [direct(f"INSERT INTO raced VALUES {i}") for i in range(-10, 0)])
        while not inserts.done():
            append({"id": delivered})
            delivered += 1
        inserts.result()
    assert sorted(same("SELECT id FROM raced")) == [[i] for i in range(-10, delivered)]


def test_iceberg_table_of_spark(shop, spark, athena, same):
    table = "runnel.shop.sparked"
    spark(f"CREATE TABLE {table} (id int, Name string, gone int, price decimal(9,2)) USING iceberg PARTITIONED BY (bucket(2, id)) "
          "TBLPROPERTIES ('write.delete.mode' = 'merge-on-read')")
    spark(f"INSERT INTO {table} VALUES (1, 'a', 0, 1.5), (2, 'b', 0, 2.5), (3, 'c', 0, NULL)")
    spark(f"ALTER TABLE {table} DROP COLUMN gone")
    spark(f"DELETE FROM {table} WHERE id = 2")
    appender(shop, athena, "sparked")({"id": 2, "name": "again"})
    assert spark(f"SELECT id, name FROM {table}") == [f"{i}|{name}" for i, name, _ in same("SELECT * FROM sparked")] == ["1|a", "2|again", "3|c"]
    assert "gone" not in str(athena("DESCRIBE sparked"))


def test_iceberg_that_needs_trino(direct, athena):
    direct("CREATE TABLE ice_orc WITH (format = 'ORC') AS SELECT 1 AS id")
    direct("CREATE TABLE ice_uuid AS SELECT uuid() AS id")
    for sql in ("SELECT * FROM ice_orc", "SELECT * FROM ice_uuid", "INSERT INTO ice_orc VALUES (2)", "ALTER TABLE ice_orc ADD COLUMNS (n int)",
                'SELECT * FROM "ice_orc$snapshots"', "SELECT * FROM ice_orc FOR VERSION AS OF 1", "DELETE FROM ice_orc"):
        with pytest.raises(pyathena.Error, match="Trino"):
            athena(sql)


def test_orc(shop, direct, athena, same):
    athena(f"CREATE EXTERNAL TABLE delivered_orc ({', '.join(map(' '.join, ORDER_COLUMNS.items()))}) STORED AS ORC LOCATION 's3://lake/delivered_orc/'")
    deliver(shop, "delivered_orc", map(json.dumps, orders()), DataFormatConversionConfiguration={
        "SchemaConfiguration": {"DatabaseName": "shop", "TableName": "delivered_orc", "RoleARN": "any"},
        "InputFormatConfiguration": {"Deserializer": {"OpenXJsonSerDe": {}}}, "OutputFormatConfiguration": {"Serializer": {"OrcSerDe": {}}}})
    direct("CREATE TABLE trino_orc WITH (partitioned_by = ARRAY['day']) AS SELECT * FROM orders", "hive")
    assert same(f"SELECT {FLAT} FROM delivered_orc", "hive") == same(f"SELECT {FLAT} FROM trino_orc", "hive")
    direct("CREATE TABLE long_orc AS SELECT id * 100 + n AS id, if(n = 50, id * 99999999999, id * n % 13) AS skewed, gift, status, "
           "date_add('year', -n, placed) AS placed FROM orders, UNNEST(sequence(0, 99)) AS u(n)", "hive")
    assert len(same("SELECT * FROM long_orc WHERE id % 37 = 0", "hive")) == 1082


WORD, QUOTED, EITHER = "([^ ]*)", r'\"([^\"]*)\"', r'(\"[^\"]*\"|-)'
# The first three have the constructs of the patterns for the logs of ALB, S3 and CloudFront.
LOGS = {
    "balancer": ((rf'{WORD} {WORD}:([0-9]*) {WORD}[:-]([0-9]*) ([-.0-9]*) (|[-0-9]*) \"{WORD} (.*) (- |[^ ]*)\" {QUOTED} ([A-Z0-9-_]+) '
                  r'([A-Za-z0-9.-]*) \"([^\s]+?)\" ?([^ ]*)?( .*)?'), "string string int string int double int" + " string" * 8,
                 ['h2 client:28 target:80 0.001 200 "GET /a b HTTP/2" "x (y)" TLS_A-1 v1.2 "t:80" id more', 'h2 client:9 - -1 - "- / - " "" - - "-"', "", "x"]),
    "bucket": (rf"{WORD} \[(.*?)\] {EITHER} (-|[0-9]*) {WORD}(?: {WORD} {WORD})?.*$", "string string string int bigint string string",
               ['lake [04/Mar/2026:05:06:07 +0000] "GET /é" 200 - a b c', "lake [] - - 7"]),
    "edge": (r"^(?!#)([^ \t]+)\s+([^ \t]+)\s+[^\(]+[\(]([^\;]+).*\%20([^\/]+)[\/](.*)$", "date int string string string",
             ["#Fields 1 a(b;%20c/d", "2026-03-04\t42\tAgent/5%20(Linux;%20U)%20Browser/3.0"]),
    "values": (";".join(["(.*)"] * 7), "boolean tinyint double decimal(3,1) date timestamp varchar(2)",
               [";".join([v] * 7) for v in ("", "True", "+7", " 7", "128", "1.25", "-.05", "5.", "99.95", "1_0", "0x10", "inf", "-Infinity", "2026-3-4",
                                            "2026-03-04 05:06:07.5", "2026-03-04T05:06:07", "2026-03-04T05:06:08Z", "2026/03/04", "1772600767")]),
}


@pytest.mark.parametrize("name", LOGS)
def test_regex(shop, same, name):
    pattern, types, lines = LOGS[name]
    create_table(shop, f"log_{name}", {f"c{i}": t for i, t in enumerate(types.split())}, TEXT | {
        "SerdeInfo": {"SerializationLibrary": "org.apache.hadoop.hive.serde2.RegexSerDe", "Parameters": {"input.regex": pattern}}})
    deliver(shop, f"log_{name}", [line + "\n" for line in lines], CompressionFormat="GZIP")
    rows = same(f"SELECT * FROM log_{name}", "hive")
    assert len(rows) == len(lines) and any(row[0] for row in rows)
