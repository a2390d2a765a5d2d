"""Event source mappings through boto3, for a second account and region, with signatures and policies checked."""

import base64
import datetime
import io
import json
import subprocess
import zipfile

import pytest
from analytics import runnel
from conftest import new_name, refused, until
from nodes import Node, shared
from test_analytics_strict import denied_for, new_user

INVALID, MISSING = "InvalidParameterValueException", "ResourceNotFoundException"
FLAGS = "--auth", "strict", "--quotas", "off", "--function-uploads", "--function-accounts", "111122223333"
HANDLER = """
import base64, json

def handler(event, context):
    if any(base64.b64decode(r["kinesis"]["data"]) == b"bad" for r in event["Records"]):
        raise ValueError("bad record")
    for r in event["Records"]:
        print("record", json.dumps(r))
"""


@pytest.fixture(scope="module")
def server():
    with shared(*FLAGS) as node:
        yield node


def colleague(server, denied="sts:*", on="*", account="111122223333", region="eu-west-1"):
    return new_user(server, denied, on, account=account, region=region)


class Pipeline:
    """A stream, a function and a bucket with one name."""

    def __init__(self, user):
        self.user, self.api, self.s3, self.name = user, user.client("lambda"), user.client("s3"), new_name("mapped")
        user.stream(self.name)
        self.s3.create_bucket(Bucket=self.name)
        with zipfile.ZipFile(code := io.BytesIO(), "w") as archive:
            archive.writestr("main.py", HANDLER)
        self.api.create_function(FunctionName=self.name, Runtime="python3.12", Handler="main.handler", Timeout=120,
                                 Role=f"arn:aws:iam::{user.account}:role/any", Code={"ZipFile": code.getvalue()})
        self.request = {"FunctionName": self.name, "EventSourceArn": user.arn("kinesis", self.name), "StartingPosition": "TRIM_HORIZON",
                        "DestinationConfig": {"OnFailure": {"Destination": f"arn:aws:s3:::{self.name}"}}}

    def connect(self, user=None, **more):
        return (user.client("lambda") if user else self.api).create_event_source_mapping(**self.request | more)

    def put(self, data, key="k"):
        return self.user.kinesis.put_record(StreamName=self.name, PartitionKey=key, Data=data)["SequenceNumber"]

    def seen(self):
        """Returns the records that the function has processed, by sequence number."""
        key = {"AWS_ACCESS_KEY_ID": self.user.key["id"], "AWS_SECRET_ACCESS_KEY": self.user.key["secret"]}
        output = runnel("function", "logs", self.name, "--region", self.user.region, "--endpoint", self.user.node.grpc, **key)
        records = [json.loads(line.split("record ", 1)[1]) for line in output.splitlines() if "record {" in line]
        return {r["kinesis"]["sequenceNumber"]: r for r in records}

    def await_text(self, mapping, member, text):
        until(lambda: text in self.api.get_event_source_mapping(UUID=mapping["UUID"]).get(member, ""))


@pytest.fixture
def p(server):
    return Pipeline(colleague(server))


def test_lifecycle(p):
    settings = {"BatchSize": 7, "MaximumBatchingWindowInSeconds": 2, "ParallelizationFactor": 3, "MaximumRetryAttempts": 0,
                "MaximumRecordAgeInSeconds": 60, "BisectBatchOnFunctionError": True, "FunctionResponseTypes": ["ReportBatchItemFailures"],
                "FilterCriteria": {"Filters": [{"Pattern": '{"partitionKey": ["k"]}'}]}, "StartingPosition": "AT_TIMESTAMP",
                "StartingPositionTimestamp": datetime.datetime(2020, 1, 1, tzinfo=datetime.UTC)}
    created = p.connect(Tags={"a": "1", "b": "2"}, **settings)
    uuid, arn = created["UUID"], created["EventSourceMappingArn"]
    assert (created["ResponseMetadata"]["HTTPStatusCode"], created["State"], created["FunctionArn"]) == (202, "Enabled", p.user.arn("lambda", p.name))
    stored = p.api.get_event_source_mapping(UUID=uuid)
    assert {name: stored[name] for name in settings} == settings
    with refused("ResourceConflictException"):
        p.connect()

    p.api.tag_resource(Resource=arn, Tags={"c": "3"})
    p.api.untag_resource(Resource=arn, TagKeys=["a"])
    assert p.api.list_tags(Resource=arn)["Tags"] == {"b": "2", "c": "3"}

    updated = p.api.update_event_source_mapping(UUID=uuid, Enabled=False, FilterCriteria={}, FunctionResponseTypes=[], DestinationConfig={},
                                                KMSKeyArn="", ScalingConfig={}, MetricsConfig={"Metrics": []}, TumblingWindowInSeconds=0)
    assert (updated["BatchSize"], updated["FunctionResponseTypes"]) == (7, []) and "FilterCriteria" not in updated
    assert updated["DestinationConfig"] == {"OnFailure": {}}
    p.await_text(created, "State", "Disabled")

    p.user.stream(other := new_name())
    second = p.connect(EventSourceArn=p.user.arn("kinesis", other))
    pages = p.api.get_paginator("list_event_source_mappings").paginate(FunctionName=p.name, PaginationConfig={"PageSize": 1})
    assert [[m["UUID"] for m in page["EventSourceMappings"]] for page in pages] == sorted([[uuid], [second["UUID"]]])
    assert [m["UUID"] for m in p.api.list_event_source_mappings(EventSourceArn=created["EventSourceArn"])["EventSourceMappings"]] == [uuid]

    assert p.api.delete_event_source_mapping(UUID=uuid)["State"] == "Deleting"
    for call in p.api.get_event_source_mapping, p.api.update_event_source_mapping, p.api.delete_event_source_mapping:
        with refused(MISSING):
            call(UUID=uuid)


def test_batch_size_zero_restores_the_default(p):
    """Terraform sends it when batch_size is removed; boto3 would refuse to."""
    uuid = p.connect(BatchSize=7)["UUID"]
    p.api.meta.events.register("before-call.lambda.UpdateEventSourceMapping", lambda params, **_: params.update(body=b'{"BatchSize":0}'))
    assert p.api.update_event_source_mapping(UUID=uuid)["BatchSize"] == 100


def test_registered_consumer(p):
    arn = p.user.kinesis.register_stream_consumer(StreamARN=p.request["EventSourceArn"], ConsumerName="c")["Consumer"]["ConsumerARN"]
    assert p.connect(EventSourceArn=arn)["EventSourceArn"] == arn
    sequence = p.put(b"x")
    assert until(p.seen)[sequence]["eventSourceARN"] == arn


def test_two_consumers_of_one_stream(server: Node, p: Pipeline, capfd: pytest.CaptureFixture[str]) -> None:
    arns = [p.user.kinesis.register_stream_consumer(StreamARN=p.request["EventSourceArn"], ConsumerName=name)["Consumer"]["ConsumerARN"]
            for name in ("one", "two")]
    kept, _ = (p.connect(EventSourceArn=arn) for arn in arns)
    key = {"AWS_ACCESS_KEY_ID": p.user.key["id"], "AWS_SECRET_ACCESS_KEY": p.user.key["secret"]}

    def delete(source: str) -> None:
        runnel("function", "trigger", "delete", p.name, source, "--region", p.user.region, "--endpoint", server.grpc, **key)

    with pytest.raises(subprocess.CalledProcessError):
        delete(p.name)
    assert "triggers on 2 consumers" in capfd.readouterr().err
    delete(arns[1].split(":stream/")[1])
    assert [m["UUID"] for m in p.api.list_event_source_mappings(FunctionName=p.name)["EventSourceMappings"]] == [kept["UUID"]]
    delete(p.name)


def test_bad_input_changes_nothing(p):
    for text, request in {
        "must be 1 with a tumbling window": {"TumblingWindowInSeconds": 5, "ParallelizationFactor": 2},
        "ScalingConfig": {"ScalingConfig": {"MaximumConcurrency": 2}},
        "OnSuccess": {"DestinationConfig": {"OnSuccess": {"Destination": "arn:aws:s3:::b"}}},
        "--sqs-endpoint": {"DestinationConfig": {"OnFailure": {"Destination": "arn:aws:sqs:eu-west-1:111122223333:q"}}},
        "invalid location": {"DestinationConfig": {"OnFailure": {"Destination": f"arn:aws:s3:::{p.name}/../x"}}},
        "no-bucket": {"DestinationConfig": {"OnFailure": {"Destination": "arn:aws:s3:::no-bucket"}}},
        "no-function": {"FunctionName": "no-function"},
        "no-stream": {"EventSourceArn": p.user.arn("kinesis", "no-stream")},
        "not registered": {"EventSourceArn": p.request["EventSourceArn"] + "/consumer/c:1"},
        "region": {"EventSourceArn": p.request["EventSourceArn"].replace("eu-west-1", "us-east-1")},
        "required with AT_TIMESTAMP": {"StartingPosition": "AT_TIMESTAMP"},
        "the present": {"StartingPosition": "AT_TIMESTAMP", "StartingPositionTimestamp": 2**33},
        "MaximumRecordAgeInSeconds": {"MaximumRecordAgeInSeconds": 59},
        "unknown operator": {"FilterCriteria": {"Filters": [{"Pattern": '{"data": {"a": [{"regex": "."}]}}'}]}},
    }.items():
        with refused(INVALID) as caught:
            p.connect(**request)
        assert text in caught.value.response["Error"]["Message"] and caught.value.response["Type"] == "User"
    assert p.api.list_event_source_mappings(FunctionName=p.name)["EventSourceMappings"] == []


def test_event_and_failure_report(p):
    key = 'a "key" \\ ü'
    first, bad, last = p.put(b"\xff\x00", key), p.put(b"bad"), p.put(b"last")
    mapping = p.connect(BisectBatchOnFunctionError=True, MaximumRetryAttempts=1)
    until(lambda: last in p.seen())
    p.await_text(mapping, "LastProcessingResult", "OK")
    record = p.seen()[first]
    assert abs(record["kinesis"].pop("approximateArrivalTimestamp") - mapping["LastModified"].timestamp()) < 3600
    assert record.pop("invokeIdentityArn") == "arn:aws:iam::111122223333:role/any"
    assert record == {"kinesis": {"kinesisSchemaVersion": "1.0", "partitionKey": key, "sequenceNumber": first, "data": "/wA="},
                      "eventSource": "aws:kinesis", "eventVersion": "1.0", "eventName": "aws:kinesis:record", "awsRegion": "eu-west-1",
                      "eventID": f"shardId-000000000000:{first}", "eventSourceARN": mapping["EventSourceArn"]}

    [entry] = p.s3.list_objects_v2(Bucket=p.name, Prefix=f"aws/lambda/{mapping['UUID']}/shardId-000000000000/")["Contents"]
    report = json.load(p.s3.get_object(Bucket=p.name, Key=entry["Key"])["Body"])
    assert (report["requestContext"]["condition"], report["KinesisBatchInfo"]["startSequenceNumber"]) == ("RetryAttemptsExhausted", bad)
    assert [base64.b64decode(r["kinesis"]["data"]) for r in json.loads(report["payload"])["Records"]] == [b"bad"]


def test_rights(server, p):
    for action, arn in ("kinesis:GetRecords", p.request["EventSourceArn"]), ("lambda:InvokeFunction", p.user.arn("lambda", p.name)):
        with denied_for(arn):
            p.connect(colleague(server, action, arn))
    mapping = p.connect(creator := colleague(server))
    with denied_for(p.request["EventSourceArn"]):
        colleague(server, "kinesis:GetRecords").client("lambda").update_event_source_mapping(UUID=mapping["UUID"], BatchSize=1)
    for stranger in colleague(server, account="444455556666"), colleague(server, region="us-east-1"):
        api = stranger.client("lambda")
        assert api.list_event_source_mappings(FunctionName=mapping["FunctionArn"])["EventSourceMappings"] == []
        with refused(MISSING):
            api.delete_event_source_mapping(UUID=mapping["UUID"])

    runnel("key", "delete", creator.key["id"], "--endpoint", server.grpc)
    sequence = p.put(b"withheld")
    p.await_text(mapping, "LastProcessingResult", "no valid access key")
    assert not p.seen()
    p.api.update_event_source_mapping(UUID=mapping["UUID"])
    until(lambda: sequence in p.seen())


@pytest.mark.own_nodes
def test_restored_mapping_is_disabled_and_keeps_its_checkpoint(server, p, tmp_path):
    p.put(b"processed")
    mapping = p.connect()
    p.await_text(mapping, "LastProcessingResult", "OK")  # it is stored with the checkpoint
    runnel("backup", tmp_path / "backup", "--endpoint", server.grpc)
    runnel("restore", tmp_path / "backup", "--data-dir", tmp_path / "data")
    copy = Node(tmp_path, *FLAGS)
    try:
        p.user = colleague(copy)  # backups do not hold the secrets of access keys
        p.api = p.user.client("lambda")
        assert p.api.get_event_source_mapping(UUID=mapping["UUID"])["State"] == "Disabled"
        p.await_text(mapping, "LastProcessingResult", "restored from a backup")
        sequence = p.put(b"new")
        p.api.update_event_source_mapping(UUID=mapping["UUID"], Enabled=True)
        assert until(p.seen).keys() == {sequence}
    finally:
        copy.stop()
        copy.log.close()
