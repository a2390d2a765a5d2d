"""Clients, definitions and functions for the tests of SQL applications."""

import base64
import itertools
import json
import os
import pathlib
import subprocess
import sys

import boto3
from botocore.config import Config
from conftest import ACCOUNT, active, already_applied, new_name, read, until
from nodes import redirect

ROLE = f"arn:aws:iam::{ACCOUNT}:role/any"
SESSION = boto3.session.Session()
ORDERS = {
    "RecordFormat": {"RecordFormatType": "JSON", "MappingParameters": {"JSONMappingParameters": {"RecordRowPath": "$"}}},
    "RecordColumns": [{"Name": "item", "Mapping": "$.item", "SqlType": "VARCHAR(8)"}, {"Name": "n", "Mapping": "$.n", "SqlType": "integer"}],
}
PRICES = {
    "RecordFormat": {"RecordFormatType": "CSV", "MappingParameters": {"CSVMappingParameters": {"RecordRowDelimiter": "\n", "RecordColumnDelimiter": ","}}},
    "RecordEncoding": "UTF-8",
    "RecordColumns": [{"Name": "item", "SqlType": "VARCHAR(8)"}, {"Name": "n", "SqlType": "INTEGER"}],
}
KINDS = {"kinesis": "KinesisStreams", "firehose": "KinesisFirehose", "lambda": "Lambda"}


def pump(query):
    return f"CREATE STREAM RESULTS (item VARCHAR(8), n INTEGER);\nCREATE PUMP p AS INSERT INTO RESULTS\n  {query};\n"


COPY = pump('SELECT STREAM "item", "n" FROM IN_001')
TOTALS = pump('SELECT STREAM "item", SUM("n") OVER (ROWS 100 PRECEDING) FROM IN_001')
JOIN = pump('SELECT STREAM o."item", o."n" * p."n" FROM IN_001 o JOIN PRICES p ON o."item" = p."item"')


def resource(arn):
    return {"ResourceARN": arn, "RoleARN": ROLE}


def processor(arn):
    return {"InputProcessingConfiguration": {"InputLambdaProcessor": resource(arn)}}


def source(arn, schema=ORDERS, **more):
    return {"NamePrefix": "IN", KINDS[arn.split(":")[2]] + "Input": resource(arn), "InputSchema": schema, **more}


def output(arn, name="RESULTS", kind="JSON"):
    return {"Name": name, KINDS[arn.split(":")[2]] + "Output": resource(arn), "DestinationSchema": {"RecordFormatType": kind}}


def reference(bucket, key="prices", schema=PRICES):
    where = {"BucketARN": f"arn:aws:s3:::{bucket}", "FileKey": key, "ReferenceRoleARN": ROLE}
    return {"TableName": "PRICES", "S3ReferenceDataSource": where, "ReferenceSchema": schema}


def without_roles(value):
    if isinstance(value, dict):
        return {k: without_roles(v) for k, v in value.items() if "RoleARN" not in k}
    return [without_roles(v) for v in value] if isinstance(value, list) else value


def check_shape(shape, value):
    """boto3 drops unknown members and tolerates missing ones, which would hide mistakes."""
    if shape.type_name == "structure":
        assert set(shape.required_members) <= set(value) <= set(shape.members), shape.name
        for name, member in value.items():
            check_shape(shape.members[name], member)
    elif shape.type_name == "list":
        for element in value:
            check_shape(shape.member, element)


def check_response(http_response, model, **_):
    if http_response.status_code == 200:
        check_shape(model.output_shape, json.loads(http_response.content))


def runnel(*args, **environment):
    return subprocess.run([os.environ["RUNNEL"], *args], env=os.environ | environment, check=True, stdout=subprocess.PIPE, text=True).stdout


class User:
    """The clients of one caller. Methods take the shapes of version 1 and send those of the chosen version."""

    def __init__(self, node, version=1, region="us-east-1", account=ACCOUNT, key=None):
        self.node, self.version, self.region, self.account = node, version, region, account
        self.key = key or node.key_of(account)
        self.api = self.client("kinesisanalytics" if version == 1 else "kinesisanalyticsv2")
        self.api.meta.events.register("after-call", check_response)
        self.kinesis = self.client("kinesis")

    def client(self, service):
        """Calls the nodes in turn."""
        c = SESSION.client(service, self.region, endpoint_url=self.node.endpoint, aws_access_key_id=self.key["id"],
                           aws_secret_access_key=self.key["secret"], config=Config(retries={"total_max_attempts": 8}))
        turns = itertools.cycle(self.node.endpoints)
        c.meta.events.register("before-sign", lambda request, **_: redirect(request, next(turns)))
        return c

    def shaped(self, value):
        return value if self.version == 1 else without_roles(value)

    def arn(self, service, name):
        prefix = {"kinesis": "stream/", "firehose": "deliverystream/", "lambda": "function:", "kinesisanalytics": "application/"}[service]
        return f"arn:aws:{service}:{self.region}:{self.account}:{prefix}{name}"

    def stream(self, name=None, shards=1):
        name = name or new_name()
        with already_applied("ResourceInUseException"):
            self.kinesis.create_stream(StreamName=name, ShardCount=shards)
        return active(self.kinesis, name)["StreamARN"]

    def delivery(self, name=None, upstream=None):
        """Creates a delivery stream to the bucket of the same name."""
        name, firehose = name or new_name("lake"), self.client("firehose")
        to = {"RoleARN": ROLE, "BucketARN": f"arn:aws:s3:::{name}", "BufferingHints": {"SizeInMBs": 1, "IntervalInSeconds": 0}}
        reads = {"DeliveryStreamType": "KinesisStreamAsSource", "KinesisStreamSourceConfiguration": {"KinesisStreamARN": upstream, "RoleARN": ROLE}}
        return firehose.create_delivery_stream(DeliveryStreamName=name, ExtendedS3DestinationConfiguration=to, **(reads if upstream else {}))["DeliveryStreamARN"]

    def bucket(self, **objects):
        name, s3 = new_name("bucket"), self.client("s3")
        where = {} if self.region == "us-east-1" else {"CreateBucketConfiguration": {"LocationConstraint": self.region}}
        with already_applied("BucketAlreadyOwnedByYou"):
            s3.create_bucket(Bucket=name, **where)
        for key, body in objects.items():
            s3.put_object(Bucket=name, Key=key, Body=body)
        return name

    def put(self, arn, *records):
        for record in records:
            data = json.dumps(record) if isinstance(record, dict) else record
            if ":firehose:" in arn:
                self.client("firehose").put_record(DeliveryStreamName=arn.split("/")[1], Record={"Data": data})
            else:
                self.kinesis.put_record(StreamName=arn.split("/")[1], Data=data, PartitionKey="k")

    def rows(self, arn, at_least=0):
        """Returns the values of the JSON records in a stream, once there are enough."""
        name = arn.split("/")[1]
        until(lambda: len(read(self.kinesis, name)) >= at_least)
        return [tuple(json.loads(r["Data"]).values()) for r in read(self.kinesis, name)]

    def create(self, code="", inputs=(), outputs=(), table=None, name=None, **more):
        name, parts = name or new_name("app"), {"Inputs": list(inputs), "Outputs": list(outputs)}
        if self.version == 1:
            more |= {"ApplicationCode": code, **parts}
        else:
            more |= {"RuntimeEnvironment": "SQL-1_0", "ServiceExecutionRole": ROLE, "ApplicationConfiguration": {
                "SqlApplicationConfiguration": {**parts, "ReferenceDataSources": [table] if table else []},
                "ApplicationCodeConfiguration": {"CodeContentType": "PLAINTEXT", "CodeContent": {"TextContent": code}}}}
        with already_applied("ResourceInUseException"):
            self.api.create_application(ApplicationName=name, **self.shaped(more))
        if table and self.version == 1:
            self.change(name, "add_application_reference_data_source", ReferenceDataSource=table)
        return name

    def describe(self, name):
        detail = self.api.describe_application(ApplicationName=name)["ApplicationDetail"]
        configuration = detail.get("ApplicationConfigurationDescription", {})
        if code := configuration.get("ApplicationCodeConfigurationDescription", {}).get("CodeContentDescription"):
            detail["ApplicationCode"] = code["TextContent"]
        return detail | configuration.get("SqlApplicationConfigurationDescription", {})

    def names(self):
        return [s["ApplicationName"] for s in self.api.list_applications()["ApplicationSummaries"]]

    def wait(self, name, *statuses):
        return until(lambda: d if (d := self.describe(name))["ApplicationStatus"] in statuses else None)

    def change(self, name, operation, **members):
        """Makes a change, which must create exactly one version, and returns the new description."""
        version = self.describe(name)["ApplicationVersionId"]
        with already_applied("ConcurrentModificationException", "ResourceInUseException"):
            getattr(self.api, operation)(ApplicationName=name, CurrentApplicationVersionId=version, **self.shaped(members))
        detail = self.wait(name, "READY", "RUNNING")
        assert detail["ApplicationVersionId"] == version + 1
        return detail

    def update(self, name, code=None, **parts):
        if self.version == 1:
            return self.change(name, "update_application", ApplicationUpdate=parts | ({"ApplicationCodeUpdate": code} if code else {}))
        logging = parts.pop("CloudWatchLoggingOptionUpdates", [])
        update = {"SqlApplicationConfigurationUpdate": parts}
        if code:
            update["ApplicationCodeConfigurationUpdate"] = {"CodeContentUpdate": {"TextContentUpdate": code}}
        return self.change(name, "update_application", ApplicationConfigurationUpdate=update, CloudWatchLoggingOptionUpdates=logging)

    def start(self, name, position="TRIM_HORIZON", input_id="1.1"):
        at = {"InputStartingPositionConfiguration": {"InputStartingPosition": position}}
        with already_applied("ResourceInUseException"):
            if self.version == 1:
                self.api.start_application(ApplicationName=name, InputConfigurations=[{"Id": input_id, **at}])
            else:
                self.api.start_application(ApplicationName=name, RunConfiguration={"SqlRunConfigurations": [{"InputId": input_id, **at}]})
        assert self.wait(name, "RUNNING", "READY")["ApplicationStatus"] == "RUNNING"
        return name

    def stop(self, name):
        with already_applied("ResourceInUseException"):
            self.api.stop_application(ApplicationName=name)
        self.wait(name, "READY")

    def delete(self, name):
        with already_applied("ResourceNotFoundException"):
            self.api.delete_application(ApplicationName=name, CreateTimestamp=self.describe(name)["CreateTimestamp"])
        until(lambda: name not in self.names())

    def discover(self, **members):
        return self.api.discover_input_schema(**self.shaped(members), **({"ServiceExecutionRole": ROLE} if self.version == 2 else {}))

    def discover_object(self, bucket, key="prices", **more):
        return self.discover(S3Configuration={"BucketARN": f"arn:aws:s3:::{bucket}", "FileKey": key, "RoleARN": ROLE}, **more)


class Functions:
    """A directory for --functions with the handlers of analytics_handlers.py."""

    def __init__(self, directory):
        self.events = directory / "events"
        self.events.touch()
        self.flags = ("--functions", str(directory / "functions"))
        for name in ("parse", "collect"):
            bootstrap = directory / "functions" / name / "bootstrap"
            bootstrap.parent.mkdir(parents=True)
            bootstrap.with_name("app.py").write_text(pathlib.Path(__file__).with_name("analytics_handlers.py").read_text())
            bootstrap.write_text(f"#!/bin/sh\nEVENTS='{self.events}' exec {sys.executable} -m awslambdaric app.{name}\n")
            bootstrap.chmod(0o755)

    def records(self, application, metadata):
        """Returns the data and metadata of the records that an application has sent with that kind of metadata."""
        events = [json.loads(line) for line in self.events.read_text().split("\n")[:-1]]
        return [(base64.b64decode(r["data"]).decode(), r[metadata]) for e in events if e["applicationArn"].endswith("/" + application)
                for r in e["records"] if metadata in r]

    def collected(self, application):
        return {data for data, _ in self.records(application, "lambdaDeliveryRecordMetadata")}
