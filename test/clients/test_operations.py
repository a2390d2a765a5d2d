"""Every operation, paginator and waiter of the SDK's model, with boto3.

test_all checks that no operation of the model is left out; the other files look closer at some."""

import json
import time

import pytest
from botocore.exceptions import WaiterError

from conftest import ACCOUNT, active, new_name, read, refused, until

FIRST = "shardId-000000000000"
METRICS = ["IncomingBytes", "IncomingRecords", "IteratorAgeMilliseconds", "OutgoingBytes", "OutgoingRecords",
           "ReadProvisionedThroughputExceeded", "WriteProvisionedThroughputExceeded"]
CHANNEL = f"arn:aws:kinesis:us-east-1:{ACCOUNT}:channel/none"


@pytest.fixture
def own(node):
    """A client of the test's own, and the names of the operations that it called."""
    client, called = node.client(), set()
    client.meta.events.register("before-call.kinesis", lambda model, **_: called.add(model.name))
    return client, called


def test_all(own):
    client, called = own
    name = new_name("all")
    client.create_stream(StreamName=name, ShardCount=1, Tags={"made": "with it"}, MaxRecordSizeInKiB=2048)
    summary = active(client, name)
    assert summary["MaxRecordSizeInKiB"] == 2048
    arn = summary["StreamARN"]
    for part in (records, shards, retention, size, monitoring, encryption, tags, resource_tags, policy, consumers, modes, channels):
        part(client, name, arn)
        active(client, name)
    assert name in client.list_streams()["StreamNames"]
    assert client.describe_stream(StreamName=name)["StreamDescription"]["StreamARN"] == arn
    client.delete_stream(StreamARN=arn, EnforceConsumerDeletion=True)
    assert called == set(client.meta.service_model.operation_names)


def records(client, name, arn):
    put = client.put_record(StreamName=name, Data=b"one", PartitionKey="k")
    assert put["ShardId"] == FIRST and "EncryptionType" not in put
    assert client.put_records(StreamARN=arn, Records=[{"Data": b"two", "PartitionKey": "k"}])["FailedRecordCount"] == 0
    token = client.get_shard_iterator(StreamName=name, ShardId=FIRST, ShardIteratorType="TRIM_HORIZON")["ShardIterator"]
    answer = client.get_records(ShardIterator=token)
    assert [r["Data"] for r in answer["Records"]] == [b"one", b"two"]
    assert all("EncryptionType" not in r for r in answer["Records"])


def shards(client, name, arn):
    client.split_shard(StreamName=name, ShardToSplit=FIRST, NewStartingHashKey=str(2**127))
    active(client, name)
    client.merge_shards(StreamARN=arn, ShardToMerge="shardId-000000000001", AdjacentShardToMerge="shardId-000000000002")
    active(client, name)
    scaled = client.update_shard_count(StreamName=name, TargetShardCount=2, ScalingType="UNIFORM_SCALING")
    assert (scaled["CurrentShardCount"], scaled["TargetShardCount"]) == (1, 2)
    active(client, name)
    assert len(client.list_shards(StreamName=name, ShardFilter={"Type": "AT_LATEST"})["Shards"]) == 2
    limits = client.describe_limits()
    assert limits["ShardLimit"] > limits["OpenShardCount"] >= 2 and limits["OnDemandStreamCountLimit"] > limits["OnDemandStreamCount"] >= 0


def retention(client, name, arn):
    client.increase_stream_retention_period(StreamName=name, RetentionPeriodHours=48)
    assert active(client, name)["RetentionPeriodHours"] == 48
    client.decrease_stream_retention_period(StreamARN=arn, RetentionPeriodHours=24)
    assert active(client, name)["RetentionPeriodHours"] == 24


def size(client, name, arn):
    client.update_max_record_size(StreamARN=arn, MaxRecordSizeInKiB=1024)
    assert active(client, name)["MaxRecordSizeInKiB"] == 1024
    for kib in (1023, 10241):
        with refused("ValidationException"):
            client.update_max_record_size(StreamARN=arn, MaxRecordSizeInKiB=kib)


def monitoring(client, name, arn):
    on = client.enable_enhanced_monitoring(StreamName=name, ShardLevelMetrics=["ALL"])
    assert (on["StreamName"], on["StreamARN"], on["CurrentShardLevelMetrics"]) == (name, arn, [])
    assert sorted(on["DesiredShardLevelMetrics"]) == METRICS
    assert sorted(active(client, name)["EnhancedMonitoring"][0]["ShardLevelMetrics"]) == METRICS
    off = client.disable_enhanced_monitoring(StreamARN=arn, ShardLevelMetrics=METRICS[1:])
    assert sorted(off["CurrentShardLevelMetrics"]) == METRICS and off["DesiredShardLevelMetrics"] == METRICS[:1]
    active(client, name)
    client.disable_enhanced_monitoring(StreamARN=arn, ShardLevelMetrics=["ALL"])
    assert active(client, name)["EnhancedMonitoring"] == [{"ShardLevelMetrics": []}]


def encryption(client, name, arn):
    key = {"EncryptionType": "KMS", "KeyId": "alias/aws/kinesis"}
    client.start_stream_encryption(StreamName=name, **key)
    summary = active(client, name)
    assert {k: summary[k] for k in key} == key
    put = client.put_record(StreamName=name, Data=b"sealed", PartitionKey="k")
    assert put["EncryptionType"] == "KMS"
    sealed = read(client, name, put["ShardId"])[-1]
    assert (sealed["Data"], sealed["EncryptionType"]) == (b"sealed", "KMS")
    client.stop_stream_encryption(StreamARN=arn, **key)
    summary = active(client, name)
    assert summary["EncryptionType"] == "NONE" and "KeyId" not in summary
    assert "EncryptionType" not in client.put_record(StreamName=name, Data=b"open", PartitionKey="k")


def tags(client, name, arn):
    client.add_tags_to_stream(StreamName=name, Tags={"b": "2", "a": "ä 1"})
    client.remove_tags_from_stream(StreamARN=arn, TagKeys=["made", "never there"])
    page = client.list_tags_for_stream(StreamName=name, Limit=1)
    assert (page["Tags"], page["HasMoreTags"]) == ([{"Key": "a", "Value": "ä 1"}], True)
    rest = client.list_tags_for_stream(StreamARN=arn, ExclusiveStartTagKey="a")
    assert (rest["Tags"], rest["HasMoreTags"]) == ([{"Key": "b", "Value": "2"}], False)


def resource_tags(client, name, arn):
    client.tag_resource(ResourceARN=arn, Tags={"b": "3", "c": ""})
    client.untag_resource(ResourceARN=arn, TagKeys=["a"])
    assert client.list_tags_for_resource(ResourceARN=arn)["Tags"] == [{"Key": "b", "Value": "3"}, {"Key": "c", "Value": ""}]


def policy(client, name, arn):
    statement = {"Sid": "read", "Effect": "Allow", "Principal": {"AWS": "arn:aws:iam::111122223333:root"},
                 "Action": ["kinesis:GetRecords", "kinesis:GetShardIterator"], "Resource": arn}
    text = json.dumps({"Version": "2012-10-17", "Statement": [statement]})
    client.put_resource_policy(ResourceARN=arn, Policy=text)
    assert json.loads(client.get_resource_policy(ResourceARN=arn)["Policy"]) == json.loads(text)
    client.delete_resource_policy(ResourceARN=arn)
    with refused("InvalidArgumentException"):
        client.put_resource_policy(ResourceARN=arn, Policy="no JSON")


def registered(client, **where):
    def is_active():
        found = client.describe_stream_consumer(**where)["ConsumerDescription"]
        return found if found["ConsumerStatus"] == "ACTIVE" else None

    return until(is_active)


def consumers(client, name, arn):
    made = client.register_stream_consumer(StreamARN=arn, ConsumerName="one", Tags={"a": "b"})["Consumer"]
    assert made["ConsumerARN"].startswith(f"{arn}/consumer/one:") and made["ConsumerStatus"] in ("CREATING", "ACTIVE")
    found = registered(client, ConsumerARN=made["ConsumerARN"])
    assert found == registered(client, StreamARN=arn, ConsumerName="one") and found["StreamARN"] == arn
    assert active(client, name)["ConsumerCount"] == 1
    assert client.list_tags_for_resource(ResourceARN=made["ConsumerARN"])["Tags"] == [{"Key": "a", "Value": "b"}]
    with refused("ResourceInUseException"):
        client.register_stream_consumer(StreamARN=arn, ConsumerName="one")
    with refused("ResourceInUseException"):
        client.delete_stream(StreamName=name)

    shard = client.list_shards(StreamName=name, ShardFilter={"Type": "AT_LATEST"})["Shards"][0]
    put = client.put_record(StreamName=name, Data=b"pushed", PartitionKey="k", ExplicitHashKey=shard["HashKeyRange"]["StartingHashKey"])
    events = client.subscribe_to_shard(ConsumerARN=made["ConsumerARN"], ShardId=shard["ShardId"],
                                       StartingPosition={"Type": "AT_SEQUENCE_NUMBER", "SequenceNumber": put["SequenceNumber"]})["EventStream"]
    event = next(e for e in (e["SubscribeToShardEvent"] for e in events) if e["Records"])
    assert [r["Data"] for r in event["Records"]] == [b"pushed"] and event["ContinuationSequenceNumber"]
    events.close()
    client.deregister_stream_consumer(StreamARN=arn, ConsumerName="one")
    until(lambda: client.list_stream_consumers(StreamARN=arn)["Consumers"] == [])


def modes(client, name, arn):
    client.update_stream_mode(StreamARN=arn, StreamModeDetails={"StreamMode": "ON_DEMAND"})
    assert active(client, name)["StreamModeDetails"] == {"StreamMode": "ON_DEMAND"}
    with refused("ValidationException", f"Request is invalid. Stream {name} under account {ACCOUNT} is in On-Demand mode."):
        client.update_shard_count(StreamName=name, TargetShardCount=2, ScalingType="UNIFORM_SCALING")
    client.update_stream_record_distribution_strategy(StreamARN=arn, RecordDistributionStrategy="AUTO")
    assert client.describe_stream_summary(StreamName=name)["StreamDescriptionSummary"]["RecordDistributionStrategy"] == "AUTO"
    client.put_record(StreamName=name, Data=b"without a key")
    committed = client.update_account_settings(MinimumThroughputBillingCommitment={"Status": "ENABLED"})
    assert committed["MinimumThroughputBillingCommitment"]["Status"] == "ENABLED"
    assert client.describe_account_settings()["MinimumThroughputBillingCommitment"]["Status"] == "ENABLED"
    warmed = client.update_stream_warm_throughput(StreamName=name, WarmThroughputMiBps=8)
    assert warmed["WarmThroughput"]["TargetMiBps"] == 8
    assert active(client, name)["WarmThroughput"]["TargetMiBps"] == 8


def channels(client, name, arn):
    """From an ON_DEMAND stream to a bucket."""
    to = {"StorageConfiguration": {"BucketARN": "arn:aws:s3:::bucket", "ExpectedBucketOwner": ACCOUNT, "CompressionType": "NONE"}}
    channel = client.create_channel(
        ChannelName="lake", ServiceExecutionRoleARN=f"arn:aws:iam::{ACCOUNT}:role/delivery", S3DestinationConfiguration=to,
        StreamConfigurationList=[{"StreamARN": arn, "RecordConfiguration": {"RecordFormatType": "JSON"}}])["ChannelDescription"]["ChannelARN"]
    client.get_waiter("channel_active").wait(ChannelARN=channel, WaiterConfig={"Delay": 0.3, "MaxAttempts": 100})
    assert [c["ChannelARN"] for c in client.list_channels()["ChannelSummaries"]] == [channel]
    client.update_channel(ChannelARN=channel, S3DestinationConfiguration={"DataFreshnessInSeconds": 600})
    assert client.describe_channel(ChannelARN=channel)["ChannelDescription"]["S3DestinationConfiguration"]["DataFreshnessInSeconds"] == 600
    client.delete_channel(ChannelARN=channel)
    until(lambda: client.list_channels()["ChannelSummaries"] == [])
    with refused("ResourceNotFoundException"):
        client.describe_channel(ChannelARN=CHANNEL)


def test_large_records(kinesis):
    """As large as the stream is told to take them, up to 10 MiB."""
    name, large = new_name(), b"x" * 10_000_000
    kinesis.create_stream(StreamName=name, ShardCount=1, MaxRecordSizeInKiB=10240)
    arn = active(kinesis, name)["StreamARN"]
    assert kinesis.put_records(StreamName=name, Records=[{"Data": large, "PartitionKey": "k"}])["FailedRecordCount"] == 0
    assert [r["Data"] for r in read(kinesis, name)] == [large]
    kinesis.update_max_record_size(StreamARN=arn, MaxRecordSizeInKiB=1024)
    active(kinesis, name)
    with refused("ValidationException"):
        kinesis.put_record(StreamName=name, Data=large, PartitionKey="k")
    kinesis.delete_stream(StreamName=name)


def test_warm_throughput(kinesis):
    """An on-demand stream grows to what it is to bear before there is any load."""
    name = new_name()
    kinesis.update_account_settings(MinimumThroughputBillingCommitment={"Status": "ENABLED"})
    kinesis.create_stream(StreamName=name, StreamModeDetails={"StreamMode": "ON_DEMAND"}, WarmThroughputMiBps=8)
    until(lambda: active(kinesis, name)["WarmThroughput"]["CurrentMiBps"] >= 8)
    kinesis.delete_stream(StreamName=name)


def test_paginators(own, stream):
    """Each paginator of the model."""
    client, called = own
    name = stream(3)
    arn = active(client, name)["StreamARN"]
    for consumer in ("a", "b", "c"):
        client.register_stream_consumer(StreamARN=arn, ConsumerName=consumer)
    called.clear()

    def items(operation, key, size=1, **arguments):
        return list(client.get_paginator(operation).paginate(**arguments, PaginationConfig={"PageSize": size}).search(key))

    assert items("describe_stream", "StreamDescription.Shards[].ShardId", StreamName=name) == [f"shardId-{i:012}" for i in range(3)]
    # The paginator names the stream beside a token, which Kinesis refuses: it works for one page only.
    assert items("list_shards", "Shards[].ShardId", 1000, StreamName=name) == [f"shardId-{i:012}" for i in range(3)]
    assert items("list_stream_consumers", "Consumers[].ConsumerName", StreamARN=arn) == ["a", "b", "c"]
    assert name in items("list_streams", "StreamNames[]")
    assert items("list_channels", "ChannelSummaries[]") == []
    assert called == {o for o in client.meta.service_model.operation_names if client.can_paginate(client_method(client, o))}
    client.delete_stream(StreamName=name, EnforceConsumerDeletion=True)


def client_method(client, operation):
    return next(method for method, name in client.meta.method_to_api_mapping.items() if name == operation)


def test_waiters(own):
    client, _ = own
    assert client.waiter_names == ["channel_active", "stream_exists", "stream_not_exists"]
    name, often = new_name(), {"Delay": 0.1, "MaxAttempts": 300}
    client.create_stream(StreamName=name, ShardCount=1)
    client.get_waiter("stream_exists").wait(StreamName=name, WaiterConfig=often)
    assert client.describe_stream(StreamName=name)["StreamDescription"]["StreamStatus"] == "ACTIVE"
    client.delete_stream(StreamName=name)
    client.get_waiter("stream_not_exists").wait(StreamName=name, WaiterConfig=often)
    with pytest.raises(WaiterError, match="ResourceNotFoundException"):
        client.get_waiter("channel_active").wait(ChannelARN=CHANNEL, WaiterConfig=often)


def test_subscription_taken_over(kinesis, stream):
    """One subscription for each consumer and shard: a second is refused for five seconds, then it wins."""
    name = stream()
    arn = active(kinesis, name)["StreamARN"]
    consumer = kinesis.register_stream_consumer(StreamARN=arn, ConsumerName="c")["Consumer"]["ConsumerARN"]
    registered(kinesis, ConsumerARN=consumer)

    def subscribe():
        return kinesis.subscribe_to_shard(ConsumerARN=consumer, ShardId=FIRST, StartingPosition={"Type": "TRIM_HORIZON"})["EventStream"]

    begun = time.monotonic()
    first = subscribe()

    def again():
        try:
            return subscribe()
        except kinesis.exceptions.ResourceInUseException:
            return None

    second = until(again)
    assert time.monotonic() - begun > 3
    kinesis.put_record(StreamName=name, Data=b"for the second", PartitionKey="k")
    event = next(e for e in (e["SubscribeToShardEvent"] for e in second) if e["Records"])
    assert event["Records"][0]["Data"] == b"for the second"
    second.close()
    first.close()
    kinesis.deregister_stream_consumer(ConsumerARN=consumer)
