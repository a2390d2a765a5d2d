"""A working copy of one of apps/, and the checks that all of them share.

The application NAME has a stream NAME-orders, whose records the function NAME-consumer writes to the table NAME-seen.
Some also deliver the stream to the bucket NAME-archive.
"""

import contextlib
import os
import pathlib
import shlex
import shutil
import subprocess
import time
import uuid

import boto3
import jmespath
from botocore.exceptions import ClientError

APPS = pathlib.Path(__file__).with_name("apps")
# A trigger on another node may run a function's old code for this long after an update; see docs/services/functions/overview.md.
STALE_SECONDS = 1


def eventually(check):
    deadline = time.monotonic() + 90
    while not (result := check()):
        assert time.monotonic() < deadline, "timed out"
        time.sleep(0.5)
    return result


class Application:
    def __init__(self, name, home, environments):
        self.name, self.environments, self.directory = name, environments, home / name
        self.variables = {"HOME": str(home), "NODE_PATH": os.environ["TOOLS"] + "/npm/node_modules"}
        self.release = "release-1"
        self.session = boto3.Session()
        shutil.copytree(APPS / name, self.directory)
        shutil.copytree(APPS / "src", self.directory / "src")

    def run(self, command, status=0):
        """Runs a tool against the next node, and returns its output."""
        done = subprocess.run(
            shlex.split(command), cwd=self.directory, env=os.environ | self.variables | next(self.environments), text=True,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=600, check=False)
        print("$", command, "\n" + done.stdout)
        assert done.returncode == status, command
        return done.stdout

    def client(self, service):
        env = next(self.environments)
        return self.session.client(
            service, endpoint_url=env["AWS_ENDPOINT_URL"], region_name=env["AWS_REGION"], verify=env.get("AWS_CA_BUNDLE"),
            aws_access_key_id=env["AWS_ACCESS_KEY_ID"], aws_secret_access_key=env["AWS_SECRET_ACCESS_KEY"])

    def edit(self):
        """Changes the code, and every setting that names the release."""
        self.release = "release-2"
        sources = [path.relative_to(APPS / self.name) for path in (APPS / self.name).rglob("*.*")]
        for path in (self.directory / source for source in [*sources, "src/consumer.py"]):
            path.write_text(path.read_text().replace("release-1", self.release))

    def send_record(self):
        """Checks that the current release processes a new record with its role, and returns the record."""
        record, tables = uuid.uuid4().hex, self.client("dynamodb")
        time.sleep(STALE_SECONDS)
        self.client("kinesis").put_record(StreamName=f"{self.name}-orders", PartitionKey="key", Data=record)
        try:
            item = eventually(lambda: tables.get_item(TableName=f"{self.name}-seen", Key={"id": {"S": record}}).get("Item"))
        except AssertionError:
            print(self.client("lambda").list_event_source_mappings()["EventSourceMappings"], self.log()[:3000])
            raise
        assert item["code"]["S"] == item["setting"]["S"] == self.release, item
        if "AWS_CA_BUNDLE" in next(self.environments):  # the strict cluster
            assert ":assumed-role/" in item["caller"]["S"] and item["denied"]["BOOL"], item
        eventually(lambda: record in self.log())
        return record

    def log(self):
        pages = self.client("logs").get_paginator("filter_log_events").paginate(logGroupName=f"/aws/lambda/{self.name}-consumer")
        try:
            return "\n".join(pages.search("events[].message || `[]`"))
        except ClientError as error:  # the first output creates the group
            return str(error)

    def await_archived(self, record):
        s3, bucket = self.client("s3"), f"{self.name}-archive"
        eventually(lambda: any(
            record.encode() in s3.get_object(Bucket=bucket, Key=entry["Key"])["Body"].read()
            for entry in s3.list_objects_v2(Bucket=bucket).get("Contents", [])))

    def resources(self):
        """Returns the resources of the account. As on AWS, log groups and layers can outlive an application."""
        listings = [
            ("kinesis", "list_streams", "StreamNames"),
            ("firehose", "list_delivery_streams", "DeliveryStreamNames"),
            ("dynamodb", "list_tables", "TableNames"),
            ("s3", "list_buckets", "Buckets[].Name"),
            ("lambda", "list_functions", "Functions[].FunctionName"),
            ("lambda", "list_event_source_mappings", "EventSourceMappings[].UUID"),
            ("iam", "list_roles", "Roles[].RoleName"),
            ("ssm", "describe_parameters", "Parameters[].Name"),
            ("cloudwatch", "describe_alarms", "MetricAlarms[].AlarmName"),
            ("cloudformation", "describe_stacks", "Stacks[].StackName"),
        ]
        return {
            f"{service}:{name}" for service, call, names in listings
            for name in jmespath.search(names, getattr(self.client(service), call)()) or []
        }

    @contextlib.contextmanager
    def leaving_nothing(self):
        before = self.resources()
        yield
        changed = {name for name in self.resources() ^ before if "aws-sam-cli-managed" not in name}
        assert not changed, changed
