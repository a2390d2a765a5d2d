"""EventInvokeConfig and execution roles, with strict auth in a second region. The slower tests are in events/."""

import io
import json
import zipfile

import pytest
from analytics import User
from conftest import new_name, refused, until
from nodes import shared
from test_analytics_strict import new_user

INVALID, MISSING = "InvalidParameterValueException", "ResourceNotFoundException"
FLAGS = "--auth", "strict", "--quotas", "off", "--function-uploads"
# Failure reports are how these tests see an event, so everything fails except the batches of a window.
HANDLER = """
def handler(event, context):
    if "window" in event and event["Records"]:
        return {"state": {"count": event["state"].get("count", 0) + len(event["Records"])}}
    raise ValueError("no & never")
"""


@pytest.fixture(scope="module")
def server():
    with shared(*FLAGS) as node:
        yield node


def policy(**statement):
    return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", **statement}]})


class Application:
    """A function and a bucket with one name, and optionally a role."""

    def __init__(self, server, role=False, **settings):
        self.user, self.name = new_user(server, "glue:*", region="eu-west-1"), new_name("events")
        self.stream = None
        self.connect(server)
        self.s3.create_bucket(Bucket=self.name)
        self.to_bucket = {"OnFailure": {"Destination": f"arn:aws:s3:::{self.name}"}}
        if role:
            trust = policy(Action="sts:AssumeRole", Principal={"Service": "lambda.amazonaws.com"})
            self.user.client("iam").create_role(RoleName=self.name, AssumeRolePolicyDocument=trust)
        with zipfile.ZipFile(code := io.BytesIO(), "w") as archive:
            archive.writestr("main.py", HANDLER)
        self.api.create_function(FunctionName=self.name, Runtime="python3.12", Handler="main.handler", Timeout=120, Publish=True,
                                 Role=f"arn:aws:iam::{self.user.account}:role/{self.name}", Code={"ZipFile": code.getvalue()}, **settings)
        self.alias = self.api.create_alias(FunctionName=self.name, Name="live", FunctionVersion="1")["AliasArn"]

    def connect(self, server):
        self.user = User(server, region=self.user.region, key=self.user.key)
        self.api, self.s3 = self.user.client("lambda"), self.user.client("s3")

    def allow(self, *actions):
        self.user.client("iam").put_role_policy(RoleName=self.name, PolicyName="p", PolicyDocument=policy(Action=actions, Resource="*"))

    def trigger(self, **settings):
        self.stream = self.stream or self.user.stream(self.name)
        return self.api.create_event_source_mapping(
            FunctionName=self.alias, EventSourceArn=self.stream, StartingPosition="TRIM_HORIZON",
            MaximumRetryAttempts=0, **{"DestinationConfig": self.to_bucket} | settings)["UUID"]

    def await_result(self, uuid, text):
        until(lambda: text in self.api.get_event_source_mapping(UUID=uuid).get("LastProcessingResult", ""))

    def put(self):
        return self.user.kinesis.put_record(StreamName=self.name, PartitionKey="k", Data=b"x")["SequenceNumber"]

    def send(self, event):
        return self.api.invoke(FunctionName=self.alias, InvocationType="Event", Payload=json.dumps(event))["ResponseMetadata"]["RequestId"]

    def reports(self):
        entries = self.s3.list_objects_v2(Bucket=self.name).get("Contents", [])
        return [json.load(self.s3.get_object(Bucket=self.name, Key=entry["Key"])["Body"]) for entry in entries]


def test_event_invoke_config(server):
    a = Application(server)
    for call in a.api.get_function_event_invoke_config, a.api.update_function_event_invoke_config, a.api.delete_function_event_invoke_config:
        with refused(MISSING):
            call(FunctionName=a.name)
    for arn in a.alias, a.alias + "x", f"arn:aws:s3:::{a.name}", "arn:aws:sqs:eu-west-1:000000000000:q", "arn:aws:events:::event-bus/b":
        with refused(INVALID):
            a.api.put_function_event_invoke_config(FunctionName=a.alias, DestinationConfig={"OnSuccess": {"Destination": arn}})

    a.api.put_function_event_invoke_config(FunctionName=a.name, MaximumEventAgeInSeconds=60)
    assert "MaximumEventAgeInSeconds" not in a.api.put_function_event_invoke_config(FunctionName=a.name)
    a.api.put_function_event_invoke_config(FunctionName=a.name, Qualifier="live", DestinationConfig=a.to_bucket)
    a.api.update_function_event_invoke_config(FunctionName=a.alias, MaximumRetryAttempts=0)
    stored = a.api.get_function_event_invoke_config(FunctionName=a.alias)
    assert (stored["MaximumRetryAttempts"], stored["DestinationConfig"]) == (0, {"OnSuccess": {}} | a.to_bucket)
    pages = a.api.get_paginator("list_function_event_invoke_configs").paginate(FunctionName=a.name, PaginationConfig={"PageSize": 1})
    assert [arn.rsplit(":", 1)[1] for arn in pages.search("FunctionEventInvokeConfigs[].FunctionArn")] == ["$LATEST", "live"]

    a.api.delete_function_event_invoke_config(FunctionName=a.name)
    a.api.delete_alias(FunctionName=a.name, Name="live")
    assert a.api.list_function_event_invoke_configs(FunctionName=a.name)["FunctionEventInvokeConfigs"] == []


def test_trigger_acts_as_the_role(server):
    a = Application(server, role=True)
    with refused(INVALID) as caught:
        a.trigger()
    assert "execution role does not have permissions" in caught.value.response["Error"]["Message"]
    a.allow("kinesis:GetRecords", "s3:PutObject")
    uuid = a.trigger(MetricsConfig={"Metrics": ["EventCount"]}, KMSKeyArn="arn:aws:kms:eu-west-1:000000000000:key/k")
    [listed] = a.api.list_event_source_mappings(FunctionName=a.name)["EventSourceMappings"]
    assert (listed["FunctionArn"], listed["MetricsConfig"], listed["KMSKeyArn"][-5:]) == (a.alias, {"Metrics": ["EventCount"]}, "key/k")

    a.allow("s3:PutObject")
    sequence = a.put()
    a.await_result(uuid, "not authorized to perform: kinesis:GetRecords")
    a.allow("kinesis:GetRecords", "s3:PutObject")
    [report] = until(a.reports)
    assert (report["KinesisBatchInfo"]["startSequenceNumber"], report["responseContext"]["executedVersion"]) == (sequence, "1")
