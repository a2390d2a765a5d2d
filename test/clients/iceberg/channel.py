"""Channels of the Kinesis API deliver streams to tables that they make in Iceberg's own REST catalog, by schemas of the registry. pyiceberg reads them.

Usage: channel.py NODES. Run by ../run.sh after append.py."""

import copy
import datetime
import json
import pathlib
import sys
import tempfile
import uuid
import zlib

from botocore.exceptions import ClientError

from append import ROLE, rest, running, until

AT = datetime.datetime(2026, 1, 2, 3, 4, 5, tzinfo=datetime.timezone.utc)
JSON = {"type": "object", "required": ["id"], "properties": {
    "id": {"type": "integer", "minimum": 1}, "at": {"type": "string", "format": "date-time"}, "text": {"type": "string"},
}}
AVRO = {"type": "record", "name": "order", "fields": [
    {"name": "id", "type": "long"}, {"name": "at", "type": {"type": "long", "logicalType": "timestamp-millis"}}, {"name": "text", "type": "string"},
]}
# A channel delivers after five minutes at the earliest, or as soon as there is so much of a shard.
FILLER = ["x" * 500_000] * 36


def named(version, record, packed=False):
    """A record as the registry's serializers write it."""
    return bytes([3, 5 if packed else 0]) + uuid.UUID(version).bytes + (zlib.compress(record) if packed else record)


def long(n):
    n, out = (n << 1) ^ (n >> 63), b""
    while n > 127:
        out, n = out + bytes([n & 127 | 128]), n >> 7
    return out + bytes([n])


def avro(number, text):
    return long(number) + long(int(AT.timestamp() * 1000)) + long(len(text)) + text.encode()


def text_of(number, text):
    return json.dumps({"id": number, "at": AT.isoformat(), "text": text}).encode()


def deliver(node, tables, directory, name, data_format, schema, kind, write):
    kinesis, glue = node.client("kinesis"), node.client("glue")
    made = glue.create_schema(SchemaName=name, DataFormat=data_format, Compatibility="BACKWARD", SchemaDefinition=json.dumps(schema))
    kinesis.create_stream(StreamName=name, StreamModeDetails={"StreamMode": "ON_DEMAND"})
    kinesis.get_waiter("stream_exists").wait(StreamName=name, WaiterConfig={"Delay": 1})
    request = {
        "ChannelName": name, "ServiceExecutionRoleARN": ROLE, "StreamConfigurationList": [{
            "StreamARN": f"arn:aws:kinesis:us-east-1:000000000000:stream/{name}",
            "RecordConfiguration": {"RecordFormatType": kind, "GSRSchemaARN": made["SchemaArn"]},
        }],
        "S3TablesDestinationConfiguration": {
            "DeadLetterQueueS3Configuration": {"BucketARN": "arn:aws:s3:::letters", "ExpectedBucketOwner": "000000000000", "ErrorOutputPrefix": f"{name}/"},
            "S3TablesConfigurationList": [{
                "TableBucketARN": "arn:aws:s3tables:us-east-1:000000000000:bucket/lake", "Namespace": "shop", "TableName": name, "CompressionType": "ZSTD",
            }],
        },
    }
    arn = kinesis.create_channel(**request)["ChannelDescription"]["ChannelARN"]
    kinesis.get_waiter("channel_active").wait(ChannelARN=arn, WaiterConfig={"Delay": 1})
    described = kinesis.describe_channel(ChannelARN=arn)["ChannelDescription"]
    assert described["S3TablesDestinationConfiguration"].items() >= request["S3TablesDestinationConfiguration"].items(), described
    assert kinesis.list_channels()["ChannelSummaries"][-1]["ChannelDestinationType"] == "S3_TABLES"
    for table, words in {name: "already exists", "second": "LimitExceededException"}.items():
        another = copy.deepcopy(request) | {"ChannelName": "another"}
        another["S3TablesDestinationConfiguration"]["S3TablesConfigurationList"][0]["TableName"] = table
        try:
            kinesis.create_channel(**another)
            raise AssertionError("the stream has two channels to tables")
        except ClientError as e:
            assert words in str(e), e
    assert tables.table_exists(f"shop.{name}") and not tables.table_exists("shop.second"), "a table is there without a channel, or the other way round"

    def put(data):
        kinesis.put_record(StreamName=name, PartitionKey="one", Data=data)

    version = made["SchemaVersionId"]
    put(named(version, write(1, "named")))
    put(named(version, write(2, "packed"), packed=True))
    put(named(str(uuid.uuid4()), write(3, "nobody knows")))
    put(named(version, b"{}"))
    if kind == "JSON":
        put(write(4, "plain"))
        put(write(0, "too small"))
    for number, filler in enumerate(FILLER, start=10):
        put(named(version, write(number, filler)))

    table = tables.load_table(f"shop.{name}")
    until("the table has rows", lambda: table.refresh().current_snapshot())
    rows = table.scan().to_arrow().to_pylist()
    short = [r for r in rows if r["id"] < 10]
    want = [{"id": 1, "at": AT, "text": "named"}, {"id": 2, "at": AT, "text": "packed"}] + [{"id": 4, "at": AT, "text": "plain"}] * (kind == "JSON")
    assert short == want, short
    assert sorted(r["id"] for r in rows if r["id"] >= 10) == list(range(10, 10 + len(rows) - len(short))), "a record is missing, or there twice"
    letters = [json.loads(line) for p in pathlib.Path(directory, "letters", name).rglob("*") if p.is_file() for line in p.read_text().splitlines()]
    codes = sorted(letter["errorCode"] for letter in letters)
    assert codes == ["InvalidRecordException"] * (2 if kind == "JSON" else 1) + ["SchemaVersionNotFoundException"], letters
    assert all(letter["streamARN"].endswith(name) and letter["sequenceNumber"] and letter["errorMessage"] for letter in letters), letters
    kinesis.delete_channel(ChannelARN=arn)


def main(nodes):
    with tempfile.TemporaryDirectory(prefix="runnel-iceberg-") as directory, rest(directory) as (flags, tables), \
            running("--nodes", nodes, "--quotas", "off", "--delivery-memory", "16", "--delivery-to", directory, *flags) as node:
        tables.create_namespace("shop")
        deliver(node, tables, directory, "orders", "JSON", JSON, "JSON", text_of)
        deliver(node, tables, directory, "packed", "AVRO", AVRO, "GSR_JSON", avro)


if __name__ == "__main__":
    main(sys.argv[1])
