"""Queues with strict authentication, several accounts and several regions."""

import concurrent.futures
import json

import boto3
import pytest
from conftest import new_name, refused, until
from nodes import running
from queue_helpers import create, data_of, on_demand, put, receive, settle
from test_strict import key

GUEST = "111111111111"


@pytest.fixture(scope="module")
def strict():
    with running("--auth", "strict", "--quotas", "off") as node:
        yield node


def policy(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": statements})


def allow(action, resource, **more):
    return {"Effect": "Allow", "Action": f"kinesis:{action}", "Resource": resource, **more}


@pytest.fixture
def user(strict, tmp_path):
    """Returns a client of a new user, who has only the given statements if there are any."""

    def make(*statements, account="000000000000", region="us-east-1"):
        (path := tmp_path / "policy.json").write_text(policy(*statements))
        k = key(strict, "create", "--user", new_name("u"), "--for-account", account, "--output", "json", *(["--policy", path] if statements else []))
        return boto3.client("kinesis", endpoint_url=strict.endpoint, region_name=region, aws_access_key_id=k["id"], aws_secret_access_key=k["secret"])

    return make


def test_creating_needs_the_right_to_read_and_tag(user):
    stream = on_demand(user())
    with refused("AccessDeniedException"):
        create(user(allow("CreateQueue", "*")), stream)
    reader = user(allow("CreateQueue", "*"), allow("GetRecords", stream))
    with refused("AccessDeniedException"):
        create(reader, stream, Tags={"a": "b"})
    queue = create(reader, stream)
    with refused("AccessDeniedException"):
        reader.receive_queue_records(QueueARN=queue)


def test_denying_reads_of_a_stream_covers_its_queues(user):
    owner = user()
    stream = on_demand(owner)
    queue = create(owner, stream)
    put(owner, stream, b"a")
    with refused("AccessDeniedException"):
        user(allow("*", queue), allow("GetRecords", stream, Effect="Deny")).receive_queue_records(QueueARN=queue)
    worker = user(allow("*", queue), {"Effect": "Deny", "Action": "*", "NotResource": queue})
    assert len(receive(worker.receive_queue_records, queue, 1)) == 1
    owner.put_resource_policy(ResourceARN=stream, Policy=policy(allow("GetRecords", stream, Effect="Deny", Principal="*")))
    with refused("AccessDeniedException"):
        worker.receive_queue_records(QueueARN=queue)


def test_a_worker_needs_only_its_queue(user):
    owner = user()
    stream = on_demand(owner)
    queue, other = create(owner, stream), create(owner, stream)
    put(owner, stream, b"a")
    worker = user(allow("ReceiveQueueRecords", queue), allow("AcknowledgeQueueRecords", queue))
    settle(worker.acknowledge_queue_records, queue, receive(worker.receive_queue_records, queue, 1))
    for call, arn in (worker.receive_queue_records, other), (worker.receive_dead_letter_queue_records, queue), (worker.delete_queue, queue):
        with refused("AccessDeniedException"):
            call(QueueARN=arn)

    denied = user(allow("*", "*"), allow("*", queue, Effect="Deny"))
    for arn in queue, queue.replace(":aws:", ":aws-cn:"):
        with refused("AccessDeniedException"):
            denied.describe_queue(QueueARN=arn)
        with refused("AccessDeniedException"):
            denied.tag_resource(ResourceARN=arn, Tags={"a": "b"})


def test_sharing_with_another_account(user):
    owner, guest = user(), user(account=GUEST)
    stream = on_demand(owner)
    queue = create(owner, stream)
    put(owner, stream, b"shared")
    with refused("InvalidArgumentException"):
        create(guest, stream)
    with refused("AccessDeniedException"):
        guest.receive_queue_records(QueueARN=queue)
    shared = policy(allow("ReceiveQueueRecords", queue, Principal={"AWS": GUEST}))
    owner.put_resource_policy(ResourceARN=queue, Policy=shared)
    assert owner.get_resource_policy(ResourceARN=queue)["Policy"] == shared
    assert data_of(receive(guest.receive_queue_records, queue, 1)) == [b"shared"]

    # A long poll that began before the revocation gets nothing that is put after it.
    with concurrent.futures.ThreadPoolExecutor() as pool:
        poll = pool.submit(until, lambda: guest.receive_queue_records(QueueARN=queue, WaitTimeSeconds=20)["QueueRecords"])
        assert owner.receive_queue_records(QueueARN=queue, WaitTimeSeconds=1)["QueueRecords"] == []
        owner.delete_resource_policy(ResourceARN=queue)
        put(owner, stream, b"private")
        with refused("AccessDeniedException"):
            poll.result()
    assert [(r["Data"], r["ReceiveCount"]) for r in receive(owner.receive_queue_records, queue, 1)] == [(b"private", 1)]


def test_accounts_and_regions_are_separate(user):
    clients, queues = [user(region="eu-west-1"), user(account=GUEST)], []
    for client in clients:
        stream = on_demand(client)
        queues.append(create(client, stream, name="same"))
        put(client, stream, queues[-1].encode())
    for client, queue in zip(clients, queues, strict=True):
        assert [q["QueueARN"] for q in client.list_queues()["QueueSummaries"]] == [queue]
        assert data_of(receive(client.receive_queue_records, queue, 1)) == [queue.encode()]
    with refused("InvalidArgumentException"):
        user().describe_queue(QueueARN=queues[0])
