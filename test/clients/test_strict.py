"""A node that verifies signatures: keys, policies and the audit log."""

import datetime
import hashlib
import json
import os
import subprocess

import boto3
import pytest
from botocore.auth import SigV4QueryAuth
from botocore.awsrequest import AWSRequest
from botocore.config import Config
from botocore.exceptions import ClientError
from botocore.httpsession import URLLib3Session

from conftest import active
from nodes import running

pytestmark = pytest.mark.own_nodes

ORDERS = "arn:aws:kinesis:us-east-1:000000000000:stream/orders"


@pytest.fixture(scope="module")
def audit(tmp_path_factory):
    return tmp_path_factory.mktemp("audit") / "log"


@pytest.fixture(scope="module")
def strict(audit):
    with running("--auth", "strict", "--audit-log", str(audit), "--quotas", "off") as node:
        yield node


def key(node, *args):
    out = subprocess.run([os.environ["RUNNEL"], "key", *args, "--endpoint", node.grpc], check=True, capture_output=True, text=True).stdout
    return json.loads(out) if "json" in args else out


def client(node, k, **overrides):
    credentials = {"aws_access_key_id": k["id"], "aws_secret_access_key": k["secret"], "aws_session_token": k.get("sessionToken")}
    return boto3.session.Session().client(
        "kinesis", endpoint_url=node.endpoint, region_name="us-east-1", config=Config(retries={"total_max_attempts": 1}), **(credentials | overrides))


def code(call, **arguments):
    with pytest.raises(ClientError) as e:
        call(**arguments)
    return e.value.response["Error"]["Code"]


@pytest.fixture(scope="module")
def admin(strict):
    k = key(strict, "create", "--user", "admin", "--session", "--expires", "1h", "--output", "json")
    kinesis = client(strict, k)
    kinesis.create_stream(StreamName="orders", ShardCount=1)
    active(kinesis, "orders")
    return k


def test_records_are_signed(strict, admin):
    kinesis = client(strict, admin)
    kinesis.put_record(StreamName="orders", Data=b"\x00\xff" * 1000, PartitionKey="a")
    assert kinesis.put_records(StreamName="orders", Records=[{"Data": b"x", "PartitionKey": str(i)} for i in range(500)])["FailedRecordCount"] == 0
    shard = kinesis.list_shards(StreamName="orders")["Shards"][0]["ShardId"]
    iterator = kinesis.get_shard_iterator(StreamName="orders", ShardId=shard, ShardIteratorType="TRIM_HORIZON")["ShardIterator"]
    assert len(kinesis.get_records(ShardIterator=iterator)["Records"]) == 501


def test_wrong_credentials(strict, admin):
    for overrides, want in [
        ({"aws_secret_access_key": "wrong"}, "InvalidSignatureException"),
        ({"aws_access_key_id": "test"}, "UnrecognizedClientException"),
        ({"aws_session_token": None}, "UnrecognizedClientException"),
        ({"aws_session_token": "wrong"}, "UnrecognizedClientException"),
    ]:
        assert code(client(strict, admin, **overrides).list_streams) == want, overrides


def test_presigned(strict, admin):
    """A request whose signature is in its query. botocore would move the body there too, so it is told the hash."""
    credentials = boto3.session.Session(admin["id"], admin["secret"], admin["sessionToken"]).get_credentials()
    headers = {
        "Content-Type": "application/x-amz-json-1.1", "X-Amz-Target": "Kinesis_20131202.ListStreams",
        "X-Amz-Content-SHA256": hashlib.sha256(b"{}").hexdigest(),
    }
    request = AWSRequest("POST", strict.endpoint + "/", headers=headers)
    SigV4QueryAuth(credentials, "kinesis", "us-east-1", expires=60).add_auth(request)
    for body, status in (b"{}", 200), (b'{"Limit":1}', 400):
        request.data = body
        assert URLLib3Session().send(request.prepare()).status_code == status


def test_policies(strict, admin, tmp_path):
    policy = tmp_path / "policy.json"
    policy.write_text(json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Action": ["kinesis:Describe*", "kinesis:ListShards"], "Resource": "*"},
        {"Effect": "Deny", "Action": "*", "Resource": "*", "Condition": {"DateGreaterThan": {"aws:CurrentTime": str(datetime.date.max)}}},
    ]}))
    reader = client(strict, key(strict, "create", "--user", "reader", "--policy", str(policy), "--output", "json"))
    assert reader.describe_stream_summary(StreamName="orders")["StreamDescriptionSummary"]["StreamARN"] == ORDERS
    with pytest.raises(ClientError, match="user/reader is not authorized to perform: kinesis:PutRecord .* no identity-based policy allows") as e:
        reader.put_record(StreamName="orders", Data=b"x", PartitionKey="a")
    assert e.value.response["Error"]["Code"] == "AccessDeniedException"


def test_another_account(strict, admin):
    """It needs the permission of both sides, and names the stream by its ARN."""
    guest = client(strict, key(strict, "create", "--user", "guest", "--for-account", "111111111111", "--output", "json"))
    assert guest.list_streams()["StreamNames"] == []
    record = {"StreamARN": ORDERS, "Data": b"x", "PartitionKey": "a"}
    assert code(guest.put_record, **record) == "AccessDeniedException"
    owner = client(strict, admin)
    owner.put_resource_policy(ResourceARN=ORDERS, Policy=json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Principal": {"AWS": "arn:aws:iam::111111111111:user/guest"}, "Action": "kinesis:PutRecord", "Resource": ORDERS}]}))
    guest.put_record(**record)
    assert code(guest.delete_stream, StreamARN=ORDERS) == "AccessDeniedException"
    owner.delete_resource_policy(ResourceARN=ORDERS)
    assert code(guest.put_record, **record) == "AccessDeniedException"


def test_keys_end(strict, audit):
    old = key(strict, "create", "--user", "billing", "--output", "json")
    client(strict, old).list_streams()
    new = key(strict, "rotate", old["id"], "--overlap", "0s", "--output", "json")
    assert code(client(strict, old).list_streams) == "ExpiredTokenException"
    client(strict, new).list_streams()
    key(strict, "disable", new["id"])
    assert code(client(strict, new).list_streams) == "UnrecognizedClientException"
    key(strict, "enable", new["id"])
    client(strict, new).list_streams()
    key(strict, "delete", new["id"])
    assert code(client(strict, new).list_streams) == "UnrecognizedClientException"
    assert {k["id"]: k["status"] for k in key(strict, "list", "--output", "json")}[old["id"]] == "expired"

    lines = [json.loads(line) for line in audit.read_text().splitlines()]
    told = [(line["msg"], line["outcome"]) for line in lines if new["id"] in (line["key"], line["resource"].removeprefix("key/"))]
    lists, refused = ("kinesis:ListStreams", "ok"), ("kinesis:ListStreams", "UnrecognizedClientException")
    assert told == [lists, ("runnel:DisableKey", "ok"), refused, ("runnel:EnableKey", "ok"), lists, ("runnel:DeleteKey", "ok"), refused]
    assert not any(secret in audit.read_text() for secret in (old["secret"], new["secret"]))
