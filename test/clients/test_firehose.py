"""Delivery streams with boto3's firehose client: all 12 operations, and what arrives."""

import contextlib
import gzip
import pathlib

import pytest
from aws_kinesis_agg.aggregator import RecordAggregator

from conftest import ACCOUNT, new_name, refused, until
from nodes import EXTERNAL, running

ROLE = f"arn:aws:iam::{ACCOUNT}:role/any"
DESTINATION = "destinationId-000000000001"


@pytest.fixture(scope="session")
def firehose(node):
    return node.client("firehose")


def bucket(name, **more):
    hints = {"SizeInMBs": 1, "IntervalInSeconds": 0}
    return {"RoleARN": ROLE, "BucketARN": f"arn:aws:s3:::{name}", "BufferingHints": hints, **more}


def described(client, name):
    return client.describe_delivery_stream(DeliveryStreamName=name)["DeliveryStreamDescription"]


def running_stream(client, name):
    return until(lambda: d if (d := described(client, name))["DeliveryStreamStatus"] == "ACTIVE" else None)


@pytest.fixture
def delivery(firehose):
    """Makes ACTIVE delivery streams that are deleted after the test."""
    made = []

    def make(to, **more):
        name = new_name("d")
        answer = firehose.create_delivery_stream(DeliveryStreamName=name, ExtendedS3DestinationConfiguration=to, **more)
        assert answer["DeliveryStreamARN"] == f"arn:aws:firehose:us-east-1:{ACCOUNT}:deliverystream/{name}"
        made.append(name)
        running_stream(firehose, name)
        return name

    yield make
    for name in made:
        firehose.delete_delivery_stream(DeliveryStreamName=name)
    until(lambda: not set(made) & set(firehose.list_delivery_streams(Limit=100)["DeliveryStreamNames"]))


def from_stream(name):
    return {"DeliveryStreamType": "KinesisStreamAsSource", "KinesisStreamSourceConfiguration": {
        "KinesisStreamARN": f"arn:aws:kinesis:us-east-1:{ACCOUNT}:stream/{name}", "RoleARN": ROLE}}


def objects(node, name, owner=None):
    """What the objects of a bucket hold, by their names."""
    if EXTERNAL:
        s3, stored = (owner or node).client("s3"), {}
        with contextlib.suppress(s3.exceptions.NoSuchBucket):
            keys = [entry["Key"] for entry in s3.list_objects_v2(Bucket=name).get("Contents", [])]
            stored = {key: s3.get_object(Bucket=name, Key=key)["Body"].read() for key in keys}
    else:
        top = pathlib.Path(node.directory, "data", "delivery", name)
        stored = {str(p.relative_to(top)): p.read_bytes() for p in top.rglob("*") if p.is_file()}
    return {key: gzip.decompress(data) if key.endswith(".gz") else data for key, data in stored.items()}


def lines(node, name):
    return sorted(b"".join(objects(node, name).values()).splitlines())


def test_put(node, firehose, delivery):
    to = new_name("bucket")
    name = delivery(bucket(to, Prefix="at/", CompressionFormat="GZIP"))
    put = firehose.put_record(DeliveryStreamName=name, Record={"Data": b"one\n"})
    assert put["RecordId"] and put["Encrypted"] is False
    batch = firehose.put_record_batch(DeliveryStreamName=name, Records=[{"Data": b"%d\n" % i} for i in range(500)])
    assert batch["FailedPutCount"] == 0 and len({r["RecordId"] for r in batch["RequestResponses"]}) == 500
    want = sorted([b"one", *(b"%d" % i for i in range(500))])
    until(lambda: len(lines(node, to)) >= len(want))
    assert lines(node, to) == want
    for found in objects(node, to):
        at, _year, _month, _day, _hour, file = found.split("/")
        assert at == "at" and file.startswith(f"{name}-1-") and file.endswith(".gz")


def test_stream(node, kinesis, stream, delivery):
    source, to = stream(2), new_name("bucket")
    kinesis.put_record(StreamName=source, Data=b"before\n", PartitionKey="k")
    delivery(bucket(to, Prefix="!{timestamp:yyyy}/", ErrorOutputPrefix="failed/!{firehose:error-output-type}/", FileExtension=".log"),
             **from_stream(source))
    packer = RecordAggregator()
    for i in range(10):
        packer.add_user_record("k", b"packed %d\n" % i)
    kinesis.put_record(StreamName=source, Data=packer.clear_and_get().get_contents()[2], PartitionKey="k")
    kinesis.put_records(StreamName=source, Records=[{"Data": b"plain %d\n" % i, "PartitionKey": str(i)} for i in range(100)])
    want = sorted([b"packed %d" % i for i in range(10)] + [b"plain %d" % i for i in range(100)])
    until(lambda: len(lines(node, to)) >= len(want))
    assert lines(node, to) == want
    assert all(name.count("/") == 1 and name.endswith(".log") for name in objects(node, to))


def test_update(node, firehose, delivery):
    to = new_name("bucket")
    name = delivery(bucket(to))
    update = {"DeliveryStreamName": name, "DestinationId": DESTINATION, "ExtendedS3DestinationUpdate": {"Prefix": "new/"}}
    with refused("ConcurrentModificationException"):
        firehose.update_destination(CurrentDeliveryStreamVersionId="2", **update)
    firehose.update_destination(CurrentDeliveryStreamVersionId="1", **update)
    now = until(lambda: d if (d := described(firehose, name))["VersionId"] == "2" else None)
    s3 = now["Destinations"][0]["ExtendedS3DestinationDescription"]
    assert (s3["Prefix"], s3["BucketARN"]) == ("new/", f"arn:aws:s3:::{to}")
    firehose.put_record(DeliveryStreamName=name, Record={"Data": b"x"})
    [found] = until(lambda: objects(node, to))
    assert found.startswith("new/") and f"/{name}-2-" in found


def test_encryption(node, firehose, delivery):
    to = new_name("bucket")
    name = delivery(bucket(to))

    def status():
        return described(firehose, name)["DeliveryStreamEncryptionConfiguration"]["Status"]

    firehose.start_delivery_stream_encryption(DeliveryStreamName=name)
    until(lambda: status() == "ENABLED")
    assert firehose.put_record(DeliveryStreamName=name, Record={"Data": b"secret\n"})["Encrypted"] is True
    until(lambda: lines(node, to) == [b"secret"])
    firehose.stop_delivery_stream_encryption(DeliveryStreamName=name)
    until(lambda: status() == "DISABLED")


def test_tags_and_lists(firehose, delivery):
    names = [delivery(bucket("any"), Tags=[{"Key": "team", "Value": "data"}]) for _ in range(3)]
    firehose.tag_delivery_stream(DeliveryStreamName=names[0], Tags=[{"Key": "more", "Value": "1"}])
    firehose.untag_delivery_stream(DeliveryStreamName=names[0], TagKeys=["team"])
    assert firehose.list_tags_for_delivery_stream(DeliveryStreamName=names[0])["Tags"] == [{"Key": "more", "Value": "1"}]
    page = firehose.list_delivery_streams(Limit=1)
    assert len(page["DeliveryStreamNames"]) == 1 and page["HasMoreDeliveryStreams"]
    rest = firehose.list_delivery_streams(Limit=100, ExclusiveStartDeliveryStreamName=page["DeliveryStreamNames"][0])
    assert set(names) <= {*page["DeliveryStreamNames"], *rest["DeliveryStreamNames"]}


def test_refused(firehose, delivery):
    name = delivery(bucket("any"))

    def create(**more):
        firehose.create_delivery_stream(DeliveryStreamName="no", **more)

    with refused("ResourceInUseException", f"Firehose {name} under accountId {ACCOUNT} already exists"):
        firehose.create_delivery_stream(DeliveryStreamName=name, ExtendedS3DestinationConfiguration=bucket("any"))
    with refused("ResourceNotFoundException", f"Firehose no under account {ACCOUNT} not found."):
        firehose.put_record(DeliveryStreamName="no", Record={"Data": b"x"})
    snowflake = {"AccountUrl": "https://any.snowflakecomputing.com", "Database": "d", "Schema": "s", "Table": "t"}
    with refused("InvalidArgumentException", "SnowflakeDestinationConfiguration is not available on this server."):
        create(SnowflakeDestinationConfiguration=snowflake | {"RoleARN": bucket("any")["RoleARN"], "S3Configuration": bucket("any")})
    for wrong in {"S3BackupMode": "Enabled"}, {"Prefix": "../"}, {"Prefix": "!{timestamp:yyyy}/"}:
        with refused("InvalidArgumentException"):
            create(ExtendedS3DestinationConfiguration=bucket("any", **wrong))
    with refused("InvalidArgumentException"):
        create(ExtendedS3DestinationConfiguration=bucket("any"), **from_stream("missing"))


@pytest.mark.own_nodes
def test_kill():
    """Everything that was taken arrives once, however often the node is killed."""
    with running("--quotas", "off") as node:
        firehose = node.client("firehose")
        firehose.create_delivery_stream(DeliveryStreamName="d", ExtendedS3DestinationConfiguration=bucket("b", CompressionFormat="GZIP"))
        running_stream(firehose, "d")
        want = []
        for life in range(4):
            for batch in range(10):
                data = [b"%d.%d.%d" % (life, batch, i) for i in range(100)]
                firehose.put_record_batch(DeliveryStreamName="d", Records=[{"Data": d + b"\n"} for d in data])
                want += data
            node.kill()
            node.start()
            firehose = node.client("firehose")
        until(lambda: len(lines(node, "b")) >= len(want))
        assert lines(node, "b") == sorted(want)


def test_model(firehose):
    """api/awsapi/firehose/testdata/model.txt, which the node's shapes are held against, is as the client's model."""
    model = firehose.meta.service_model
    seen = {}

    def word(shape):
        return {"structure": lambda: shape.name, "list": lambda: "[]" + word(shape.member), "map": lambda: "map:" + word(shape.value)}.get(
            shape.type_name, lambda: shape.type_name)()

    def walk(shape):
        if shape.type_name == "list":
            walk(shape.member)
        elif shape.type_name == "structure" and shape.name not in seen:
            seen[shape.name] = " ".join([shape.name, *(f"{name}:{word(member)}" for name, member in shape.members.items())])
            for member in shape.members.values():
                walk(member)

    for operation in model.operation_names:
        walk(model.operation_model(operation).input_shape)
    file = pathlib.Path(__file__).parents[2] / "api/awsapi/firehose/testdata/model.txt"
    assert file.read_text().splitlines() == sorted(seen.values())
