"""Values of encrypted streams and tables reach neither the nodes' files nor a backup in clear text."""

import json
import pathlib
import secrets
import shutil
import subprocess

import pytest
from analytics import ORDERS, User, output, runnel, source
from conftest import active, until
from nodes import Node, running
from test_analytics_cluster import back_up

REGION = "eu-west-1"
SCHEMA = ORDERS | {"RecordColumns": [{"Name": "item", "Mapping": "$.item", "SqlType": "VARCHAR(64)"}]}
COUNTS = """CREATE STREAM RESULTS (item VARCHAR(64), n INTEGER);
CREATE PUMP p AS INSERT INTO RESULTS SELECT STREAM "item", COUNT(*) OVER (PARTITION BY "item" ROWS 100 PRECEDING) FROM IN_001;"""


def name_of(arn):
    return arn.split("/")[-1]


def encrypted_stream(user):
    arn = user.stream()
    user.kinesis.start_stream_encryption(StreamARN=arn, EncryptionType="KMS", KeyId="alias/aws/kinesis")
    active(user.kinesis, name_of(arn))
    return arn


def create_table(user, changes):
    tables = user.client("dynamodb")
    tables.create_table(
        TableName="cards", BillingMode="PAY_PER_REQUEST", SSESpecification={"Enabled": True},
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": name, "AttributeType": "S"} for name in ("id", "owner")],
        GlobalSecondaryIndexes=[{"IndexName": "owners", "KeySchema": [{"AttributeName": "owner", "KeyType": "HASH"}], "Projection": {"ProjectionType": "ALL"}}])
    tables.enable_kinesis_streaming_destination(TableName="cards", StreamArn=changes)
    return tables


def found_in(directory, marks):
    files = [path.read_bytes() for path in pathlib.Path(directory).rglob("*") if path.is_file()]
    return {name for name, mark in marks.items() if any(mark.encode() in data for data in files)}


@pytest.mark.own_nodes
def test_three_nodes_a_backup_and_a_restore(tmp_path, monkeypatch):
    monkeypatch.setenv("GOMEMLIMIT", "512MiB")
    marks = {name: secrets.token_hex(16) for name in ("plain", "record", "id", "owner", "note")}
    item = {name: {"S": marks[name]} for name in ("id", "owner", "note")}
    runnel("keyring", "create", "--keyring", tmp_path / "ring")
    flags = "--quotas", "off", "--auth", "strict", "--keyring", str(tmp_path / "ring")
    with running("--nodes", "3", *flags) as cluster:
        key = json.loads(runnel("key", "create", "--output", "json", "--endpoint", cluster.grpc))
        user = User(cluster, region=REGION, key=key)
        plain, orders, results, changes = user.stream(), *(encrypted_stream(user) for _ in range(3))
        user.put(plain, {"item": marks["plain"]})
        application = user.start(user.create(COUNTS, [source(orders, SCHEMA)], [output(results)]))
        user.put(orders, {"item": marks["record"]})
        assert user.rows(results, 1)[0] == (marks["record"], 1)
        user.stop(application)

        create_table(user, changes).put_item(TableName="cards", Item=item)
        until(lambda: user.rows(changes))

        query = ["query", "--region", REGION, "--stream", name_of(orders), f'SELECT CAST(item AS integer) FROM "{name_of(orders)}"']
        with pytest.raises(subprocess.CalledProcessError):
            runnel(*query, "--endpoint", cluster.grpc, AWS_ACCESS_KEY_ID=key["id"], AWS_SECRET_ACCESS_KEY=key["secret"])
        athena = user.client("athena")
        [failed] = athena.list_query_executions()["QueryExecutionIds"]
        assert "is not stored" in athena.get_query_execution(QueryExecutionId=failed)["QueryExecution"]["Status"]["StateChangeReason"]

        until(lambda: back_up(cluster, tmp_path / "backup"))
        cluster.stop()
        assert found_in(cluster.directory, marks) == found_in(tmp_path / "backup", marks) == {"plain"}

    runnel("restore", tmp_path / "backup", "--data-dir", tmp_path / "data")
    node = Node(str(tmp_path), *flags)
    try:
        user = User(node, region=REGION, key=json.loads(runnel("key", "create", "--output", "json", "--endpoint", node.grpc)))
        count = len(user.rows(orders))  # a put that was retried may be stored twice
        user.put(orders, {"item": marks["record"]})
        user.start(application, "LAST_STOPPED_POINT")
        assert user.rows(results, count + 1)[count] == (marks["record"], count + 1)
        owned = user.client("dynamodb").query(
            TableName="cards", IndexName="owners", KeyConditionExpression="#o = :o",
            ExpressionAttributeNames={"#o": "owner"}, ExpressionAttributeValues={":o": item["owner"]})
        assert owned["Items"] == [item]
    finally:
        node.stop()
        node.log.close()
        shutil.rmtree(tmp_path / "data")
