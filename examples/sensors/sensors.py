"""Create a delivery stream for Redshift, and put the readings of six temperature sensors into it."""

import argparse
import itertools
import json
import math
import os
import random
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import boto3  # type: ignore[import-untyped]

SENSORS = range(1, 7)
ROLE = "arn:aws:iam::000000000000:role/any"  # the API requires a role, which Runnel does not use


def create(firehose: Any, stream: str, buffer_seconds: int) -> None:
    firehose.create_delivery_stream(
        DeliveryStreamName=stream,
        DeliveryStreamType="DirectPut",
        RedshiftDestinationConfiguration={
            "RoleARN": ROLE,
            "ClusterJDBCURL": "jdbc:redshift://{PGHOST}:{PGPORT}/{PGDATABASE}".format_map(os.environ),
            "Username": os.environ["PGUSER"],
            "Password": os.environ["PGPASSWORD"],
            "CopyCommand": {
                "DataTableName": "sensor.message",
                "DataTableColumns": "guid,ts,temp",
                "CopyOptions": "JSON 'auto' GZIP",
            },
            "S3Configuration": {
                "RoleARN": ROLE,
                "BucketARN": "arn:aws:s3:::sensors",
                "Prefix": "message/",
                "CompressionFormat": "GZIP",
                "BufferingHints": {"SizeInMBs": 1, "IntervalInSeconds": buffer_seconds},
            },
        },
    )
    for _ in range(1200):
        description = firehose.describe_delivery_stream(DeliveryStreamName=stream)["DeliveryStreamDescription"]
        if description["DeliveryStreamStatus"] == "ACTIVE":
            return
        time.sleep(0.1)
    sys.exit(f"The delivery stream {stream} did not become active.")


def put_readings(firehose: Any, stream: str, sensor: int, count: int | None, period: float) -> None:
    for _ in itertools.islice(itertools.count(), count):
        time.sleep(period * random.uniform(0.5, 1.5))
        now = time.time()
        celsius = 5 * sensor + 2 * math.sin(now / 20 + sensor) + random.gauss(0, 0.2)
        reading = {"guid": f"sensor-{sensor}", "ts": round(now, 3), "temp": round(celsius, 2)}
        firehose.put_record(DeliveryStreamName=stream, Record={"Data": json.dumps(reading)})


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("command", choices=["create", "put", "upload-locations"])
    parser.add_argument("--stream", default="sensors", help="name of the delivery stream")
    parser.add_argument("--buffer", type=int, default=1, help="create: buffer interval in seconds")
    parser.add_argument("--count", type=int, help="put: readings per sensor; unlimited by default")
    parser.add_argument("--period", type=float, default=1, help="put: mean seconds between a sensor's readings")
    args = parser.parse_args()

    firehose = boto3.client("firehose", endpoint_url=os.environ["AWS_ENDPOINT_URL"])
    s3 = boto3.client("s3", endpoint_url=os.environ["AWS_ENDPOINT_URL"])
    if args.command == "create":
        s3.create_bucket(Bucket="sensors")
        create(firehose, args.stream, args.buffer)
    elif args.command == "put":
        with ThreadPoolExecutor(len(SENSORS)) as threads:
            list(threads.map(lambda n: put_readings(firehose, args.stream, n, args.count, args.period), SENSORS))
    else:
        s3.put_object(Bucket="sensors", Key="locations/all.csv", Body=sys.stdin.buffer.read())


if __name__ == "__main__":
    main()
