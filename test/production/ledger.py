"""Writes records and objects through the balancer without a pause, and checks that all acknowledged ones exist."""

import contextlib
import itertools
import random
import threading
import uuid
from concurrent.futures import ThreadPoolExecutor

from botocore.exceptions import BotoCoreError, ClientError
from hosts import eventually

import cluster

ROLE = "arn:aws:iam::000000000000:role/any"
CONTESTED = [f"contested/{n}" for n in range(6)]  # several, so that each host of the store is responsible for some


def content(number: int) -> bytes:
    """Every 200th object spans two of SeaweedFS's chunks."""
    return random.Random(number).randbytes(9 << 20 if number % 200 == 0 else 10_000)


def read_stream(kinesis, name: str) -> list[bytes]:
    records = []
    for shard in kinesis.list_shards(StreamName=name)["Shards"]:
        iterator = kinesis.get_shard_iterator(StreamName=name, ShardId=shard["ShardId"], ShardIteratorType="TRIM_HORIZON")["ShardIterator"]
        while iterator:
            page = kinesis.get_records(ShardIterator=iterator)
            records += [record["Data"] for record in page["Records"]]
            iterator = page["MillisBehindLatest"] > 0 and page.get("NextShardIterator")
    return records


def create_stream(kinesis, name: str, shards: int) -> str:
    kinesis.create_stream(StreamName=name, ShardCount=shards)
    kinesis.get_waiter("stream_exists").wait(StreamName=name, WaiterConfig={"Delay": 1})
    return kinesis.describe_stream_summary(StreamName=name)["StreamDescriptionSummary"]["StreamARN"]


class Ledger:
    """A stream, a bucket, and a delivery stream from the one to the other. All have the same name."""

    def __init__(self, env: dict[str, str]):
        self.name = f"ledger-{uuid.uuid4().hex[:8]}"
        self.records: list[bytes] = []
        self.objects: list[int] = []
        self.replaced: list[str] = []  # the ETags that conditional writes have replaced
        self.numbers = itertools.count()
        self.connect(env)
        self.s3.create_bucket(Bucket=self.name)
        for key in CONTESTED:
            self.s3.put_object(Bucket=self.name, Key=key, Body=key)
        cluster.client(env, "firehose").create_delivery_stream(
            DeliveryStreamName=self.name, DeliveryStreamType="KinesisStreamAsSource",
            KinesisStreamSourceConfiguration={"KinesisStreamARN": create_stream(self.kinesis, self.name, 6), "RoleARN": ROLE},
            ExtendedS3DestinationConfiguration={
                "BucketARN": f"arn:aws:s3:::{self.name}", "Prefix": "delivered/", "RoleARN": ROLE,
                "BufferingHints": {"SizeInMBs": 1, "IntervalInSeconds": 5}})

    def connect(self, env: dict[str, str]) -> None:
        self.env = env
        # A write is tried once, so that an unknown outcome never counts as acknowledged and never stores a record twice.
        self.kinesis, self.s3 = (
            cluster.client(env, service, retries={"total_max_attempts": 1}, read_timeout=20, max_pool_connections=16)
            for service in ("kinesis", "s3"))

    def put_record(self, number: int) -> None:
        data = b"%d\n" % number
        self.kinesis.put_record(StreamName=self.name, PartitionKey=str(number), Data=data)
        self.records.append(data)

    def put_object(self, number: int) -> None:
        self.s3.put_object(Bucket=self.name, Key=f"put/{number}", Body=content(number))
        self.objects.append(number)

    def replace_object(self, number: int) -> None:
        """Lets several writers replace the same version of an object at once."""
        at = {"Bucket": self.name, "Key": random.Random(number).choice(CONTESTED)}
        etag = self.s3.head_object(**at)["ETag"]

        def replace() -> None:
            self.s3.put_object(**at, Body=uuid.uuid4().bytes, IfMatch=etag)
            self.replaced.append(etag)

        with ThreadPoolExecutor(3) as threads:
            attempts = [threads.submit(replace) for _ in range(3)]
        for attempt in attempts:
            attempt.result()

    @contextlib.contextmanager
    def writing(self):
        stop = threading.Event()

        def repeat(write, pause):
            while not stop.wait(pause):
                with contextlib.suppress(BotoCoreError, ClientError):
                    write(next(self.numbers))

        with ThreadPoolExecutor(9) as threads:
            writers = [threads.submit(repeat, *work) for work in [(self.put_record, 0.1), (self.put_object, 0.5), (self.replace_object, 0.5)] * 3]
            try:
                yield
            finally:
                stop.set()
        for writer in writers:
            writer.result()

    def await_progress(self) -> None:
        records, objects = len(self.records), len(self.objects)
        eventually(lambda: len(self.records) > records + 100 and len(self.objects) > objects + 50, timeout=240)

    def check(self) -> None:
        """Checks the writes that were acknowledged before the call, and waits for their delivery."""
        records, objects, replaced = set(self.records), list(self.objects), list(self.replaced)
        assert replaced and len(replaced) == len(set(replaced)), "two conditional writes have replaced the same object"
        kinesis, s3 = (cluster.client(self.env, service, retries={"total_max_attempts": 8}, read_timeout=20) for service in ("kinesis", "s3"))

        def keys(prefix):
            pages = s3.get_paginator("list_objects_v2").paginate(Bucket=self.name, Prefix=prefix)
            return {entry["Key"] for page in pages for entry in page.get("Contents", [])}

        def read(key):
            return s3.get_object(Bucket=self.name, Key=key)["Body"].read()

        stored = read_stream(kinesis, self.name)
        assert not records - set(stored), "records are lost"
        assert len(stored) == len(set(stored)), "records are stored twice"

        listed = {int(key.removeprefix("put/")) for key in keys("put/")}
        assert not set(objects) - listed, "objects are lost"
        with ThreadPoolExecutor(4) as threads:  # an unacknowledged object may be missing, but not damaged
            assert not [n for n, intact in threads.map(lambda n: (n, read(f"put/{n}") == content(n)), listed) if not intact]

        delivered: dict[str, list[bytes]] = {}

        def undelivered():
            delivered.update({key: read(key).splitlines(keepends=True) for key in keys("delivered/") - delivered.keys()})
            return records.difference(*delivered.values())

        eventually(lambda: not undelivered(), timeout=240)
        lines = [line for lines in delivered.values() for line in lines]
        assert len(lines) == len(set(lines)), "records are delivered twice"
        print(f"{len(records)} records and {len(objects)} objects are intact, and each of {len(replaced)} conditional writes won alone")
