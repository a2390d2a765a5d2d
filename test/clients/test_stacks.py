"""CloudFormation through boto3, `runnel dev --init` and `runnel stack check`, with real processes."""

import json
import os
import subprocess
import time

import pytest
from analytics import User, runnel
from conftest import until
from nodes import Node, running

SECRET = "correct-horse-battery"
SAM = """Transform: AWS::Serverless-2016-10-31
Parameters:
  Token: {Type: String, NoEcho: true}
Resources:
  Orders:
    Type: AWS::Kinesis::Stream
    Properties: {Name: orders, ShardCount: 1}
  Consumer:
    Type: AWS::Serverless::Function
    Properties:
      FunctionName: consumer
      CodeUri: src
      Handler: app.handler
      Runtime: python3.12
      Timeout: 60
      AutoPublishAlias: live
      Environment: {Variables: {TOKEN: !Ref Token}}
      Events:
        In: {Type: Kinesis, Properties: {Stream: !GetAtt Orders.Arn, StartingPosition: TRIM_HORIZON}}
  Lake:
    Type: AWS::S3::Bucket
    Properties: {VersioningConfiguration: {Status: Enabled}}
  Network: {Type: "AWS::EC2::VPC", Properties: {CidrBlock: 10.0.0.0/16}}
"""
PORTS = ["--http", "127.0.0.1:0", "--grpc", "127.0.0.1:0", "--admin", "127.0.0.1:0"]


def write_application(directory, word, text=SAM):
    (directory / "src").mkdir(exist_ok=True)
    (directory / "src/app.py").write_text(f"def handler(event, context):\n    print('{word}', event['Records'][0]['kinesis']['partitionKey'])\n")
    (directory / "shop.yaml").write_text(text, encoding="utf-16", newline="\r\n")
    return ["--function-uploads", "--init", str(directory / "shop.yaml"), "--stack-parameters", f"Token={SECRET}"]


def in_clear_text(directory):
    return [f for f in directory.rglob("*") if f.is_file() and SECRET.encode() in f.read_bytes()]


def await_output(user, text):
    logs = user.client("logs")
    until(lambda: logs.describe_log_groups()["logGroups"] and text in str(logs.filter_log_events(logGroupName="/aws/lambda/consumer")))


@pytest.mark.own_nodes
def test_init_is_repeatable(tmp_path):
    for word, change in ("first", "created"), ("first", "unchanged"), ("second", "updated"):
        node = Node(tmp_path, *write_application(tmp_path, word))
        try:
            assert f"stack shop: {change}" in node.said()
            User(node).client("kinesis").put_record(StreamName="orders", PartitionKey=change, Data=b"x")
            await_output(User(node), f"{word} {change}")
            runnel("backup", tmp_path / "backup", "--endpoint", node.grpc)
        finally:
            node.stop()
            node.log.close()
    assert "warning: Lake:" in node.said() and SECRET not in node.said()
    assert not in_clear_text(tmp_path / "backup")


@pytest.mark.own_nodes
def test_ephemeral_keeps_nothing(tmp_path):
    (temporary := tmp_path / "tmp").mkdir()
    command, env = [os.environ["RUNNEL"], "dev", "--ephemeral", *PORTS], {**os.environ, "TMPDIR": str(temporary)}
    for end, flags in ("kill", []), ("terminate", ["--auth", "strict", "--nodes", "3"]):
        with subprocess.Popen(command + flags + write_application(tmp_path, "x"), env=env, stdout=subprocess.PIPE, text=True) as process:
            try:
                assert any(line.startswith("ready") for line in process.stdout)
                assert len(list(temporary.iterdir())) == 1
            finally:
                getattr(process, end)()
                process.communicate()
    broken = write_application(tmp_path, "x", SAM + "  Twin: {Type: 'AWS::Kinesis::Stream', DependsOn: Orders, Properties: {Name: orders}}")
    failed = subprocess.run(command + broken, env=env, capture_output=True, text=True, timeout=120, check=False)
    assert (failed.returncode, failed.stdout) == (1, "") and "Twin (line 24)" in failed.stderr
    assert not list(temporary.iterdir())


def test_check(tmp_path):
    write_application(tmp_path, "x", SAM + "  Queue: {Type: 'AWS::SQS::Queue'}\n  Rule: {Type: 'AWS::Events::Rule'}")
    checked = subprocess.run([os.environ["RUNNEL"], "stack", "check", tmp_path / "shop.yaml", "--output", "json"], capture_output=True, check=False)
    report = json.loads(checked.stdout)
    results = {r["logicalId"]: r["result"] for r in report["resources"]}
    assert [results[name] for name in ("ConsumerRole", "Network", "Queue", "Rule")] == ["real", "recorded", "external", "rejected"]
    assert checked.returncode == 1 and [e[:23] for e in report["errors"]] == ["line 25: Resources.Rule"]
    assert "bucket-versioning" in str(report["warnings"])
    assert "skipped" in runnel("stack", "check", tmp_path / "shop.yaml", "--skip-unsupported-types")


def status(user):
    return user.client("cloudformation").describe_stacks(StackName="app")["Stacks"][0]["StackStatus"]


def restart(node, *flags):
    node.kill()
    node.flags = flags
    node.start()


ORDERS = "arn:aws:kinesis:us-east-1:000000000000:stream/orders"


def consumers(user):
    return user.client("kinesis").list_stream_consumers(StreamARN=ORDERS)["Consumers"]


def begin_slow_stack(node, delay):
    """Returns while the stack waits for its first resource, a consumer."""
    template = """
Parameters: {Token: {Type: String, NoEcho: true}}
Resources:
  Slow: {Type: "AWS::Kinesis::StreamConsumer", Properties: {ConsumerName: c, StreamARN: ORDERS}}
  Last: {Type: "AWS::SSM::Parameter", DependsOn: Slow, Properties: {Name: token, Type: String, Value: !Ref Token}}
""".replace("ORDERS", ORDERS)
    runnel("stream", "create", "orders", "--shards", "1", "--endpoint", node.grpc)
    restart(node, "--lifecycle-delay", delay)
    user = User(node)
    user.client("cloudformation").create_stack(StackName="app", TemplateBody=template, Parameters=[{"ParameterKey": "Token", "ParameterValue": SECRET}])
    until(lambda: consumers(user))


def await_slow_stack(user):
    until(lambda: status(user) != "CREATE_IN_PROGRESS")
    assert (status(user), len(consumers(user))) == ("CREATE_COMPLETE", 1)
    assert user.client("ssm").get_parameter(Name="token")["Parameter"]["Value"] == SECRET


@pytest.mark.own_nodes
def test_operation_survives_a_kill():
    with running() as node:
        begin_slow_stack(node, "1s")
        restart(node)
        await_slow_stack(User(node))


@pytest.mark.own_nodes
def test_restore_pauses_an_operation(tmp_path):
    with running() as node:
        begin_slow_stack(node, "1h")
        runnel("backup", tmp_path / "backup", "--endpoint", node.grpc)
        assert not in_clear_text(tmp_path)
        assert "operation of stack app" in runnel("restore", tmp_path / "backup", "--data-dir", tmp_path / "data")
        copy = Node(tmp_path, "--keyring", node.directory + "/data/keyring.json")
        try:
            user = User(copy)
            user.client("kinesis").deregister_stream_consumer(StreamARN=ORDERS, ConsumerName="c")  # ends the wait
            time.sleep(1)  # a running operation would now fail, or register the consumer again
            assert (status(user), consumers(user)) == ("CREATE_IN_PROGRESS", [])
            runnel("cluster", "resume", "--endpoint", copy.grpc)
            await_slow_stack(user)
        finally:
            copy.stop()
            copy.log.close()


def deploy(user, operation, template, wanted):
    getattr(user.client("cloudformation"), operation)(StackName="app", TemplateBody=template)
    until(lambda: not status(user).endswith("IN_PROGRESS"))
    assert status(user) == wanted, user.client("cloudformation").describe_stacks()["Stacks"][0].get("StackStatusReason")


def destroy(user):
    user.client("cloudformation").delete_stack(StackName="app")
    until(lambda: all(s["StackName"] != "app" for s in user.client("cloudformation").describe_stacks()["Stacks"]))


@pytest.mark.own_nodes
def test_deployment_returns_what_backups_omit(tmp_path):
    template = SAM + """  Out:
    Type: AWS::KinesisFirehose::DeliveryStream
    Properties:
      HttpEndpointDestinationConfiguration:
        EndpointConfiguration: {Url: "http://UNUSED/", AccessKey: !Ref Token}
        S3Configuration: {BucketARN: !GetAtt Lake.Arn, RoleARN: "arn:aws:iam::000000000000:role/any"}
"""
    with running() as node:
        flags = write_application(tmp_path, "x", template.replace("UNUSED", node.grpc).replace("      AutoPublishAlias: live\n", ""))
        restart(node, *flags)
        runnel("backup", tmp_path / "backup", "--endpoint", node.grpc)
        runnel("restore", tmp_path / "backup", "--data-dir", tmp_path / "data")
        copy = Node(tmp_path, "--keyring", node.directory + "/data/keyring.json", *flags)
        try:
            assert User(copy).client("lambda").get_function_configuration(FunctionName="consumer")["Environment"] == {"Variables": {"TOKEN": SECRET}}
            assert "stays paused" not in runnel("cluster", "resume", "--endpoint", copy.grpc)
            restart(copy, *copy.flags)
            assert "stack shop: unchanged" in copy.said()
        finally:
            copy.stop()
            copy.log.close()


@pytest.mark.own_nodes
def test_earlier_output_outlives_a_stack(tmp_path):
    with running(*write_application(tmp_path, "earlier")) as node:
        user = User(node)
        user.client("kinesis").put_record(StreamName="orders", PartitionKey="k", Data=b"x")
        await_output(user, "earlier k")
        for kind, more in [("AWS::Logs::LogGroup", "")] * 2 + [("Custom::LogRetention", "RemovalPolicy: destroy")]:
            properties = f"LogGroupName: /aws/lambda/consumer, RetentionInDays: 7, {more}"
            deploy(user, "create_stack", f"Resources: {{L: {{Type: '{kind}', Properties: {{{properties}}}}}}}", "CREATE_COMPLETE")
            destroy(user)
            assert "earlier k" in str(user.client("logs").filter_log_events(logGroupName="/aws/lambda/consumer"))


SQL = """Resources:
  In: {Type: "AWS::Kinesis::Stream", Properties: {Name: in}}
  Out: {Type: "AWS::Kinesis::Stream", Properties: {Name: out}}
  App:
    Type: AWS::KinesisAnalytics::Application
    Properties:
      ApplicationName: app
      ApplicationCode: CREATE STREAM TARGET (n INTEGER); CREATE PUMP p AS INSERT INTO TARGET SELECT STREAM FORMULA FROM SOURCE_001;
      Inputs:
      - NamePrefix: SOURCE
        KinesisStreamsInput: {ResourceARN: !GetAtt In.Arn, RoleARN: &role "arn:aws:iam::000000000000:role/any"}
        InputSchema:
          RecordFormat: {RecordFormatType: JSON, MappingParameters: {JSONMappingParameters: {RecordRowPath: $}}}
          RecordColumns: [{Name: N, SqlType: INTEGER, Mapping: $.n}]
  Sink:
    Type: AWS::KinesisAnalytics::ApplicationOutput
    Properties:
      ApplicationName: !Ref App
      Output: {Name: TARGET, DestinationSchema: {RecordFormatType: CSV}, KinesisStreamsOutput: {ResourceARN: !GetAtt Out.Arn, RoleARN: *role}}
"""


@pytest.mark.own_nodes
def test_update_of_a_running_sql_application():
    with running() as node:
        user = User(node)
        kinesis, sql = user.client("kinesis"), user.client("kinesisanalytics")
        deploy(user, "create_stack", SQL.replace("FORMULA", "n"), "CREATE_COMPLETE")
        start = {"Id": "1.1", "InputStartingPositionConfiguration": {"InputStartingPosition": "TRIM_HORIZON"}}
        sql.start_application(ApplicationName="app", InputConfigurations=[start])
        iterator = kinesis.get_shard_iterator(StreamName="out", ShardId="shardId-000000000000", ShardIteratorType="TRIM_HORIZON")["ShardIterator"]
        results = []
        for formula, target, wanted, result in (
            ("n + 1", "TARGET", "UPDATE_COMPLETE", 2),
            ("typo", "TARGET", "UPDATE_ROLLBACK_COMPLETE", 2),
            ("n + 2", "RENAMED", "UPDATE_COMPLETE", 3),
        ):
            deploy(user, "update_stack", SQL.replace("FORMULA", formula).replace("TARGET", target), wanted)
            kinesis.put_record(StreamName="in", PartitionKey="k", Data=b'{"n": 1}')
            results.append(result)
            until(lambda: [int(r["Data"]) for r in kinesis.get_records(ShardIterator=iterator)["Records"]] == results)
        destroy(user)
