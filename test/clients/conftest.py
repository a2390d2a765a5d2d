"""Nodes for the tests, clients for them, and what most tests need."""

import contextlib
import itertools
import threading
import time
import warnings

import pytest
from botocore.exceptions import ClientError

import pacing
from nodes import EXTERNAL, shared

pacing.install()

ACCOUNT = "000000000000"
MAX_HASH = 2**128 - 1
MOMENT = 0 if EXTERNAL else 0.3  # seconds


def pytest_addoption(parser):
    parser.addoption("--nodes", default="1", help="how many nodes the tests that share a node are given")


def pytest_configure(config):
    config.addinivalue_line("markers", "own_nodes: starts nodes, or needs their flags, files or logs; skipped on an external cluster")


def pytest_runtest_setup(item):
    if EXTERNAL and item.get_closest_marker("own_nodes"):
        pytest.skip("needs nodes of its own")


@pytest.fixture(scope="session")
def node(request):
    """A node without quotas, or several, on which each state of a stream lasts a moment."""
    with shared("--quotas", "off", "--lifecycle-delay", f"{MOMENT}s", "--nodes", request.config.getoption("--nodes")) as n:
        yield n


@pytest.fixture(scope="session")
def kinesis(node):
    return node.client()


_serial = itertools.count(int(time.time()) * 1000 if EXTERNAL else 0)  # an external cluster may hold those of an earlier run


def new_name(prefix="s"):
    return f"{prefix}-{next(_serial)}"


@pytest.fixture
def stream(kinesis):
    """Makes ACTIVE streams that are deleted after the test."""
    made = []

    def make(shards=1):
        name = new_name()
        kinesis.create_stream(StreamName=name, ShardCount=shards)
        made.append(name)
        active(kinesis, name)
        return name

    yield make
    for name in made:
        with contextlib.suppress(kinesis.exceptions.ResourceNotFoundException, kinesis.exceptions.ResourceInUseException):
            kinesis.delete_stream(StreamName=name)


def until(what, *, timeout=120):
    """Polls what() until it is true, and returns that."""
    deadline = time.monotonic() + timeout
    while not (result := what()):
        assert time.monotonic() < deadline, "it did not happen in time"
        threading.Event().wait(0.02)
    return result


@contextlib.contextmanager
def unless_over(begun, seconds=MOMENT):
    """For checks of a state that passes by itself: one that fails counts only if the state had to last still.

    begun is time.monotonic() before the call that brought the state about."""
    try:
        yield
    except (AssertionError, ClientError, pytest.fail.Exception) as failure:
        if time.monotonic() - begun < seconds - 0.01:  # nodes count whole milliseconds
            raise
        warnings.warn(f"too late for a state that lasts {seconds} s: {failure}")


def next_second():
    """Waits until the clock shows another second: boto3 sends times without fractions."""
    begun = int(time.time())
    until(lambda: int(time.time()) > begun)


def active(client, name):
    def is_active():
        summary = client.describe_stream_summary(StreamName=name)["StreamDescriptionSummary"]
        return summary if summary["StreamStatus"] == "ACTIVE" else None

    return until(is_active)


def shards_of(client, name, **more):
    return client.list_shards(StreamName=name, **more)["Shards"]


def is_open(shard):
    return "EndingSequenceNumber" not in shard["SequenceNumberRange"]


def ranges(shards):
    return sorted((int(s["HashKeyRange"]["StartingHashKey"]), int(s["HashKeyRange"]["EndingHashKey"])) for s in shards)


def tiles(shards):
    """Whether shards cover the whole hash space without gap or overlap."""
    at = 0
    for start, end in ranges(shards):
        if start != at:
            return False
        at = end + 1
    return at == MAX_HASH + 1


def iterator(client, name, shard="shardId-000000000000", kind="TRIM_HORIZON", **more):
    return client.get_shard_iterator(StreamName=name, ShardId=shard, ShardIteratorType=kind, **more)["ShardIterator"]


def read(client, name, shard="shardId-000000000000", kind="TRIM_HORIZON", **more):
    """Reads until the reader has caught up, or the shard ends."""
    records, token = [], iterator(client, name, shard, kind, **more)
    while token:
        answer = client.get_records(ShardIterator=token)
        records += answer["Records"]
        token = answer.get("NextShardIterator")
        if answer["MillisBehindLatest"] == 0:
            break
    return records


@contextlib.contextmanager
def refused(code, message=None):
    """Expects an error with this code and, if given, exactly this message."""
    with pytest.raises(ClientError) as caught:
        yield caught
    error = caught.value.response["Error"]
    assert error["Code"] == code, error
    if message is not None:
        assert error["Message"] == message


@contextlib.contextmanager
def already_applied(*codes):
    """Ignores these errors only if the SDK has retried: an earlier attempt may have taken effect without a response."""
    try:
        yield
    except ClientError as e:
        if e.response["Error"]["Code"] not in codes or not e.response["ResponseMetadata"].get("RetryAttempts"):
            raise
