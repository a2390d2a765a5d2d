"""Makes the calls that driver.py asks for, with boto3."""

import concurrent.futures
import sys
import threading

import boto3
from botocore.exceptions import BotoCoreError, ClientError

endpoint, stream = sys.argv[1:]
kinesis = boto3.client("kinesis", endpoint_url=endpoint)
firehose = boto3.client("firehose", endpoint_url=endpoint)
printing = threading.Lock()


def record(name):
    return {"Data": f"{name}\n".encode()}


def keyed(name):
    return {**record(name), "PartitionKey": name}


def result(r):
    if "ErrorCode" in r:
        return f"!{r['ErrorCode']}"
    return r.get("RecordId") or f"{r['ShardId']}/{r['SequenceNumber']}"


OPERATIONS = {
    "Kinesis.PutRecord": lambda names: [kinesis.put_record(StreamName=stream, **keyed(names[0]))],
    "Kinesis.PutRecords": lambda names: kinesis.put_records(StreamName=stream, Records=[keyed(n) for n in names])["Records"],
    "Firehose.PutRecord": lambda names: [firehose.put_record(DeliveryStreamName=stream, Record=record(names[0]))],
    "Firehose.PutRecordBatch": lambda names: firehose.put_record_batch(
        DeliveryStreamName=stream, Records=[record(n) for n in names])["RequestResponses"],
}


def answer(call, operation, *names):
    try:
        results = [result(r) for r in OPERATIONS[operation](names)]
    except (BotoCoreError, ClientError) as e:
        results = ["error", repr(e)]
    with printing:
        print(call, *results, flush=True)


with concurrent.futures.ThreadPoolExecutor(16) as pool:
    for line in sys.stdin:
        pool.submit(answer, *line.split())
