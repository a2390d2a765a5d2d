"""The AWS CLI, version 2, through every command that it has for Kinesis and Firehose. Blobs go in as they are
and come out in base64.

The released CLI does not know UpdateStreamRecordDistributionStrategy yet. It is given the model of Kinesis
that boto3 has, as anyone can give it one, so that what the tests use is held against all 45 operations."""

import base64
import itertools
import json
import os
import subprocess

import pytest
from botocore import xform_name
from botocore.loaders import Loader

from conftest import ACCOUNT, active, new_name, until
from nodes import DEFAULT_KEY

PROGRAM = os.path.join(os.path.dirname(__file__), "cli.py")
ROLE = f"arn:aws:iam::{ACCOUNT}:role/any"
MISSING = {"UpdateStreamRecordDistributionStrategy"}  # of the released CLI


def commands(operations):
    return {xform_name(o, "-") for o in operations}


class CLI:
    """Runs commands, each on the node after that of the command before."""

    def __init__(self, process, endpoints):
        self.process, self.endpoints = process, itertools.cycle(endpoints)
        self.known = json.loads(process.stdout.readline())
        self.used = set()

    def __call__(self, command, *arguments, service="kinesis", fails=None):
        self.used.add((service, command))
        line = ["--endpoint-url", next(self.endpoints), "--region", "us-east-1", "--output", "json",
                "--cli-binary-format", "raw-in-base64-out", service, command, *arguments]
        print(json.dumps(line), file=self.process.stdin, flush=True)
        code, out, err = json.loads(self.process.stdout.readline())
        if fails:
            assert code != 0 and fails in err, (line, err)
            return None
        assert code == 0, (line, err)
        return json.loads(out) if out.strip() else None

    def used_of(self, service):
        return {command for of, command in self.used if of == service}


def started(**environment):
    return subprocess.Popen([os.environ["RUNNEL_AWS_PYTHON"], PROGRAM], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                            env={**os.environ, "AWS_ACCESS_KEY_ID": DEFAULT_KEY["id"], "AWS_SECRET_ACCESS_KEY": DEFAULT_KEY["secret"], **environment})


@pytest.fixture
def aws(node, tmp_path):
    model = tmp_path / "kinesis" / "2013-12-02" / "service-2.json"
    model.parent.mkdir(parents=True)
    model.write_text(json.dumps(Loader().load_service_model("kinesis", "service-2")))
    with started(AWS_DATA_PATH=str(tmp_path)) as process:
        yield CLI(process, node.endpoints)
        process.stdin.close()


def test_released_model(node):
    """Only what is named here needs the model of boto3."""
    with started() as process:
        known = CLI(process, node.endpoints).known
        process.stdin.close()
    assert set(Loader().load_service_model("kinesis", "service-2")["operations"]) - set(known["kinesis"]) == MISSING


def shard(i):
    return f"shardId-{i:012}"


def test_every_command(aws, kinesis):
    name = new_name("cli")
    of = ("--stream-name", name)
    assert aws("create-stream", *of, "--shard-count", "2") is None
    settle = lambda: active(kinesis, name)  # `wait` looks every ten seconds only
    settle()
    aws("wait", "stream-exists", *of)
    described = aws("describe-stream", *of)["StreamDescription"]
    assert described["StreamStatus"] == "ACTIVE" and len(described["Shards"]) == 2
    arn = described["StreamARN"]
    for part in (lists, records, settings, channels, tags, consumers, shards):
        part(aws, of, arn, settle)
        settle()
    assert aws("delete-stream", *of, "--enforce-consumer-deletion") is None
    until(lambda: name not in aws("list-streams")["StreamNames"])
    aws("wait", "stream-not-exists", *of)
    assert len(aws.known["kinesis"]) == 45
    assert aws.used_of("kinesis") == commands(aws.known["kinesis"]) - {"subscribe-to-shard"} | {"wait"}  # the CLI has no event streams


def lists(aws, of, *_):
    name = of[1]
    assert aws("describe-stream-summary", *of)["StreamDescriptionSummary"]["OpenShardCount"] == 2
    assert name in aws("list-streams")["StreamNames"]
    assert name in aws("list-streams", "--page-size", "1")["StreamNames"]
    page = aws("list-shards", *of, "--max-items", "1")
    assert [s["ShardId"] for s in page["Shards"]] == [shard(0)]
    rest = aws("list-shards", *of, "--starting-token", page["NextToken"])
    assert [s["ShardId"] for s in rest["Shards"]] == [shard(1)]
    assert [s["ShardId"] for s in aws("describe-stream", *of, "--page-size", "1")["StreamDescription"]["Shards"]] == [shard(0), shard(1)]
    assert aws("describe-limits")["OpenShardCount"] >= 2


def records(aws, of, *_):
    put = aws("put-record", *of, "--partition-key", "k", "--data", "text ä€", "--explicit-hash-key", "0")
    assert put["ShardId"] == shard(0)
    batch = json.dumps([{"Data": "one", "PartitionKey": "k", "ExplicitHashKey": "0"}, {"Data": "two", "PartitionKey": "k"}])
    assert aws("put-records", *of, "--records", batch)["FailedRecordCount"] == 0

    def datas(*arguments):
        token = aws("get-shard-iterator", *of, "--shard-id", shard(0), *arguments)["ShardIterator"]
        return [base64.b64decode(r["Data"]).decode() for r in aws("get-records", "--shard-iterator", token)["Records"]]

    assert datas("--shard-iterator-type", "TRIM_HORIZON")[:2] == ["text ä€", "one"]
    number = ("--starting-sequence-number", put["SequenceNumber"])
    assert datas("--shard-iterator-type", "AT_SEQUENCE_NUMBER", *number)[0] == "text ä€"
    assert datas("--shard-iterator-type", "AFTER_SEQUENCE_NUMBER", *number)[0] == "one"
    assert datas("--shard-iterator-type", "AT_TIMESTAMP", "--timestamp", "2020-01-01T00:00:00Z")[0] == "text ä€"
    assert datas("--shard-iterator-type", "LATEST") == []


def settings(aws, of, arn, settle):
    steps = (
        ("increase-stream-retention-period", *of, "--retention-period-hours", "48"),
        ("decrease-stream-retention-period", *of, "--retention-period-hours", "24"),
        ("enable-enhanced-monitoring", *of, "--shard-level-metrics", "ALL"),
        ("disable-enhanced-monitoring", *of, "--shard-level-metrics", "ALL"),
        ("start-stream-encryption", *of, "--encryption-type", "KMS", "--key-id", "alias/aws/kinesis"),
        ("stop-stream-encryption", *of, "--encryption-type", "KMS", "--key-id", "alias/aws/kinesis"),
        ("update-max-record-size", "--stream-arn", arn, "--max-record-size-in-ki-b", "2048"),
        ("update-account-settings", "--minimum-throughput-billing-commitment", "Status=ENABLED"),
        ("update-stream-mode", "--stream-arn", arn, "--stream-mode-details", "StreamMode=ON_DEMAND"),
        ("update-stream-warm-throughput", *of, "--warm-throughput-mi-bps", "4"),
        ("update-stream-record-distribution-strategy", "--stream-arn", arn, "--record-distribution-strategy", "AUTO"),
        ("update-stream-record-distribution-strategy", "--stream-arn", arn, "--record-distribution-strategy", "USER_PARTITION_KEY"),
    )
    for step in steps:
        aws(*step)
        settle()
    assert aws("describe-account-settings")["MinimumThroughputBillingCommitment"]["Status"] == "ENABLED"
    assert aws("describe-stream-summary", *of)["StreamDescriptionSummary"]["MaxRecordSizeInKiB"] == 2048


def channels(aws, of, arn, settle):
    """From the stream, which is still ON_DEMAND, to a bucket."""
    to = {"StorageConfiguration": {"BucketARN": "arn:aws:s3:::bucket", "ExpectedBucketOwner": ACCOUNT, "CompressionType": "NONE"}}
    sources = [{"StreamARN": arn, "RecordConfiguration": {"RecordFormatType": "JSON"}}]
    made = aws("create-channel", "--channel-name", "cli", "--service-execution-role-arn", ROLE,
               "--s3-destination-configuration", json.dumps(to), "--stream-configuration-list", json.dumps(sources))["ChannelDescription"]
    at = ("--channel-arn", made["ChannelARN"])
    until(lambda: aws("describe-channel", *at)["ChannelDescription"]["ChannelStatus"] == "ACTIVE")
    aws("wait", "channel-active", *at)
    assert [c["ChannelARN"] for c in aws("list-channels", "--page-size", "1")["ChannelSummaries"]] == [made["ChannelARN"]]
    aws("update-channel", *at, "--s3-destination-configuration", "DataFreshnessInSeconds=600")
    aws("delete-channel", *at)
    until(lambda: aws("list-channels")["ChannelSummaries"] == [])
    aws("update-stream-mode", "--stream-arn", arn, "--stream-mode-details", "StreamMode=PROVISIONED")


def tags(aws, of, arn, _):
    aws("add-tags-to-stream", *of, "--tags", "a=1,b=2")
    aws("remove-tags-from-stream", *of, "--tag-keys", "a")
    assert aws("list-tags-for-stream", *of)["Tags"] == [{"Key": "b", "Value": "2"}]
    aws("tag-resource", "--resource-arn", arn, "--tags", "c=3")
    aws("untag-resource", "--resource-arn", arn, "--tag-keys", "b")
    assert aws("list-tags-for-resource", "--resource-arn", arn)["Tags"] == [{"Key": "c", "Value": "3"}]
    policy = {"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Principal": {"AWS": "111122223333"}, "Action": "kinesis:GetRecords", "Resource": arn}]}
    aws("put-resource-policy", "--resource-arn", arn, "--policy", json.dumps(policy))
    assert json.loads(aws("get-resource-policy", "--resource-arn", arn)["Policy"]) == policy
    aws("delete-resource-policy", "--resource-arn", arn)


def consumers(aws, _, arn, __):
    at = ("--stream-arn", arn, "--consumer-name", "cli")
    made = aws("register-stream-consumer", *at)["Consumer"]
    assert aws("describe-stream-consumer", *at)["ConsumerDescription"]["ConsumerARN"] == made["ConsumerARN"]
    aws("register-stream-consumer", "--stream-arn", arn, "--consumer-name", "other")
    assert sorted(c["ConsumerName"] for c in aws("list-stream-consumers", "--stream-arn", arn, "--page-size", "1")["Consumers"]) == ["cli", "other"]
    aws("deregister-stream-consumer", *at)


def shards(aws, of, _, settle):
    before = aws("list-shards", *of, "--shard-filter", "Type=AT_LATEST")["Shards"]  # while it was ON_DEMAND some may have been split
    count, of_first = len(before), before[0]["HashKeyRange"]
    middle = (int(of_first["StartingHashKey"]) + int(of_first["EndingHashKey"])) // 2
    aws("split-shard", *of, "--shard-to-split", before[0]["ShardId"], "--new-starting-hash-key", str(middle))
    settle()
    lower, upper = [s["ShardId"] for s in aws("list-shards", *of)["Shards"]][-2:]
    aws("merge-shards", *of, "--shard-to-merge", lower, "--adjacent-shard-to-merge", upper)
    settle()
    scaled = aws("update-shard-count", *of, "--target-shard-count", str(2 * count), "--scaling-type", "UNIFORM_SCALING")
    assert (scaled["CurrentShardCount"], scaled["TargetShardCount"]) == (count, 2 * count)
    settle()
    latest = aws("list-shards", *of, "--shard-filter", "Type=AT_LATEST")["Shards"]
    assert len(latest) == 2 * count


def test_errors(aws):
    aws("describe-stream", "--stream-name", "missing", fails="An error occurred (ResourceNotFoundException) when calling the DescribeStream "
        f"operation: Stream missing under account {ACCOUNT} not found.")
    aws("get-records", "--shard-iterator", "nonsense", fails="(InvalidArgumentException) when calling the GetRecords operation: Invalid ShardIterator.")
    aws("create-stream", "--stream-name", "no spaces", fails="(ValidationException)")


def test_every_command_of_firehose(aws):
    name = ("--delivery-stream-name", new_name("cli"))

    def firehose(command, *arguments):
        return aws(command, *arguments, service="firehose")

    def described():
        return firehose("describe-delivery-stream", *name)["DeliveryStreamDescription"]

    bucket = {"RoleARN": ROLE, "BucketARN": "arn:aws:s3:::cli", "BufferingHints": {"SizeInMBs": 1, "IntervalInSeconds": 0}}
    made = firehose("create-delivery-stream", *name, "--extended-s3-destination-configuration", json.dumps(bucket))
    until(lambda: described()["DeliveryStreamStatus"] == "ACTIVE")
    assert described()["DeliveryStreamARN"] == made["DeliveryStreamARN"]
    assert firehose("put-record", *name, "--record", json.dumps({"Data": "one\n"}))["RecordId"]
    assert firehose("put-record-batch", *name, "--records", json.dumps([{"Data": "two\n"}, {"Data": "three\n"}]))["FailedPutCount"] == 0
    firehose("tag-delivery-stream", *name, "--tags", "Key=a,Value=1", "Key=b,Value=2")
    firehose("untag-delivery-stream", *name, "--tag-keys", "a")
    assert firehose("list-tags-for-delivery-stream", *name)["Tags"] == [{"Key": "b", "Value": "2"}]
    for command, status in (("start", "ENABLED"), ("stop", "DISABLED")):
        firehose(f"{command}-delivery-stream-encryption", *name)
        until(lambda: described()["DeliveryStreamEncryptionConfiguration"]["Status"] == status)
    firehose("update-destination", *name, "--current-delivery-stream-version-id", described()["VersionId"],
             "--destination-id", "destinationId-000000000001", "--extended-s3-destination-update", "Prefix=new/")
    until(lambda: described()["Destinations"][0]["ExtendedS3DestinationDescription"]["Prefix"] == "new/")
    firehose("delete-delivery-stream", *name)
    until(lambda: name[1] not in firehose("list-delivery-streams")["DeliveryStreamNames"])
    assert aws.used_of("firehose") == commands(aws.known["firehose"])
