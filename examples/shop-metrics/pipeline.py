"""Send a shop's metrics through a stream, a SQL application and a delivery stream into a bucket.

This is plain boto3: only the endpoint is specific to Runnel.
"""

import argparse
import json
import os
import random
import sys
import time
from collections.abc import Callable, Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import boto3  # type: ignore[import-untyped]

REGION = "eu-central-1"
STREAM = "metrics_stream"
NAME = "shop-metrics"  # of the application, the delivery stream and the bucket
ROLE = "arn:aws:iam::000000000000:role/any"  # the APIs require a role, which Runnel does not use
COUNTS = "requests_newUsers_newOrders_churnUsers"
PERIOD_SECONDS = 3  # between reports

Json = dict[str, Any]


def wait_until(what: str, done: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 120
    while not done():
        if time.monotonic() > deadline:
            sys.exit(f"Timed out waiting until {what}.")
        time.sleep(0.2)


class Pipeline:
    def __init__(self, endpoint: str) -> None:
        key, secret = os.getenv("AWS_ACCESS_KEY_ID", "any"), os.getenv("AWS_SECRET_ACCESS_KEY", "any")
        session = boto3.Session(key, secret, os.getenv("AWS_SESSION_TOKEN"), region_name=REGION)
        self.kinesis = session.client("kinesis", endpoint_url=endpoint)
        self.analytics = session.client("kinesisanalytics", endpoint_url=endpoint)
        self.firehose = session.client("firehose", endpoint_url=endpoint)
        self.s3 = session.client("s3", endpoint_url=endpoint)

    def create_stream(self) -> str:
        try:
            self.kinesis.create_stream(StreamName=STREAM, ShardCount=1)
        except self.kinesis.exceptions.ResourceInUseException:
            sys.exit(f"{STREAM} already exists in {REGION}. Run this example on a node with a new data directory.")
        self.kinesis.get_waiter("stream_exists").wait(StreamName=STREAM, WaiterConfig={"Delay": 1, "MaxAttempts": 120})
        return str(self.kinesis.describe_stream(StreamName=STREAM)["StreamDescription"]["StreamARN"])

    def report(self, age_seconds: int = 0) -> Json:
        """Put one report, and return the row that the application should make of it."""
        now = datetime.now(UTC) - timedelta(seconds=age_seconds)
        counts = {
            "requests": random.randint(100, 200),
            "new_users": random.randint(0, 20),
            "new_orders": random.randint(0, 10),
            "churned_users": random.randint(0, 5),
        }
        record = {"timestamp": now.isoformat(), COUNTS: ",".join(map(str, counts.values()))}
        self.kinesis.put_record(StreamName=STREAM, Data=json.dumps(record), PartitionKey="partitionkey")
        return {"time": f"{now:%Y-%m-%d %H:%M:%S}", **counts}

    def discover_schema(self, stream_arn: str) -> Json:
        schema: Json = self.analytics.discover_input_schema(
            ResourceARN=stream_arn,
            RoleARN=ROLE,
            InputStartingPositionConfiguration={"InputStartingPosition": "TRIM_HORIZON"},
        )["InputSchema"]
        columns = {column["Name"]: column for column in schema["RecordColumns"]}
        for name, column in columns.items():
            print(f"discovered {name} {column['SqlType']}")
        # TIMESTAMP is a reserved word, so discovery adds a prefix to the name.
        columns["COL_timestamp"]["SqlType"] = "TIMESTAMP"
        return schema

    def create_delivery_stream(self) -> str:
        self.s3.create_bucket(Bucket=NAME, CreateBucketConfiguration={"LocationConstraint": REGION})
        arn: str = self.firehose.create_delivery_stream(
            DeliveryStreamName=NAME,
            ExtendedS3DestinationConfiguration={
                "BucketARN": f"arn:aws:s3:::{NAME}",
                "RoleARN": ROLE,
                "BufferingHints": {"SizeInMBs": 1, "IntervalInSeconds": 1},  # 60 s is usual in production
            },
        )["DeliveryStreamARN"]
        wait_until("the delivery stream is active", lambda: self.delivery_stream()["DeliveryStreamStatus"] == "ACTIVE")
        return arn

    def delivery_stream(self) -> Json:
        return dict(self.firehose.describe_delivery_stream(DeliveryStreamName=NAME)["DeliveryStreamDescription"])

    def application(self) -> Json:
        return dict(self.analytics.describe_application(ApplicationName=NAME)["ApplicationDetail"])

    def start_application(self, stream_arn: str, schema: Json, delivery_arn: str) -> None:
        source = {
            "NamePrefix": "SOURCE_SQL_STREAM",
            "KinesisStreamsInput": {"ResourceARN": stream_arn, "RoleARN": ROLE},
            "InputSchema": schema,
        }
        output = {
            "Name": "DESTINATION_SQL_STREAM",
            "KinesisFirehoseOutput": {"ResourceARN": delivery_arn, "RoleARN": ROLE},
            "DestinationSchema": {"RecordFormatType": "JSON"},
        }
        code = Path(__file__).with_name("application.sql").read_text()
        self.analytics.create_application(ApplicationName=NAME, ApplicationCode=code, Inputs=[source], Outputs=[output])
        position = {
            "Id": self.application()["InputDescriptions"][0]["InputId"],
            "InputStartingPositionConfiguration": {"InputStartingPosition": "TRIM_HORIZON"},
        }
        self.analytics.start_application(ApplicationName=NAME, InputConfigurations=[position])
        wait_until("the application runs", lambda: self.application()["ApplicationStatus"] == "RUNNING")
        print(f"started {self.application()['ApplicationARN']}")

    def keys(self) -> list[str]:
        return [entry["Key"] for entry in self.s3.list_objects_v2(Bucket=NAME).get("Contents", [])]

    def delivered_rows(self) -> Iterator[Json]:
        for key in self.keys():
            text = self.s3.get_object(Bucket=NAME, Key=key)["Body"].read().decode()
            while text:  # as on AWS, nothing separates the JSON documents
                row, end = json.JSONDecoder().raw_decode(text)
                yield row
                text = text[end:]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("endpoint", nargs="?", default="http://127.0.0.1:4567")
    parser.add_argument("--feed", action="store_true", help="keep putting reports into the existing pipeline")
    args = parser.parse_args()
    pipeline = Pipeline(args.endpoint)
    while args.feed:
        pipeline.report()
        time.sleep(PERIOD_SECONDS)

    stream_arn = pipeline.create_stream()
    ages = range(20 * PERIOD_SECONDS, 0, -PERIOD_SECONDS)  # the reports of the last minute
    expected = [pipeline.report(age) for age in ages[:5]]  # discovery needs samples
    schema = pipeline.discover_schema(stream_arn)
    pipeline.start_application(stream_arn, schema, pipeline.create_delivery_stream())
    expected += [pipeline.report(age) for age in ages[5:]]

    wait_until("all rows are in the bucket", lambda: len(list(pipeline.delivered_rows())) >= len(expected))
    rows = sorted(map(json.dumps, pipeline.delivered_rows()))
    print(f"s3://{NAME}/{pipeline.keys()[0]}", *rows[:3], sep="\n")
    if rows != sorted(map(json.dumps, expected)):
        sys.exit("The rows in the bucket differ from the reports that were put.")
    print(f"the bucket has all {len(rows)} reports, with no duplicates")


if __name__ == "__main__":
    main()
