"""Undeleting and protecting streams, with signatures and policies checked, in a second account and region."""

import json
import subprocess

import pytest
from analytics import runnel
from conftest import active, new_name, refused, until
from nodes import Node, running
from test_analytics_strict import new_user
from test_mappings import FLAGS, Pipeline, colleague

pytestmark = pytest.mark.own_nodes

ACCOUNT, REGION = "111122223333", "eu-west-1"


@pytest.fixture(scope="module")
def audit(tmp_path_factory):
    return tmp_path_factory.mktemp("audit") / "log"


@pytest.fixture(scope="module")
def server(audit):
    with running(*FLAGS, "--audit-log", str(audit)) as node:
        yield node


def stream(user, *args):
    key = {"AWS_ACCESS_KEY_ID": user.key["id"], "AWS_SECRET_ACCESS_KEY": user.key["secret"]}
    return runnel("stream", *args, "--region", user.region, "--endpoint", user.node.grpc, **key)


def records(user, name):
    iterator = user.kinesis.get_shard_iterator(StreamName=name, ShardId="shardId-000000000000", ShardIteratorType="TRIM_HORIZON")
    return [(r["SequenceNumber"], r["Data"]) for r in user.kinesis.get_records(ShardIterator=iterator["ShardIterator"])["Records"]]


def delivered(user, name):
    s3 = user.client("s3")
    objects = s3.list_objects_v2(Bucket=name).get("Contents", [])
    return sorted(b"".join(s3.get_object(Bucket=name, Key=o["Key"])["Body"].read() for o in objects).split())


def test_readers_continue_after_an_undelete(server):
    p = Pipeline(user := colleague(server))
    user.delivery(p.name, upstream=user.arn("kinesis", p.name))
    mapping = p.connect()
    first = p.put(b"first\n")
    p.await_text(mapping, "LastProcessingResult", "OK")
    until(lambda: delivered(user, p.name) == [b"first"])

    user.kinesis.delete_stream(StreamName=p.name)
    with refused("ResourceNotFoundException"):
        p.put(b"lost")
    assert p.name not in user.kinesis.list_streams()["StreamNames"]
    readers = json.loads(stream(user, "undelete", p.name, "--output", "json"))["readers"]
    assert [(r["name"].split()[0], r.get("remedy")) for r in readers] == [("delivery", None), ("trigger", None)]

    second = p.put(b"second\n")
    assert records(user, p.name) == [(first, b"first\n"), (second, b"second\n")]
    until(lambda: second in p.seen())
    until(lambda: delivered(user, p.name) == [b"first", b"second"])


def test_readers_that_must_be_resumed_are_listed(server):
    p = Pipeline(user := colleague(server))
    mapping = p.connect()
    stream(user, "delete", p.name)
    user.stream(p.name)
    p.api.update_event_source_mapping(UUID=mapping["UUID"], BatchSize=5)
    user.delivery(p.name, upstream=user.arn("kinesis", p.name))
    stream(user, "delete", p.name, "--purge")
    assert stream(user, "undelete", p.name).count("must be resumed: it was last updated for another stream") == 2

    stream(user, "delete", p.name)
    listed = runnel("stream", "undelete", f"{ACCOUNT}/{REGION}/{p.name}", "--as", renamed := new_name(), "--endpoint", server.grpc)
    assert listed.count(f"create another one for {ACCOUNT}/{REGION}/{renamed}") == 2
    active(user.kinesis, renamed)


def test_default_policy_cannot_undo_or_purge(server, audit, capfd):
    default, admin = new_user(server, account=ACCOUNT, region=REGION), colleague(server)
    stranger = colleague(server, account="444455556666")
    default.stream(name := new_name())
    allow_all = {"Statement": {"Effect": "Allow", "Principal": {"AWS": ACCOUNT}, "Action": "*", "Resource": default.arn("kinesis", name)}}
    default.kinesis.put_resource_policy(ResourceARN=default.arn("kinesis", name), Policy=json.dumps(allow_all))

    def only_admin(action, command, *flags):
        for user in default, stranger:
            with pytest.raises(subprocess.CalledProcessError):
                stream(user, command, f"{ACCOUNT}/{REGION}/{name}", *flags)
            assert f"not authorized to perform: {action}" in capfd.readouterr().err
        stream(admin, command, name, *flags)
        entries = [e for e in map(json.loads, audit.read_text().splitlines()) if e["msg"] == action and e["resource"].endswith(name)]
        assert [(e["key"], e["outcome"] == "ok") for e in entries[-3:]] == [(u.key["id"], u is admin) for u in (default, stranger, admin)]

    stream(default, "protect", name)
    only_admin("runnel:UnprotectStream", "unprotect")
    default.kinesis.increase_stream_retention_period(StreamName=name, RetentionPeriodHours=48)
    default.kinesis.decrease_stream_retention_period(StreamName=name, RetentionPeriodHours=24)
    only_admin("runnel:RestoreRetention", "restore-retention")
    stream(default, "delete", name)
    assert name in stream(default, "kept") and name not in stream(stranger, "kept")
    only_admin("runnel:UndeleteStream", "undelete")
    stream(default, "update", name, "--retention", "24h")
    only_admin("runnel:PurgeStream", "purge")
    with pytest.raises(subprocess.CalledProcessError):
        stream(colleague(server, denied="kinesis:DeleteStream"), "delete", name, "--purge")
    only_admin("runnel:PurgeStream", "delete", "--purge")
    assert name not in stream(admin, "kept")


def test_protection_holds_against_the_sdk_and_stacks(server):
    user, name = colleague(server), new_name()
    stacks = user.client("cloudformation")
    template = {"Resources": {"S": {"Type": "AWS::Kinesis::Stream", "Properties": {"Name": name, "ShardCount": 1, "RetentionPeriodHours": 48}}}}
    stacks.create_stack(StackName=name, TemplateBody=json.dumps(template))

    def status():
        return stacks.describe_stacks(StackName=name)["Stacks"][0]["StackStatus"]

    until(lambda: status() == "CREATE_COMPLETE")
    stream(user, "protect", name)
    with refused("InvalidArgumentException"):
        user.kinesis.delete_stream(StreamName=name, EnforceConsumerDeletion=True)
    with refused("InvalidArgumentException"):
        user.kinesis.decrease_stream_retention_period(StreamName=name, RetentionPeriodHours=24)
    stacks.delete_stack(StackName=name)
    until(lambda: status() == "DELETE_FAILED")
    assert "is protected" in str(stacks.describe_stack_events(StackName=name)["StackEvents"])
    assert active(user.kinesis, name)["RetentionPeriodHours"] == 48


def test_backup_holds_kept_and_protected_streams(server, tmp_path):
    user = colleague(server)
    user.stream(deleted := new_name())
    user.stream(protected := new_name())
    sequence = user.kinesis.put_record(StreamName=deleted, PartitionKey="k", Data=b"kept")["SequenceNumber"]
    stream(user, "delete", deleted)
    stream(user, "protect", protected)
    runnel("backup", tmp_path / "backup", "--endpoint", server.grpc)
    runnel("restore", tmp_path / "backup", "--data-dir", tmp_path / "data")
    copy = Node(tmp_path, *FLAGS)
    try:
        user = colleague(copy)
        stream(user, "undelete", deleted)
        assert records(user, deleted) == [(sequence, b"kept")]
        assert json.loads(stream(user, "describe", protected, "--output", "json"))["protected"]
    finally:
        copy.stop()
        copy.log.close()
