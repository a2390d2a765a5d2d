"""Reads every shard of a stream with boto3, and prints the events that test/clients/kcl/workers.py describes.

Usage: read.py ENDPOINT STREAM poll|subscribe

It never retries, and exits at the first error.
"""

import concurrent.futures
import os
import sys
import time
import traceback

import boto3
import botocore.config

endpoint, stream, mode = sys.argv[1:]
kinesis = boto3.client("kinesis", endpoint_url=endpoint, config=botocore.config.Config(retries={"total_max_attempts": 1}))


def poll(shard):
    iterator = kinesis.get_shard_iterator(StreamName=stream, ShardId=shard, ShardIteratorType="TRIM_HORIZON")["ShardIterator"]
    while True:
        response = kinesis.get_records(ShardIterator=iterator)
        yield response
        iterator = response["NextShardIterator"]
        time.sleep(0.2)


def subscribe(shard):
    position = {"Type": "TRIM_HORIZON"}
    while True:  # A subscription lasts five minutes.
        for message in kinesis.subscribe_to_shard(ConsumerARN=consumer, ShardId=shard, StartingPosition=position)["EventStream"]:
            event = message["SubscribeToShardEvent"]
            yield event
            position = {"Type": "AFTER_SEQUENCE_NUMBER", "SequenceNumber": event["ContinuationSequenceNumber"]}


def register():
    stream_arn = kinesis.describe_stream_summary(StreamName=stream)["StreamDescriptionSummary"]["StreamARN"]
    arn = kinesis.register_stream_consumer(StreamARN=stream_arn, ConsumerName="boto3")["Consumer"]["ConsumerARN"]
    while kinesis.describe_stream_consumer(ConsumerARN=arn)["ConsumerDescription"]["ConsumerStatus"] != "ACTIVE":
        time.sleep(0.1)
    return arn


def emit(line):
    os.write(sys.stdout.fileno(), f"{line}\n".encode())  # in one write, so that the threads' lines do not mix


def read(shard):
    emit(f"start {shard} {shard} TRIM_HORIZON")
    last = -1
    for batch in {"poll": poll, "subscribe": subscribe}[mode](shard):
        assert not batch.get("ChildShards"), f"{shard} has ended"
        for record in batch["Records"]:
            previous, last = last, int(record["SequenceNumber"])
            assert previous < last, f"{shard}: {last} follows {previous}"
            emit(f"record {shard} {record['Data'].decode().strip()}")


consumer = register() if mode == "subscribe" else None
shards = [shard["ShardId"] for shard in kinesis.list_shards(StreamName=stream)["Shards"]]
pool = concurrent.futures.ThreadPoolExecutor(len(shards))
failed = next(concurrent.futures.as_completed([pool.submit(read, shard) for shard in shards]))
traceback.print_exception(failed.exception())
os._exit(1)  # without waiting for the other threads
