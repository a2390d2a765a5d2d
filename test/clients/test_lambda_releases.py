"""Versions, aliases, layers, permissions, roles and logs of functions, on three nodes with strict auth in a second region."""

import base64
import hashlib
import json
import subprocess
import sys

import pytest
from analytics import COPY, User, check_shape, output, processor, runnel, source
from botocore.exceptions import ClientError
from conftest import new_name, refused, until
from nodes import Node, running, shared
from test_analytics_cluster import back_up
from test_analytics_strict import DENIED, new_user
from test_firehose import objects, running_stream
from test_lambda import (
    CONFLICT,
    DOUBLE,
    INVALID,
    MISSING,
    REALM,
    call,
    create,
    deliver_through,
    fetch,
    zipped,
)

FLAGS = "--auth", "strict", "--quotas", "off", "--function-uploads", "--function-accounts", REALM["account"]


def returning(expression):
    return zipped(f"import logging, os\ndef handler(event, context):\n    return {expression}")


def outcome(attempt):
    """Returns the code of the error, or None."""
    try:
        attempt()
    except ClientError as error:
        return error.response["Error"]["Code"]


@pytest.fixture(scope="module")
def server():
    with shared("--nodes", "3", *FLAGS) as node:
        yield node


def known_user(server, *denied, **more):
    """Returns a user whose key has reached all nodes."""
    user = new_user(server, *denied, **more)
    sts = user.client("sts")
    until(lambda: not any(outcome(sts.get_caller_identity) for _ in range(3)))
    return user


@pytest.fixture(scope="module")
def owner(server):
    return known_user(server, "sts:*", **REALM)


@pytest.fixture(scope="module")
def api(owner):
    def check(http_response, model, **_):
        if http_response.status_code in (200, 201) and model.name != "Invoke":
            check_shape(model.output_shape, json.loads(http_response.content))

    client = owner.client("lambda")
    client.meta.events.register("after-call", check)
    return client


def test_versions_and_aliases(owner, api):
    first = returning("context.function_version, context.invoked_function_arn, os.environ['A']")
    name = create(api, Code={"ZipFile": first}, Environment={"Variables": {"A": "old"}}, Publish=True)
    arn, named = owner.arn("lambda", name), {"FunctionName": name}
    assert api.publish_version(**named)["FunctionArn"] == arn + ":1"
    api.update_function_configuration(**named, Environment={})
    assert api.update_function_code(**named, ZipFile=returning("2"), Publish=True)["Version"] == "2"
    live = api.create_alias(**named, Name="live", FunctionVersion="1")["AliasArn"]
    assert call(api, live) == ["1", arn + ":live", "old"]
    assert fetch(api.get_function(FunctionName=live)["Code"]["Location"]) == (200, first)
    api.update_alias(**named, Name="live", RoutingConfig={"AdditionalVersionWeights": {"2": 1.0}})
    assert api.invoke(**named, Qualifier="live")["ExecutedVersion"] == "2"
    other = owner.arn("lambda", create(api))
    for size in (1, 2, 3):
        paging = {"PaginationConfig": {"PageSize": size}}
        versions = list(api.get_paginator("list_versions_by_function").paginate(**named, **paging).search("Versions[].FunctionArn"))
        assert versions == [arn + ":$LATEST", arn + ":1", arn + ":2"]
        listed = api.get_paginator("list_functions").paginate(FunctionVersion="ALL", **paging).search("Functions[].FunctionArn")
        assert sorted(a for a in listed if a.startswith((arn + ":", other + ":"))) == sorted([*versions, other + ":$LATEST"])
    for code, operation, members in [
        (CONFLICT, api.delete_function, {"Qualifier": "2"}),
        (INVALID, api.delete_function, {"Qualifier": "live"}),
        (CONFLICT, api.create_alias, {"Name": "live", "FunctionVersion": "1"}),
        (MISSING, api.create_alias, {"Name": "next", "FunctionVersion": "3"}),
        ("ValidationException", api.create_alias, {"Name": "7", "FunctionVersion": "1"}),
        ("PreconditionFailedException", api.update_alias, {"Name": "live", "RevisionId": "old"}),
        (INVALID, api.update_alias, {"Name": "live", "RoutingConfig": {"AdditionalVersionWeights": {"2": 1.5}}}),
        (INVALID, api.publish_version, {"CodeSha256": "other"}),
        (INVALID, api.invoke, {"FunctionName": live, "Qualifier": "1"}),
        (INVALID, api.update_function_configuration, {"FunctionName": live}),
    ]:
        with refused(code):
            operation(**named | members)
    assert [a["AliasArn"] for a in api.list_aliases(**named, FunctionVersion="1")["Aliases"]] == [live]
    api.delete_alias(**named, Name="live")
    api.delete_function(**named, Qualifier="2")
    assert api.publish_version(**named)["Version"] == "3"
    with refused(MISSING):
        call(api, live)


def test_delivery_and_sql_call_an_alias(server, owner, api):
    name = create(api, Code={"ZipFile": zipped(DOUBLE)}, Publish=True)
    live = api.create_alias(FunctionName=name, Name="live", FunctionVersion="1")["AliasArn"]
    api.update_function_code(FunctionName=name, ZipFile=zipped("broken"))
    lake, orders, results = deliver_through(owner, live), owner.stream(), owner.stream()
    running_stream(owner.client("firehose"), lake)
    for to in (orders, owner.arn("firehose", lake)):
        owner.put(to, {"item": "tea", "n": 2})
    owner.start(owner.create(COPY, [source(orders, **processor(live))], [output(results)]))
    assert set(owner.rows(results, 1)) == {("tea", 4)}
    until(lambda: b'"n": 4' in b"".join(objects(server, lake, owner).values()))


@pytest.mark.own_nodes
def test_layers_outlast_deletion_and_restore(server, owner, api, tmp_path):
    def publish(layer, value):
        code = zipped(f"def handler(event, context):\n    return {value}", "python/shared.py")
        version = api.publish_layer_version(LayerName=layer, Content={"ZipFile": code}, CompatibleRuntimes=["python3.14"])
        assert fetch(version["Content"]["Location"]) == (200, code)
        return version["LayerVersionArn"]

    layers = [publish("base", 1), publish("top", 2)]
    name = create(api, Code={"ZipFile": zipped("from shared import handler")}, Layers=layers, Publish=True)
    api.delete_layer_version(LayerName="top", VersionNumber=1)
    assert [layer["LayerName"] for layer in api.list_layers(CompatibleRuntime="python3.14")["Layers"]] == ["base"]
    newer = publish("top", 3)
    assert [v["Version"] for v in api.list_layer_versions(LayerName="top")["LayerVersions"]] == [api.get_layer_version_by_arn(Arn=newer)["Version"]] == [2]
    for bad in (layers, [newer, newer], ["arn:aws:lambda:eu-west-1:017000801446:layer:public:1"]):
        with refused(INVALID):
            create(api, Layers=bad)
    ordinary = known_user(server, **REALM).client("lambda")
    assert outcome(lambda: ordinary.update_function_configuration(FunctionName=name, Layers=[newer])) == DENIED
    assert outcome(lambda: ordinary.publish_layer_version(LayerName="top", Content={"ZipFile": zipped()})) == DENIED
    api.update_function_configuration(FunctionName=name, Layers=layers[:1], Environment={"Variables": {"A": "hunter2"}})
    assert call(api, api.publish_version(FunctionName=name)["FunctionArn"]) == 1
    api.update_function_configuration(FunctionName=name, Environment={"Variables": {"A": "hunter22"}})
    api.update_function_code(FunctionName=name, ZipFile=returning("os.environ['A']"), Publish=True)

    until(lambda: back_up(server, tmp_path / "backup"))
    runnel("restore", tmp_path / "backup", "--data-dir", tmp_path / "data")
    assert not [p for p in tmp_path.rglob("*") if p.is_file() and b"hunter2" in p.read_bytes()]
    node = Node(tmp_path, *FLAGS)
    try:
        restored = new_user(node, "sts:*", **REALM).client("lambda")
        assert call(restored, name + ":1") == 2
        assert restored.get_function_configuration(FunctionName=name + ":3")["State"] == "Inactive"
        for value in "again", "changed":
            restored.update_function_configuration(FunctionName=name, Environment={"Variables": {"A": value}})
        assert call(restored, name + ":3") == "again"
        assert "publish a new version" in restored.get_function_configuration(FunctionName=name + ":2")["StateReason"]
    finally:
        node.stop()
        node.log.close()


def test_permissions(server, owner, api):
    name = create(api)
    live = api.create_alias(FunctionName=name, Name="live", FunctionVersion="$LATEST")["AliasArn"]
    guest = known_user(server, account="444455556666", region=owner.region).client("lambda")

    def outcomes(arn):  # at each node
        return {outcome(lambda: guest.invoke(FunctionName=arn, InvocationType="DryRun")) for _ in range(3)}

    assert outcomes(live) == {DENIED}
    grant = {"FunctionName": name, "Qualifier": "live", "StatementId": "guest", "Action": "lambda:InvokeFunction", "Principal": "444455556666"}
    logs = grant | {"StatementId": "logs", "Principal": "logs.amazonaws.com", "SourceArn": "arn:aws:logs:*:*:log-group:a:*", "SourceAccount": owner.account}
    statements = [json.loads(api.add_permission(**request)["Statement"]) for request in (grant, logs)]
    assert json.loads(api.get_policy(FunctionName=live)["Policy"])["Statement"] == statements
    assert statements[0]["Principal"] == {"AWS": grant["Principal"]}
    assert (outcome(lambda: api.add_permission(**grant)), outcome(lambda: api.get_policy(FunctionName=name))) == (CONFLICT, MISSING)
    until(lambda: outcomes(live) == {None})
    assert outcomes(owner.arn("lambda", name)) == {DENIED}
    assert "LogResult" not in guest.invoke(FunctionName=live, LogType="Tail")
    api.remove_permission(FunctionName=live, StatementId="guest")
    until(lambda: outcomes(live) == {DENIED})


def test_settings_are_returned(api):
    settings = {"TracingConfig": {"Mode": "Active"}, "VpcConfig": {"SubnetIds": ["s"], "SecurityGroupIds": ["g"], "Ipv6AllowedForDualStack": False}}
    name = create(api, **settings)
    assert settings.items() <= api.update_function_configuration(FunctionName=name, Timeout=5).items()
    assert "VpcConfig" not in api.update_function_configuration(FunctionName=name, VpcConfig={"SubnetIds": [], "SecurityGroupIds": []})


@pytest.mark.parametrize("runtime", ["python3.14", pytest.param("nodejs6.10", marks=pytest.mark.own_nodes)])
def test_json_logs(owner, api, runtime):
    code = returning("print('plain'), logging.info('dropped'), logging.error('a\\n' * 9000)")
    if runtime.startswith("node"):
        code = zipped("exports.handler = async () => [console.log('dropped'), console.error('a\\n'.repeat(9000))]", "app.js")
    group, logs = new_name("/shop/"), owner.client("logs")
    name = create(api, Runtime=runtime, Code={"ZipFile": code}, LoggingConfig={"LogFormat": "JSON", "ApplicationLogLevel": "WARN", "LogGroup": group})
    request = api.invoke(FunctionName=name)["ResponseMetadata"]["RequestId"]
    until(lambda: logs.describe_log_groups(logGroupNamePrefix=group)["logGroups"] and "platform.report" in str(logs.filter_log_events(logGroupName=group)))
    events = logs.filter_log_events(logGroupName=group)["events"]
    start, line, report = (json.loads(event["message"]) for event in events)
    assert (start["record"]["requestId"], report["record"]["status"]) == (request, "success")
    assert (line["level"], line["message"], line["requestId"]) == ("ERROR", "a\n" * 9000, request)
    assert f"/{name}[$LATEST]" in events[0]["logStreamName"]


def test_a_zip_file_longer_than_a_request_body(server, owner, api):
    code = zipped(padding=13 << 20)
    name = create(api, Code={"ZipFile": code})
    assert base64.b64decode(api.get_function_configuration(FunctionName=name)["CodeSha256"]) == hashlib.sha256(code).digest()
    with refused("InvalidSignatureException"):
        create(User(server, key=owner.key | {"secret": "wrong"}, **REALM).client("lambda"), Code={"ZipFile": code})


@pytest.mark.own_nodes
def test_a_function_acts_as_its_role_on_a_node_with_tls(tmp_path, monkeypatch):
    def policy(**statement):
        return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", **statement}]})

    cert, private = str(tmp_path / "cert"), str(tmp_path / "key")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", private, "-out", cert, "-subj", "/CN=node",
                    "-addext", "subjectAltName=IP:127.0.0.1"], check=True, capture_output=True)
    monkeypatch.setenv("AWS_CA_BUNDLE", cert)
    with running(*FLAGS, "--http-tls-cert", cert, "--http-tls-key", private, "--function-runtime", f"python*={sys.executable}") as node:
        user = new_user(node, "sts:*", **REALM)
        iam, api, logs = (user.client(service) for service in ("iam", "lambda", "logs"))
        trust = policy(Action="sts:AssumeRole", Principal={"Service": "lambda.amazonaws.com"})
        role = iam.create_role(RoleName="reader", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
        rights = policy(Action=["kinesis:ListStreams", "logs:*"], Resource="*", Condition={"Bool": {"aws:SecureTransport": "true"}})
        iam.put_role_policy(RoleName="reader", PolicyName="list", PolicyDocument=rights)
        with refused(DENIED):
            create(new_user(node, "iam:PassRole", **REALM).client("lambda"), Role=role)
        name = create(api, Role=role, Code={"ZipFile": returning("getattr(__import__('boto3').client('kinesis'), event['do'])()")})
        assert call(api, name, do="list_streams")["StreamNames"] == []
        assert "assumed-role/reader" in call(api, name, do="describe_limits")["errorMessage"]
        until(lambda: logs.describe_log_groups()["logGroups"] and "REPORT RequestId" in str(logs.filter_log_events(logGroupName="/aws/lambda/" + name)))

        # Without a role's session, the endpoint stays the AWS port, on which aws:SourceIp and presigned URLs may depend.
        for settings in {}, {"Role": role, "Environment": {"Variables": {"AWS_ACCESS_KEY_ID": user.key["id"]}}}:
            assert call(api, create(api, Code={"ZipFile": returning("os.environ['AWS_ENDPOINT_URL']")}, **settings)) == node.endpoint

        barred = new_user(node, ["logs:PutLogEvents", "sqs:SendMessage"], **REALM).client("lambda")
        for setting in ({"LoggingConfig": {"LogGroup": "other"}}, {"DeadLetterConfig": {"TargetArn": "arn:aws:sqs:eu-west-1:111122223333:q"}}):
            with refused(DENIED):
                barred.update_function_configuration(FunctionName=name, **setting)

        iam.delete_role_policy(RoleName="reader", PolicyName="list")
        iam.delete_role(RoleName="reader")
        assert outcome(lambda: call(api, name)) == DENIED  # although it has a process
        api.update_function_configuration(FunctionName=name, Role=role)
        with refused(DENIED) as caught:
            call(api, name)
        assert "has been deleted" in str(caught.value)
