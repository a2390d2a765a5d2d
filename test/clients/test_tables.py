"""Tables through boto3's resource API, which builds the expressions and converts the values itself."""

import json
from decimal import Decimal

import boto3
import pytest
from boto3.dynamodb.conditions import Attr, Key
from conftest import active, already_applied, new_name, read, refused, until
from nodes import DEFAULT_KEY

KEY = {"sensor": "a", "time": 1}


@pytest.fixture(scope="module")
def dynamodb(node):
    return boto3.session.Session().resource(
        "dynamodb", endpoint_url=node.endpoints[-1], region_name="us-east-1", aws_access_key_id=DEFAULT_KEY["id"], aws_secret_access_key=DEFAULT_KEY["secret"])


@pytest.fixture
def table(dynamodb):
    created = dynamodb.Table(new_name("table"))
    with already_applied("ResourceInUseException"):
        dynamodb.create_table(
            TableName=created.name, BillingMode="PAY_PER_REQUEST",
            AttributeDefinitions=[{"AttributeName": n, "AttributeType": t} for n, t in {"sensor": "S", "time": "N", "room": "S"}.items()],
            KeySchema=[{"AttributeName": "sensor", "KeyType": "HASH"}, {"AttributeName": "time", "KeyType": "RANGE"}],
            GlobalSecondaryIndexes=[{
                "IndexName": "by-room", "KeySchema": [{"AttributeName": "room", "KeyType": "HASH"}], "Projection": {"ProjectionType": "KEYS_ONLY"}}])
    created.wait_until_exists(WaiterConfig={"Delay": 1, "MaxAttempts": 120})
    yield created
    with already_applied("ResourceNotFoundException", "ResourceInUseException"):
        created.delete()


def times(table, operation, **arguments):
    pages = table.meta.client.get_paginator(operation).paginate(TableName=table.name, PaginationConfig={"PageSize": 7}, **arguments)
    return [item["time"] for page in pages for item in page["Items"]]


def test_every_type_survives(table):
    item = KEY | {"number": Decimal("0." + "9" * 38), "binary": b"\x00\xff", "empty": "", "nested": {"list": [None, True, "größe"]},
                  "strings": {"a", "b"}, "numbers": {1, Decimal("-2.5")}, "binaries": {b"a", b"b"}}
    table.put_item(Item=item)
    assert table.get_item(Key=KEY, ConsistentRead=True)["Item"] == item


def test_failed_conditions_change_nothing(table):
    table.put_item(Item=KEY | {"rate": 72})
    with refused("ConditionalCheckFailedException") as caught:
        table.delete_item(Key=KEY, ConditionExpression=Attr("rate").gt(100), ReturnValuesOnConditionCheckFailure="ALL_OLD")
    assert caught.value.response["Item"]["rate"] == {"N": "72"}
    with refused("TransactionCanceledException") as caught:
        table.meta.client.transact_write_items(TransactItems=[
            {"Put": {"TableName": table.name, "Item": KEY | {"time": 2}}},
            {"Delete": {"TableName": table.name, "Key": KEY, "ConditionExpression": "attribute_not_exists(rate)"}}])
    assert [reason["Code"] for reason in caught.value.response["CancellationReasons"]] == ["None", "ConditionalCheckFailed"]
    assert table.scan(ConsistentRead=True)["Items"] == [KEY | {"rate": 72}]


def test_batches_and_pages(table):
    with table.batch_writer() as batch:
        for time in range(60):
            batch.put_item(Item={"sensor": "ab"[time % 2], "time": time, "room": str(time % 3)})
    recent = Key("sensor").eq("a") & Key("time").gte(8)
    assert times(table, "query", KeyConditionExpression=recent, ScanIndexForward=False, ConsistentRead=True) == list(range(58, 7, -2))
    assert sorted(t for s in range(3) for t in times(table, "scan", Segment=s, TotalSegments=3, ConsistentRead=True)) == list(range(60))
    until(lambda: sorted(times(table, "query", IndexName="by-room", KeyConditionExpression=Key("room").eq("0"))) == list(range(0, 60, 3)))


def test_changes_reach_a_stream(kinesis, stream, table):
    name = stream()
    with already_applied("ValidationException"):
        table.meta.client.enable_kinesis_streaming_destination(TableName=table.name, StreamArn=active(kinesis, name)["StreamARN"])
    table.put_item(Item=KEY | {"rate": 72})
    table.update_item(Key=KEY, UpdateExpression="SET rate = :rate", ExpressionAttributeValues={":rate": 80})
    table.delete_item(Key=KEY)
    until(lambda: len(read(kinesis, name)) >= 3)
    changes = [json.loads(record["Data"]) for record in read(kinesis, name)]
    assert [change["eventName"] for change in changes] == ["INSERT", "MODIFY", "REMOVE"]
    assert [changes[1]["dynamodb"][image]["rate"] for image in ("OldImage", "NewImage")] == [{"N": "72"}, {"N": "80"}]
