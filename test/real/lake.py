"""A small data lake that real delivery streams write, and helpers for the programs that read it."""

import contextlib
import datetime
import json
import os
import pathlib
import random
import re
import subprocess
import time

import boto3

ROOT = pathlib.Path(__file__).resolve().parents[2]
DAYS = ["2026-02-27", "2026-02-28", "2026-03-01", "2026-03-02"]
ORDER_COLUMNS = {
    "id": "bigint", "customer": "int", "status": "string", "quantity": "int", "price": "decimal(10,2)",
    "weight": "double", "gift": "boolean", "placed": "timestamp", "note": "string", "tags": "array<string>",
    "address": "struct<city:string,zip:int>", "counters": "map<string,int>",
}
TEXT = {
    "InputFormat": "org.apache.hadoop.mapred.TextInputFormat",
    "OutputFormat": "org.apache.hadoop.hive.ql.io.HiveIgnoreKeyTextOutputFormat",
}
JSON = TEXT | {"SerdeInfo": {"SerializationLibrary": "org.openx.data.jsonserde.JsonSerDe"}}
QUOTED_CSV = TEXT | {"SerdeInfo": {"SerializationLibrary": "org.apache.hadoop.hive.serde2.OpenCSVSerde"}}
DELIMITED = TEXT | {"SerdeInfo": {
    "SerializationLibrary": "org.apache.hadoop.hive.serde2.lazy.LazySimpleSerDe", "Parameters": {"field.delim": ","}}}
PARQUET = {
    "InputFormat": "org.apache.hadoop.hive.ql.io.parquet.MapredParquetInputFormat",
    "OutputFormat": "org.apache.hadoop.hive.ql.io.parquet.MapredParquetOutputFormat",
    "SerdeInfo": {"SerializationLibrary": "org.apache.hadoop.hive.ql.io.parquet.serde.ParquetHiveSerDe"},
}


class Account:
    """An access key, with full rights in its account unless it is given a policy file."""

    id, region = "111122223333", "eu-west-1"

    def __init__(self, node, policy=None):
        self.node = node
        flags = ["--policy", policy] if policy else []
        key = json.loads(runnel("key", "create", "--for-account", self.id, *flags, "--output", "json", "--endpoint", node.grpc))
        self.key, self.secret = key["id"], key["secret"]
        self.session = boto3.Session(self.key, self.secret, region_name=self.region)

    def client(self, service):
        return self.session.client(service, endpoint_url=self.node.endpoint)

    def environment(self):
        return {
            "AWS_ENDPOINT_URL": self.node.endpoint, "AWS_REGION": self.region, "AWS_DEFAULT_REGION": self.region,
            "AWS_ACCESS_KEY_ID": self.key, "AWS_SECRET_ACCESS_KEY": self.secret,
        }

    def recipe(self, page, language):
        """Returns a page's first code block in a language, with this account's endpoint and region."""
        block = re.search(rf"```{language}\n(.*?)```", manual(page), re.DOTALL).group(1)
        return block.replace("http://127.0.0.1:4567", self.node.endpoint).replace("us-east-1", self.region)


def manual(page):
    return (ROOT / "docs/services/query" / page).read_text()


def runnel(*arguments):
    return subprocess.run([os.environ["RUNNEL"], *arguments], check=True, stdout=subprocess.PIPE, text=True).stdout


def eventually(what, condition):
    deadline = time.monotonic() + 600
    while not (result := condition()):
        assert time.monotonic() < deadline, f"timeout while waiting until {what}"
        time.sleep(0.2)
    return result


@contextlib.contextmanager
def server(command, log, ready, **options):
    """Runs a program, and enters the context when its output contains the text `ready`."""
    with log.open("w") as output, subprocess.Popen(command, stdout=output, stderr=output, **options) as process:
        try:
            eventually(f"{command[0]} starts", lambda: process.poll() is not None or ready in log.read_text())
            assert process.poll() is None, log.read_text()[-6000:]
            yield
        finally:
            process.kill()


def orders():
    """Returns 400 orders over four days, with NULLs, nested values, and keys in mixed case."""
    rng = random.Random(1)
    return [{
        "id": i, "day": DAYS[i % 4], "Customer": rng.randint(1, 7), "status": rng.choice(["new", "paid", "shipped", None]),
        "quantity": rng.randint(1, 9), "price": rng.randint(100, 99999) / 100, "weight": rng.choice([None, rng.random() * 20]),
        "gift": rng.random() < 0.2,
        "placed": (datetime.datetime.fromisoformat(DAYS[i % 4]) + datetime.timedelta(milliseconds=rng.randrange(86_400_000)))
        .isoformat(" ", "milliseconds"),
        "note": rng.choice(["", "ring twice", 'say "hi", then\nleave', "Grüße 😀", None]),
        "tags": rng.sample(["sale", "bulk", "fragile"], rng.randint(0, 3)),
        "address": {"City": rng.choice(["Oslo", "Lima", "Zürich"]), "zip": rng.randint(1000, 1005)},
        "counters": {name: rng.randint(0, 50) for name in rng.sample(["views", "clicks"], rng.randint(1, 2))},
    } for i in range(400)]


def create_table(account, name, columns, storage, folder=None, partition=None, parameters=None):
    account.client("glue").create_table(DatabaseName="shop", TableInput={
        "Name": name, "TableType": "EXTERNAL_TABLE", "Parameters": parameters or {},
        "PartitionKeys": [{"Name": partition, "Type": "string"}] if partition else [],
        "StorageDescriptor": storage | {
            "Location": f"s3://lake/{folder or name}/", "Columns": [{"Name": n, "Type": t} for n, t in columns.items()]},
    })


def deliver(account, name, records, **destination):
    """Puts records into a new delivery stream, and waits until all are in the bucket."""
    firehose = account.client("firehose")
    firehose.create_delivery_stream(DeliveryStreamName=name, ExtendedS3DestinationConfiguration={
        "RoleARN": f"arn:aws:iam::{account.id}:role/any", "BucketARN": "arn:aws:s3:::lake", "Prefix": f"{name}/",
        "ErrorOutputPrefix": "failed/", "BufferingHints": {"SizeInMBs": 64, "IntervalInSeconds": 0}} | destination)
    assert firehose.put_record_batch(DeliveryStreamName=name, Records=[{"Data": r} for r in records])["FailedPutCount"] == 0
    # One call's records are delivered together, as one object for each partition.
    objects = len(DAYS) if "DynamicPartitioningConfiguration" in destination else 1
    s3 = account.client("s3")
    eventually(f"{name} is delivered", lambda: s3.list_objects_v2(Bucket="lake", Prefix=f"{name}/")["KeyCount"] >= objects)


def by_day(name):
    return {
        "Prefix": name + "/day=!{partitionKeyFromQuery:day}/", "DynamicPartitioningConfiguration": {"Enabled": True},
        "ProcessingConfiguration": {"Enabled": True, "Processors": [{"Type": "MetadataExtraction", "Parameters": [
            {"ParameterName": "MetadataExtractionQuery", "ParameterValue": "{day: .day}"},
            {"ParameterName": "JsonParsingEngine", "ParameterValue": "JQ-1.6"}]}]},
    }


def deliver_orders(account):
    """Creates shop.orders (Parquet, registered partitions), orders_json (GZIP, projected partitions) and customers (CSV)."""
    glue = account.client("glue")
    account.client("s3").create_bucket(Bucket="lake", CreateBucketConfiguration={"LocationConstraint": account.region})
    glue.create_database(DatabaseInput={"Name": "shop", "LocationUri": "s3://lake/warehouse/"})
    lines = [json.dumps(order) + "\n" for order in orders()]

    create_table(account, "orders", ORDER_COLUMNS, PARQUET, partition="day")
    deliver(account, "orders", lines, **by_day("orders"), DataFormatConversionConfiguration={
        "SchemaConfiguration": {"DatabaseName": "shop", "TableName": "orders", "RoleARN": "any"},
        "InputFormatConfiguration": {"Deserializer": {"OpenXJsonSerDe": {}}},
        "OutputFormatConfiguration": {"Serializer": {"ParquetSerDe": {}}}})
    eventually("delivery has registered the partitions",
               lambda: len(glue.get_partitions(DatabaseName="shop", TableName="orders")["Partitions"]) == len(DAYS))

    create_table(account, "orders_json", ORDER_COLUMNS, JSON, partition="day", parameters={
        "projection.enabled": "true", "projection.day.type": "date", "projection.day.format": "yyyy-MM-dd",
        "projection.day.range": "2026-02-25,2026-03-05", "projection.day.interval": "1", "projection.day.interval.unit": "DAYS"})
    deliver(account, "orders_json", lines, **by_day("orders_json"), CompressionFormat="GZIP")

    create_table(account, "customers", {"id": "int", "name": "string", "country": "string", "since": "date"}, DELIMITED)
    deliver(account, "customers", [
        "1,Ann,NO,2024-01-31\n", "2,Bo,NO,2024-02-29\n", "3,Chloé,CH,2025-12-31\n", "4,,PE,\n", "5,Eve,\\N,2026-01-01\n", "9,Ivo,PE,2020-06-15\n"])
