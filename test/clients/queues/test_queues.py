"""The queue operations with boto3."""

import concurrent.futures
import datetime
import re
import runpy

import pytest
from botocore.validate import validate_parameters
from conftest import active, already_applied, next_second, refused, until
from nodes import running
from queue_helpers import (
    HOUR,
    create,
    data_of,
    dead_after,
    entries,
    on_demand,
    put,
    receive,
    settle,
)
from walkthrough import blocks

HORIZON = {"Type": "TRIM_HORIZON"}


@pytest.fixture(scope="module")
def single():
    with running("--quotas", "off") as node:
        yield node


@pytest.fixture
def client(single):
    """A client that checks each response of a queue operation against the model, and records the operations."""
    client = single.client()
    client.called = set()

    def check(parsed, model, **_):
        if "Queue" in model.name and "Error" not in parsed:
            client.called.add(model.name)
            if model.output_shape:
                validate_parameters({k: v for k, v in parsed.items() if k != "ResponseMetadata"}, model.output_shape)

    client.meta.events.register("after-call.kinesis", check)
    return client


def describe(client, queue):
    return client.describe_queue(QueueARN=queue)["QueueDescription"]


def start_of(description):
    return description["StreamConfigurationList"][0]["StartingPosition"]


def test_every_operation(client):
    stream = on_demand(client)
    created = client.create_queue(QueueName="jobs", StreamConfigurationList=[{"StreamARN": stream}])["QueueDescription"]
    queue = created["QueueARN"]
    assert (queue, created["QueueStatus"]) == ("arn:aws:kinesis:us-east-1:000000000000:queue/jobs", "CREATING")
    assert created["QueueAttributes"] == {"VisibilityTimeoutSeconds": 30} | dead_after(6)
    assert start_of(created) == {"Type": "LATEST"}
    assert describe(client, queue)["QueueStatus"] == "ACTIVE"
    assert start_of(describe(client, queue))["Timestamp"] == created["QueueCreationTimestamp"]

    client.update_queue(QueueARN=queue, QueueAttributes={"VisibilityTimeoutSeconds": HOUR})
    updated = client.update_queue(QueueARN=queue, QueueAttributes=dead_after(2))["QueueDescription"]
    assert (updated["QueueStatus"], updated["QueueAttributes"]) == ("UPDATING", {"VisibilityTimeoutSeconds": HOUR} | dead_after(2))

    put(client, stream, b"a", b"b", b"c")
    first = receive(client.receive_queue_records, queue, 3)
    assert [(r["Data"], r["PartitionKey"], r["ReceiveCount"]) for r in first] == [(b"a", "a", 1), (b"b", "b", 1), (b"c", "c", 1)]
    assert len({r["RecordId"] for r in first if re.fullmatch("[a-z0-9]{1,64}", r["RecordId"])}) == 3
    settle(client.acknowledge_queue_records, queue, first[:1])
    settle(client.update_queue_records_visibility, queue, first[1:], VisibilityTimeoutSeconds=0)
    second = receive(client.receive_queue_records, queue, 2, VisibilityTimeoutSeconds=1)
    for before, after in zip(first[1:], second, strict=True):
        assert after["ReceiptHandle"] != before["ReceiptHandle"]
        assert after == before | {"ReceiveCount": 2, "ReceiptHandle": after["ReceiptHandle"]}

    dead = receive(client.receive_dead_letter_queue_records, queue, 2)
    settle(client.update_dead_letter_queue_records_visibility, queue, dead, VisibilityTimeoutSeconds=0)
    dead = receive(client.receive_dead_letter_queue_records, queue, 2)
    assert data_of(dead) == [b"b", b"c"]
    settle(client.acknowledge_dead_letter_queue_records, queue, dead[:1])
    settle(client.restore_dead_letter_queue_records, queue, dead[1:])
    assert [(r["Data"], r["ReceiveCount"]) for r in receive(client.receive_queue_records, queue, 1)] == [(b"c", 1)]
    assert client.receive_queue_records(QueueARN=queue, WaitTimeSeconds=1)["QueueRecords"] == []

    client.delete_queue(QueueARN=queue)
    until(lambda: client.list_queues(StreamFilter=[{"StreamARN": stream}])["QueueSummaries"] == [])
    for call in client.describe_queue, client.delete_queue, client.receive_queue_records:
        with refused("ResourceNotFoundException", "Queue jobs under account 000000000000 not found."):
            call(QueueARN=queue)
    assert client.called == {name for name in client.meta.service_model.operation_names if "Queue" in name}


def test_starting_positions(client):
    stream = on_demand(client)
    put(client, stream, b"1")
    horizon = create(client, stream, start=HORIZON)
    [first] = receive(client.receive_queue_records, horizon, 1)
    between = first["ApproximateArrivalTimestamp"].replace(microsecond=0) + datetime.timedelta(seconds=1)
    next_second()
    next_second()  # arrival times may trail the wall clock slightly
    put(client, stream, b"2")
    latest, timed = create(client, stream), create(client, stream, start={"Type": "AT_TIMESTAMP", "Timestamp": between})
    put(client, stream, b"3")
    of_latest, of_timed = receive(client.receive_queue_records, latest, 1), receive(client.receive_queue_records, timed, 2)
    assert (data_of(of_latest), data_of(of_timed)) == ([b"3"], [b"2", b"3"])
    assert of_latest[0]["RecordId"] == of_timed[1]["RecordId"]
    assert start_of(describe(client, timed))["Timestamp"] == between
    early = create(client, stream, start={"Type": "AT_TIMESTAMP", "Timestamp": 1000})
    assert start_of(describe(client, early))["Timestamp"] == start_of(describe(client, horizon))["Timestamp"]


def test_bad_handles_fail_alone(client):
    stream = on_demand(client)
    queue, other = create(client, stream), create(client, stream)
    put(client, stream, b"a")
    [foreign], [expired] = (receive(client.receive_queue_records, q, 1) for q in (other, queue))
    settle(client.update_queue_records_visibility, queue, [expired], VisibilityTimeoutSeconds=0)
    [good] = receive(client.receive_queue_records, queue, 1)
    bad = entries([foreign, expired, {"ReceiptHandle": good["ReceiptHandle"].swapcase()}, {"ReceiptHandle": '"<é'}])
    assert len(client.restore_dead_letter_queue_records(QueueARN=queue, Entries=entries([good]))["Failed"]) == 1
    response = client.acknowledge_queue_records(QueueARN=queue, Entries=bad + entries([good]))
    assert (response["Successful"], entries(response["Failed"])) == (entries([good]), bad)
    assert {f["ErrorCode"] for f in response["Failed"]} == {"InvalidArgumentException"}
    settle(client.acknowledge_queue_records, queue, [good])

    client.delete_queue(QueueARN=queue)
    until(lambda: len(client.list_queues(StreamFilter=[{"StreamARN": stream}])["QueueSummaries"]) == 1)
    create(client, stream, name=queue.split("/")[1], start=HORIZON)
    assert receive(client.receive_queue_records, queue, 1)[0]["ReceiveCount"] == 1
    assert client.acknowledge_queue_records(QueueARN=queue, Entries=entries([good]))["Successful"] == []


def test_invalid_definitions(client):
    stream = on_demand(client)
    queue = create(client, stream, name="taken")
    for code, arguments in [
        ("ResourceInUseException", {"name": "taken"}),
        ("ResourceNotFoundException", {"stream": stream + "x"}),
        ("InvalidArgumentException", {"stream": stream + "/consumer/c:1"}),
        ("InvalidArgumentException", {"stream": stream.replace("us-east-1", "eu-west-1")}),
        ("InvalidArgumentException", {"start": {"Type": "AT_TIMESTAMP", "Timestamp": 2**33}}),
        ("InvalidArgumentException", {"Tags": {"aws:x": ""}}),
        ("InvalidArgumentException", {"Tags": {str(i): "" for i in range(51)}}),
        ("ValidationException", {"start": {"Type": "AT_TIMESTAMP"}}),
        ("ValidationException", {"start": {"Type": "LATEST", "Timestamp": 0}}),
        ("ValidationException", {"attributes": {"DeadLetterConfiguration": {"TargetType": "BUILT_IN"}}}),
        ("ValidationException", {"attributes": {"DeadLetterConfiguration": {"TargetType": "NONE", "MaxReceiveCount": 1}}}),
    ]:
        with refused(code):
            create(client, **{"stream": stream} | arguments)
    with refused("ValidationException"):
        client.create_queue(QueueName="two", StreamConfigurationList=[{"StreamARN": stream}] * 2)
    assert [q["QueueARN"] for q in client.list_queues(StreamFilter=[{"StreamARN": stream}])["QueueSummaries"]] == [queue]


def test_a_queue_holds_its_stream(client):
    stream = on_demand(client)
    queue, provisioned = create(client, stream), {"StreamARN": stream, "StreamModeDetails": {"StreamMode": "PROVISIONED"}}
    summary = client.describe_stream_summary(StreamARN=stream)["StreamDescriptionSummary"]
    assert (summary["QueueCount"], summary["ConsumerCount"]) == (1, 0)
    with refused("ResourceInUseException"):
        client.delete_stream(StreamARN=stream, EnforceConsumerDeletion=True)
    with refused("ResourceInUseException"):
        client.update_stream_mode(**provisioned)
    client.delete_queue(QueueARN=queue)
    until(lambda: client.list_queues(StreamFilter=[{"StreamARN": stream}])["QueueSummaries"] == [])
    client.update_stream_mode(**provisioned)
    with pytest.raises(client.exceptions.InvalidArgumentException, match="UpdateStreamMode"):
        create(client, stream)


def test_listing_and_tags(client):
    stream = on_demand(client)
    queues = sorted(create(client, stream, Tags={"a": "1", "b": "2"}) for _ in range(3))
    create(client, on_demand(client))
    pages = list(client.get_paginator("list_queues").paginate(StreamFilter=[{"StreamARN": stream}], PaginationConfig={"PageSize": 2}))
    assert [[q["QueueARN"] for q in page["QueueSummaries"]] for page in pages] == [queues[:2], queues[2:]]
    [source] = pages[0]["QueueSummaries"][0]["Streams"]
    assert len(client.list_queues(StreamFilter=[source])["QueueSummaries"]) == 3
    assert client.list_queues(StreamFilter=[source | {"StreamCreationTimestamp": 0}])["QueueSummaries"] == []
    with refused("InvalidArgumentException"):
        client.list_queues(NextToken="forged")

    client.tag_resource(ResourceARN=queues[0], Tags={"b": "3", "c": ""})
    client.untag_resource(ResourceARN=queues[0], TagKeys=["a"])
    assert client.list_tags_for_resource(ResourceARN=queues[0])["Tags"] == [{"Key": "b", "Value": "3"}, {"Key": "c", "Value": ""}]
    with refused("ResourceNotFoundException"):
        client.tag_resource(ResourceARN=queues[0] + "x", Tags={"a": "1"})


def test_large_encrypted_records(client):
    stream = on_demand(client)
    client.update_max_record_size(StreamARN=stream, MaxRecordSizeInKiB=10240)
    active(client, stream.split("/")[1])
    client.start_stream_encryption(StreamARN=stream, EncryptionType="KMS", KeyId="alias/aws/kinesis")
    queue, data = create(client, stream), [b"a" * (9 << 20), b"b" * (3 << 20), b"c"]
    put(client, stream, *data)
    assert list(map(hash, data_of(receive(client.receive_queue_records, queue, 3)))) == list(map(hash, data))


def test_state_survives_a_kill(single, client):
    stream = on_demand(client)
    queue = create(client, stream)
    put(client, stream, b"acknowledged", b"in flight")
    records = receive(client.receive_queue_records, queue, 2)
    settle(client.acknowledge_queue_records, queue, records[:1])
    single.kill()
    single.start()
    client = single.client(retries={"total_max_attempts": 10})
    assert client.receive_queue_records(QueueARN=queue, WaitTimeSeconds=1)["QueueRecords"] == []
    settle(client.update_queue_records_visibility, queue, records[1:], VisibilityTimeoutSeconds=0)
    assert [(r["Data"], r["ReceiveCount"]) for r in receive(client.receive_queue_records, queue, 1)] == [(b"in flight", 2)]


def test_competing_receivers_on_three_nodes():
    with running("--quotas", "off", "--nodes", "3") as nodes:
        client = nodes.client(retries={"total_max_attempts": 12})
        stream = on_demand(client)
        queue = create(client, stream, attributes={"VisibilityTimeoutSeconds": 5} | dead_after(None))
        wanted, acknowledged = {b"%d" % i for i in range(60)}, set()

        def work():
            if records := client.receive_queue_records(QueueARN=queue, WaitTimeSeconds=1)["QueueRecords"]:
                done = client.acknowledge_queue_records(QueueARN=queue, Entries=entries(records))["Successful"]
                acknowledged.update([r["Data"] for r in records if {"ReceiptHandle": r["ReceiptHandle"]} in done])
            return acknowledged == wanted

        with concurrent.futures.ThreadPoolExecutor() as pool:
            workers = [pool.submit(until, work) for _ in range(4)]
            put(client, stream, *wanted)
        assert all(worker.result() for worker in workers)
        with already_applied("ResourceNotFoundException"):
            client.delete_queue(QueueARN=queue)
        until(lambda: client.list_queues()["QueueSummaries"] == [])


def test_example_in_the_manual(single, capsys, tmp_path):
    [example] = [text for language, text in blocks("docs/streams/queues.md") if language == "python"]
    (path := tmp_path / "example.py").write_text(example.replace("http://127.0.0.1:4567", single.endpoint))
    runpy.run_path(path)
    assert capsys.readouterr().out == "order 1\n"
