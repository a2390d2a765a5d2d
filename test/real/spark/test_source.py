"""The data source against real nodes, called as Spark calls it but without a JVM."""

import datetime
import hashlib
import json
import random
import time

import pyarrow as pa
import pytest
from aws_kinesis_agg.aggregator import AggRecord
from botocore.exceptions import ClientError
from lake import Account, runnel
from nodes import Node, cluster, running
from pyspark.sql.pandas.types import from_arrow_schema
from pyspark.sql.streaming.datasource import ReadAllAvailable
from pyspark_runnel import DefaultSource, packing, reading
from pyspark_runnel.reading import DataLossError
from pyspark_runnel.stream import Stream
from streams import KEYS, Feed, by_key, numbers

HOUR_MS = 3_600_000
COMPRESSED = b"Z*M\x18\x04\0\0\0rnl1"


def rows(reader, partitions):
    return [row for partition in partitions for batch in reader.read(partition) for row in batch.to_pylist()]


def read(feed, **options):
    source = DefaultSource(feed.options | options)
    reader = source.reader(source.schema())
    return rows(reader, reader.partitions())


def write(feed, overwrite=False, **columns):
    batch = pa.record_batch(columns)
    DefaultSource(feed.options).writer(from_arrow_schema(batch.schema), overwrite).write(iter([batch]))


class Query:
    def __init__(self, feed, offset=None, **options):
        source = DefaultSource(feed.options | {"startingPosition": "earliest", "pollSeconds": "0.001"} | options)
        self.reader = source.streamReader(source.schema())
        self.offset = offset or self.reader.initialOffset()

    def plan(self):
        return json.loads(json.dumps(self.reader.latestOffset(self.offset, self.reader.getDefaultReadLimit())))

    def batch(self, end=None):
        start, self.offset = self.offset, end or self.plan()
        return numbers(rows(self.reader, self.reader.partitions(start, self.offset)))


@pytest.mark.parametrize("seed", range(3))
def test_random_puts_reshards_and_restarts(feed, seed):
    rng, shards, got = random.Random(seed), 2, []
    query = Query(feed)
    for step in range(40):
        feed.put(rng.randint(1, 20))
        if step % 8 == 3:
            shards = rng.choice([n for n in (2, 3, 4) if n != shards])
            feed.reshard(shards)
        if rng.random() < 0.4:
            end = query.plan()
            query = Query(feed, query.offset, maxSecondsPerTrigger=rng.choice(["0.001", "0.05", "60"]))
            got += query.batch(end)
    while (end := query.plan()) != query.offset:
        got += query.batch(end)
    assert by_key(got) == by_key(range(feed.count))


def test_children_follow_in_a_later_batch(feed):
    before = feed.put(20)
    feed.reshard(4)  # these shards stay empty
    feed.reshard(2)
    after = feed.put(20)
    query = Query(feed)
    assert [sorted(query.batch()) for _ in range(3)] == [before, after, []]
    once = Query(feed)
    assert sorted(once.batch(once.reader.latestOffset(once.offset, ReadAllAvailable()))) == before + after


def test_times(account):
    feed = Feed(account, shards=1)
    for _ in range(6):
        feed.put(2)
    by_time = {}
    for row in read(feed):
        by_time.setdefault(row["approximateArrivalTimestamp"], []).append(int(row["data"]))
    times, groups = list(by_time), list(by_time.values())
    tokyo = times[2].astimezone(datetime.timezone(datetime.timedelta(hours=9)))
    assert numbers(read(feed, startingPosition=times[1].isoformat(), endingPosition=tokyo.isoformat())) == groups[1]
    assert numbers(read(feed, startingPosition="1960-01-01", endingPosition="2200-01-01T00:00:00Z")) == list(range(12))

    query = Query(feed, startingPosition=times[1].isoformat(), maxSecondsPerTrigger="0.001")
    query.reader.prepareForTriggerAvailableNow()
    feed.put(2)
    assert [query.batch() for _ in groups[1:]] == groups[1:]
    assert query.plan() == query.offset
    with pytest.raises(ValueError, match="in the future"):
        Query(feed, startingPosition="2200-01-01").plan()


def test_checkpoint_format(account):
    feed = Feed(account, shards=1)
    feed.put(3)
    now = Query(feed).plan()
    stored = {"version": 1, "incarnation": now["incarnation"], "time_ms": now["time_ms"], "retention_ms": 24 * HOUR_MS,
              "positions": {"shardId-000000000000": now["positions"]["shardId-000000000000"] - 1}}
    assert Query(feed, stored).batch() == [2]
    with pytest.raises(ValueError, match="offset version 2"):
        Query(feed, stored | {"version": 2}).batch()
    feed.kinesis.delete_stream(StreamName=feed.name)
    feed.wait("stream_not_exists")
    feed.create(1)
    with pytest.raises(ValueError, match="created again"):
        Query(feed, stored).batch()


def test_checkpoint_older_than_retention(feed):
    """Retention is at least a day, so the test ages the checkpoint instead of the records."""
    put = feed.put(20)
    old = Query(feed).plan()
    old["time_ms"] -= 25 * HOUR_MS
    idle = Query(feed, old)
    assert idle.batch() == []  # the shards still have records from before the checkpoint
    assert idle.offset["time_ms"] > old["time_ms"]

    old["positions"] = dict.fromkeys(old["positions"], 0)
    with pytest.raises(DataLossError, match="failOnDataLoss"):
        Query(feed, old).batch()
    assert sorted(Query(feed, old, failOnDataLoss="false").batch()) == put


def test_records_expire_after_the_batch_is_planned(feed):
    """As above, the checkpoint is aged, and its positions are before all records of the shards."""
    feed.put(20)
    end = Query(feed).plan()
    start = end | {"positions": dict.fromkeys(end["positions"], 0), "time_ms": end["time_ms"] - 24 * HOUR_MS + 5000}
    reader = Query(feed).reader
    partitions = reader.partitions(start, end)
    time.sleep(5)
    with pytest.raises(DataLossError, match="failOnDataLoss"):
        rows(reader, partitions)


def test_a_cap_removes_a_planned_batch() -> None:
    with running("--config", "/dev/null", "--auth", "strict", "--quotas", "off") as node:
        account = Account(node)
        behind, current, busy = Feed(account, shards=1), Feed(account, shards=4), Feed(account, shards=1)
        lagging, reading_all = Query(behind), Query(current)
        assert behind.put(5) == lagging.batch()
        assert current.put(20) == sorted(reading_all.batch())
        behind.put(5)
        planned = lagging.plan()
        behind.put(1)

        runnel("cap", "account", account.id, "--size", "1MiB", "--when-full", "expire", "--endpoint", node.grpc)
        deadline = time.monotonic() + 60
        while read(behind) or read(current):
            assert time.monotonic() < deadline, "the cap removed nothing"
            busy.kinesis.put_record(StreamName=busy.name, PartitionKey="k", Data=random.randbytes(500_000))
            time.sleep(0.2)
        runnel("cap", "account", account.id, "--size", "none", "--endpoint", node.grpc)

        later = behind.put(5)
        with pytest.raises(DataLossError, match="failOnDataLoss"):
            Query(behind, lagging.offset).batch(planned)
        lenient = Query(behind, lagging.offset, failOnDataLoss="false")
        assert [lenient.batch(planned), lenient.batch()] == [[], later]

        # These shards have lost only records that were read, and their positions have gaps.
        put, got = current.put(7) + current.put(7), []
        stepping = Query(current, reading_all.offset, maxSecondsPerTrigger="0.001")
        while (end := stepping.plan()) != stepping.offset:
            got += stepping.batch(end)
        assert sorted(got) == sorted(reading_all.batch()) == put


def test_records_expire_between_the_pages_of_a_task(account, monkeypatch):
    monkeypatch.setattr(reading, "_PAGE_RECORDS", 5)
    feed = Feed(account, shards=1)
    put = feed.put(20)
    assert Query(feed).batch() == put

    query, locate = Query(feed), Stream.locate
    end = query.plan()
    monkeypatch.setattr(Stream, "locate", lambda stream, shard, bound: locate(stream, shard, "latest"))  # nothing is left
    with pytest.raises(DataLossError):
        query.batch(end)


def test_restore(tmp_path):
    flags = ("--config", "/dev/null", "--auth", "strict")
    with running(*flags) as node:
        feed = Feed(Account(node), shards=1)
        query = Query(feed)
        assert feed.put(5) == query.batch()
        runnel("backup", tmp_path / "backup", "--endpoint", node.grpc)
        feed.put(5)
        planned = query.plan()
    runnel("restore", tmp_path / "backup", "--data-dir", tmp_path / "data")
    node = Node(tmp_path, *flags)
    try:
        feed.connect(Account(node))
        with pytest.raises(DataLossError):
            Query(feed, query.offset).batch(planned)
        ahead = Query(feed, planned, maxSecondsPerTrigger="1")
        assert ahead.batch() == []
        assert feed.put(5) == ahead.batch() == Query(feed, query.offset).batch()
    finally:
        node.stop()


def test_lost_node():
    with cluster() as members:
        feed = Feed(Account(members[0]), shards=4)
        feed.options["endpoint"] = ",".join(member.endpoint for member in members)
        put = feed.put(100)
        members[0].kill()
        for _ in range(5):  # each task begins at a random node
            assert by_key(Query(feed).batch()) == by_key(put)
        write(feed, data=["100"])
        assert set(numbers(read(feed))) == set(range(101))


def test_throttled_writes_keep_order_without_duplicates(monkeypatch):
    partial, put = [], Stream.put

    def observed(stream, records):
        results = put(stream, records)
        partial.append(0 < sum("ErrorCode" in result for result in results) < len(results))
        return results

    monkeypatch.setattr(Stream, "put", observed)
    with running("--config", "/dev/null") as node:
        feed, count = Feed(Account(node), shards=1), 0
        while not any(partial):
            assert count < 5000, "the shard's quota never applied"
            chunk, count = range(count, count + 200), count + 200
            write(feed, data=[f"{n:<20000}" for n in chunk], partitionKey=[str(n % KEYS) for n in chunk])
        assert numbers(read(feed)) == list(range(count))


def test_rights_of_the_manual(account, feed, tmp_path):
    policy = tmp_path / "policy"
    policy.write_text(account.recipe("spark.md", "json").replace("000000000000", account.id).replace("readings", feed.name))
    put = feed.put(10)
    feed.connect(Account(account.node, policy))
    assert sorted(Query(feed, stream=f"arn:aws:kinesis:{account.region}:{account.id}:stream/{feed.name}").batch()) == put
    with pytest.raises(ClientError, match="AccessDenied"):
        write(feed, data=["1"])


def aggregate(*records):
    container = AggRecord()
    for key, data in records:
        container.add_user_record(key, data)
    return container.get_contents()[2]


def test_packed_records(feed):
    text = b"text " * 1000
    too_large = COMPRESSED + pa.compress(bytes(11 << 20), "zstd", asbytes=True)
    container = aggregate(("é", b"plain"), ("b", COMPRESSED + pa.compress(text, "zstd", asbytes=True)), ("é", too_large))
    stored = [container, container[:-1], COMPRESSED + b"corrupt"]
    write(feed, data=stored, partitionKey=["x", "y", "z"], explicitHashKey=["0"] * 3)
    assert [(row["partitionKey"], row["subSequenceNumber"], row["data"]) for row in read(feed)] == [
        ("é", 0, b"plain"), ("b", 1, text), ("é", 2, too_large), ("y", 0, stored[1]), ("z", 0, stored[2])]
    assert [row["data"] for row in read(feed, unpack="false")] == stored


def test_mutated_containers_yield_rows():
    rng, container = random.Random(1), aggregate(("a", b"one"), ("b", COMPRESSED + pa.compress(b"two" * 9, "zstd", asbytes=True)))
    for _ in range(5000):
        message = bytearray(container[4:-16])
        at = rng.randrange(len(message))
        message[at:at + rng.randint(0, 2)] = rng.randbytes(rng.randint(0, 2))
        assert list(packing.unpack("k", container[:4] + message + hashlib.md5(message).digest()))


@pytest.mark.parametrize(("options", "error"), [
    ({"stream": ""}, "stream is required"),
    ({"endpoint": ""}, "AWS_ENDPOINT_URL is required"),
    ({"endpoint": "127.0.0.1:4567"}, "must be a URL"),
    ({"accessKeyId": "a"}, "set together"),
    ({"startingOffsets": "earliest"}, "unknown option 'startingoffsets'.*startingPosition"),
    ({"startingPosition": "yesterday"}, "must be earliest, latest or a time"),
    ({"startingPosition": "2026-02-01", "endingPosition": "2026-01-01"}, "must be before"),
    ({"retrySeconds": "nan"}, "number of seconds"),
    ({"unpack": "yes"}, "true or false"),
])
def test_bad_options(account, monkeypatch, options, error):
    monkeypatch.delenv("AWS_ENDPOINT_URL")
    source = DefaultSource({"stream": "s", "endpoint": account.node.endpoint} | options)
    with pytest.raises(ValueError, match=error):
        source.reader(source.schema())


def test_bad_writes_store_nothing(feed):
    for arguments, error in [
        ({"value": ["a"]}, "needs the column data"),
        ({"data": [1]}, "must be binary or string"),
        ({"data": ["a"], "key": ["a"]}, "cannot write the column key"),
        ({"data": ["a", None]}, "is NULL"),
        ({"data": ["a"], "overwrite": True}, "cannot be overwritten"),
        ({"data": ["a"], "partitionKey": ["k" * 257]}, "partitionKey"),
        ({"data": [bytes(2 << 20)]}, "1048576"),
    ]:
        with pytest.raises((ValueError, ClientError), match=error):
            write(feed, **arguments)
    assert read(feed) == []
