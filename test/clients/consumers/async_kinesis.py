"""async-kinesis, a consumer library that is no kin of Amazon's, reads through a split and a merge.
It keeps its checkpoints in a table, from which a second consumer resumes.

Its producer packs records as the Kinesis Producer Library does. Run by ../run.sh, beside nodes at RUNNEL_ENDPOINTS."""

import asyncio
import itertools
import os

from aiobotocore.session import get_session
from kinesis import Consumer, Producer
from kinesis.dynamodb import DynamoDBCheckPointer
from kinesis.processors import KPLStringProcessor

STREAM = "async-kinesis"
ENDPOINTS = itertools.cycle(os.environ["RUNNEL_ENDPOINTS"].split(","))
MIDDLE = str(2**127)


def at_next():
    return {"stream_name": STREAM, "endpoint_url": next(ENDPOINTS), "region_name": "us-east-1", "processor": KPLStringProcessor()}


def new_consumer(name):
    checkpointer = DynamoDBCheckPointer(STREAM, id=name, endpoint_url=next(ENDPOINTS), region_name="us-east-1")
    consumer = Consumer(**at_next(), checkpointer=checkpointer, idle_timeout=0.5, sleep_time_no_records=0.1)
    consumer._shard_refresh_interval = 1  # it looks for new shards once a minute
    return consumer


async def put(numbers):
    async with Producer(**at_next(), buffer_time=0.05) as producer:
        for n in numbers:
            await producer.put(f"record {n}")


async def read_until(consumer, seen, count):
    async with asyncio.timeout(60):
        while len(seen) < count:
            async for record in consumer:  # ends whenever nothing came for a while
                seen.append(record)


async def reshard(operation, **arguments):
    async with get_session().create_client("kinesis", endpoint_url=next(ENDPOINTS), region_name="us-east-1") as client:
        await getattr(client, operation)(StreamName=STREAM, **arguments)
        while (await client.describe_stream_summary(StreamName=STREAM))["StreamDescriptionSummary"]["StreamStatus"] != "ACTIVE":
            await asyncio.sleep(0.05)


async def main():
    seen = []
    async with Producer(**at_next(), create_stream=True, create_stream_shards=1):
        pass
    await put(range(50))
    async with new_consumer("first") as consumer:
        await read_until(consumer, seen, 50)
    await put(range(50, 100))
    async with new_consumer("second") as consumer:
        await read_until(consumer, seen, 100)
        await reshard("split_shard", ShardToSplit="shardId-000000000000", NewStartingHashKey=MIDDLE)
        await put(range(100, 200))
        await read_until(consumer, seen, 200)
        await reshard("merge_shards", ShardToMerge="shardId-000000000001", AdjacentShardToMerge="shardId-000000000002")
        await put(range(200, 300))
        await read_until(consumer, seen, 300)
    assert sorted(seen) == sorted(f"record {n}" for n in range(300)), seen
    print("async-kinesis: 300 records read over a restart, a split and a merge, each once")


if __name__ == "__main__":
    asyncio.run(main())
