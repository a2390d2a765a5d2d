"""Streams of several accounts and regions, side by side on one node."""

import boto3

from conftest import ACCOUNT, active


def client(node, account, region):
    key = node.key_of(account)
    return boto3.session.Session().client(
        "kinesis", endpoint_url=node.endpoint, region_name=region, aws_access_key_id=key["id"], aws_secret_access_key=key["secret"])


def test_one_name_in_three_places(node):
    places = [("111111111111", "us-east-1"), ("111111111111", "eu-west-1"), ("222222222222", "us-east-1")]
    for number, (account, region) in enumerate(places, 1):
        kinesis = client(node, account, region)
        kinesis.create_stream(StreamName="same", ShardCount=number)
        active(kinesis, "same")
    for number, (account, region) in enumerate(places, 1):
        kinesis = client(node, account, region)
        assert kinesis.list_streams()["StreamNames"] == ["same"]
        summary = kinesis.describe_stream_summary(StreamName="same")["StreamDescriptionSummary"]
        assert summary["OpenShardCount"] == number
        assert summary["StreamARN"] == f"arn:aws:kinesis:{region}:{account}:stream/same"
        kinesis.put_record(StreamName="same", Data=b"x", PartitionKey="a")
    assert "same" not in node.client().list_streams()["StreamNames"]
    assert ACCOUNT not in [account for account, _ in places]
    for account, region in places:
        client(node, account, region).delete_stream(StreamName="same")
