"""Uploaded functions through boto3 and the AWS CLI. test_mappings.py covers event source mappings."""

import base64
import concurrent.futures
import errno
import hashlib
import io
import json
import os
import subprocess
import sys
import urllib.error
import urllib.request
import zipfile

import pytest
from analytics import (
    COPY,
    ROLE,
    Functions,
    User,
    check_shape,
    output,
    processor,
    runnel,
    source,
)
from conftest import already_applied, new_name, refused, until
from nodes import Node, running
from test_analytics_cluster import back_up
from test_analytics_strict import DENIED, denied_for, new_user
from test_cli import CLI, started
from test_firehose import bucket, objects, running_stream

pytestmark = pytest.mark.own_nodes

INVALID, MISSING, CONFLICT = "InvalidParameterValueException", "ResourceNotFoundException", "ResourceConflictException"
REALM = {"account": "111122223333", "region": "eu-west-1"}
HANDLER = """
import os, time

def handler(event, context):
    print("request", context.aws_request_id, flush=True)
    time.sleep(event.get("sleep", 0))
    if "fail" in event:
        raise ValueError(event["fail"])
    return {"event": event, "token": os.environ.get("TOKEN"), "arn": context.invoked_function_arn,
            "custom": context.client_context and context.client_context.custom}
"""
DOUBLE = """
import base64, json

def handler(event, context):
    for r in event["records"]:
        row = json.loads(base64.b64decode(r["data"]))
        r.update(result="Ok", data=base64.b64encode(json.dumps(row | {"n": 2 * row["n"]}).encode()).decode())
    return event
"""
CONNECT = """
import socket

def handler(event, context):
    return [socket.socket().connect_ex(("127.0.0.1", int(address.split(":")[-1]))) for address in event["addresses"]]
"""


def zipped(text=HANDLER, name="app.py", padding=0):
    with zipfile.ZipFile(code := io.BytesIO(), "w") as archive:
        archive.writestr(name, text)
        archive.writestr("padding", os.urandom(padding))
    return code.getvalue()


def create(api, **more):
    request = {"FunctionName": new_name("f"), "Runtime": "python3.12", "Handler": "app.handler", "Role": ROLE, "Timeout": 300, "Code": {"ZipFile": zipped()}} | more
    with already_applied(CONFLICT):
        api.create_function(**request)
    return request["FunctionName"]


def call(api, name, **event):
    return json.load(api.invoke(FunctionName=name, Payload=json.dumps(event))["Payload"])


def fetch(url, **more):
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(urllib.request.Request(url, **more)) as response:
            return response.status, response.read()
    except urllib.error.HTTPError as e:
        return e.code, e.read()


def credentials(user):
    return {"AWS_ACCESS_KEY_ID": user.key["id"], "AWS_SECRET_ACCESS_KEY": user.key["secret"]}


def logs(user, name):
    return runnel("function", "logs", name, "--region", user.region, "--endpoint", user.node.grpc, **credentials(user))


def deliver_through(user, function):
    name = new_name("lake")
    processors = [{"Type": "Lambda", "Parameters": [{"ParameterName": "LambdaArn", "ParameterValue": function}]}]
    to = bucket(name, ProcessingConfiguration={"Enabled": True, "Processors": processors})
    user.client("firehose").create_delivery_stream(DeliveryStreamName=name, ExtendedS3DestinationConfiguration=to)
    return name


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with running("--auth", "strict", "--quotas", "off", "--function-uploads", "--function-accounts", REALM["account"],
                 *Functions(tmp_path_factory.mktemp("installed")).flags) as node:
        yield node


@pytest.fixture(scope="module")
def owner(server):
    return new_user(server, "sts:*", **REALM)


@pytest.fixture(scope="module")
def api(owner):
    def check(http_response, model, **_):
        if http_response.status_code in (200, 201) and model.name not in ("Invoke", "GetFunctionCodeSigningConfig"):
            check_shape(model.output_shape, json.loads(http_response.content))

    client = owner.client("lambda")
    client.meta.events.register("after-call", check)
    return client


def test_life_cycle(owner, api):
    code = zipped()
    name = create(api, Code={"ZipFile": code}, Environment={"Variables": {"TOKEN": "a"}}, Tags={"a": "1", "b": "2"})
    arn = owner.arn("lambda", name)
    api.get_waiter("function_active_v2").wait(FunctionName=name)
    first = api.get_function(FunctionName=arn)
    config, link = first["Configuration"], first["Code"]["Location"]
    assert (config["FunctionArn"], base64.b64decode(config["CodeSha256"])) == (arn, hashlib.sha256(code).digest())
    assert fetch(link) == (200, code)
    assert {fetch(bad)[0] for bad in (link + "0", link.replace("expires=", "expires=9"), link.replace(name, "absent"))} == {403}
    assert call(api, f"{owner.account}:function:{name}:$LATEST", n=1) == {"event": {"n": 1}, "token": "a", "arn": arn, "custom": None}
    assert api.list_versions_by_function(FunctionName=name)["Versions"] == [config | {"FunctionArn": arn + ":$LATEST"}]
    assert "CodeSigningConfigArn" not in api.get_function_code_signing_config(FunctionName=name)

    api.tag_resource(Resource=arn, Tags={'c"': "3"})
    api.untag_resource(Resource=arn, TagKeys=["a", "absent"])
    assert api.list_tags(Resource=arn)["Tags"] == {"b": "2", 'c"': "3"}
    api.update_function_configuration(FunctionName=name, Environment={}, RevisionId=config["RevisionId"], Layers=[], VpcConfig={"SubnetIds": []})
    api.update_function_code(FunctionName=name, ZipFile=zipped("broken"), DryRun=True)
    assert call(api, name)["token"] is None
    with refused("PreconditionFailedException"):
        api.update_function_code(FunctionName=name, ZipFile=code, RevisionId=config["RevisionId"])

    large = zipped("exports.handler = async () => 'node'", "app.js", padding=2_500_000)
    api.update_function_code(FunctionName=name, S3Bucket=owner.bucket(code=large), S3Key="code")
    api.update_function_configuration(FunctionName=name, Runtime="nodejs22.x")
    api.get_waiter("function_updated_v2").wait(FunctionName=name)
    assert call(api, name) == "node"
    assert fetch(link)[0] == 403
    assert fetch(api.get_function(FunctionName=name)["Code"]["Location"]) == (200, large)

    other = create(api)
    pages = api.get_paginator("list_functions").paginate(PaginationConfig={"PageSize": 1})
    assert {name, other} <= set(pages.search("Functions[].FunctionName"))
    api.delete_function(FunctionName=name)
    for operation in (api.get_function, api.invoke, api.delete_function, api.update_function_configuration):
        with refused(MISSING):
            operation(FunctionName=name)


def test_invocation_types(owner, api):
    name = create(api)
    context = base64.b64encode(json.dumps({"custom": {"k": "é"}}, indent=1, ensure_ascii=False).encode()).decode()
    response = api.invoke(FunctionName=name, LogType="Tail", ClientContext=context)
    assert json.load(response["Payload"])["custom"] == {"k": "é"}
    assert f"request {response['ResponseMetadata']['RequestId']}" in base64.b64decode(response["LogResult"]).decode()
    response = api.invoke(FunctionName=name, Payload='{"fail": "no"}')
    assert (response["StatusCode"], response["FunctionError"], json.load(response["Payload"])["errorType"]) == (200, "Unhandled", "ValueError")
    assert api.invoke(FunctionName=name, InvocationType="DryRun")["StatusCode"] == 204

    api.put_function_concurrency(FunctionName=name, ReservedConcurrentExecutions=0)
    assert api.get_function_concurrency(FunctionName=name)["ReservedConcurrentExecutions"] == 0
    response = api.invoke(FunctionName=name, InvocationType="Event")
    line = f"request {response['ResponseMetadata']['RequestId']}"
    assert response["StatusCode"] == 202 and line not in logs(owner, name)
    api.delete_function_concurrency(FunctionName=name)
    until(lambda: line in logs(owner, name))


def test_bad_requests_change_nothing(owner, api):
    name = create(api)
    before = api.list_functions()["Functions"]
    for code, text, members in [
        (CONFLICT, "already exist", {"FunctionName": name}),
        ("ValidationException", "function name", {"FunctionName": "a/b"}),
        (INVALID, "zip", {"Code": {"ZipFile": b"text"}}),
        (INVALID, "../app.py", {"Code": {"ZipFile": zipped(name="../app.py")}}),
        (INVALID, "either", {"Code": {}}),
        (INVALID, "Cannot read the code", {"Code": {"S3Bucket": owner.bucket(), "S3Key": "absent"}}),
        (INVALID, "Code.ImageUri", {"Code": {"ImageUri": "image"}}),
        ("RequestEntityTooLargeException", "50 MiB", {"Code": {"ZipFile": bytes(51 << 20)}}),
        (INVALID, "--function-runtime", {"Runtime": "dotnet8"}),
        (INVALID, "Timeout", {"Timeout": 901}),
        (INVALID, "LogFormat JSON", {"LoggingConfig": {"SystemLogLevel": "WARN"}}),
        (INVALID, "Layers", {"Layers": ["layer"]}),
        (INVALID, "--sqs-endpoint", {"DeadLetterConfig": {"TargetArn": "arn:aws:sqs:eu-west-1:111122223333:q"}}),
        (INVALID, "tags", {"Tags": {str(i): "" for i in range(51)}}),
        (INVALID, "4096", {"Environment": {"Variables": {"A": "hunter2" * 600}}}),
        (INVALID, "NUL", {"Environment": {"Variables": {"A": "hunter2\0"}}}),
        (INVALID, "AWS_LAMBDA_RUNTIME_API", {"Environment": {"Variables": {"AWS_LAMBDA_RUNTIME_API": "hunter2"}}}),
    ]:
        with refused(code) as caught:
            create(api, **members)
        assert text in str(caught.value) and "hunter2" not in str(caught.value)
    for code, members in [
        ("InvalidRequestContentException", {"Payload": "{"}),
        ("InvalidRequestContentException", {"ClientContext": "W10="}),
        ("RequestTooLargeException", {"Payload": json.dumps("x" * (6 << 20))}),
        ("RequestTooLargeException", {"Payload": json.dumps("x" * (1 << 20)), "InvocationType": "Event"}),
        ("ValidationException", {"InvocationType": "Later"}),
        (MISSING, {"Qualifier": "live"}),
    ]:
        with refused(code):
            api.invoke(FunctionName=name, **members)
    for code, qualifier in [(MISSING, "1"), (INVALID, "$LATEST")]:
        with refused(code):
            api.delete_function(FunctionName=name, Qualifier=qualifier)
    assert api.list_functions()["Functions"] == before


def test_rights(server, owner, api):
    name = create(api, Environment={"Variables": {"TOKEN": "a"}})
    arn, ordinary = owner.arn("lambda", name), new_user(server, **REALM).client("lambda")
    assert call(ordinary, name)["token"] == "a"
    ordinary.update_function_configuration(FunctionName=name, Timeout=200, Handler="app.handler")
    for operation, members in [
        (ordinary.update_function_code, {"ZipFile": zipped()}),
        (ordinary.update_function_configuration, {"Handler": "app.other"}),
        (ordinary.update_function_configuration, {"Runtime": "nodejs22.x"}),
        (ordinary.update_function_configuration, {"Environment": {}}),
        (lambda **_: create(ordinary), {}),
    ]:
        with refused(DENIED) as caught:
            operation(FunctionName=name, **members)
        assert "runnel:UploadFunctionCode" in str(caught.value)
    with refused(DENIED) as caught:
        create(new_user(server, "sts:*", account="444455556666").client("lambda"))
    assert "--function-accounts" in str(caught.value)

    barred = new_user(server, "lambda:*", arn, **REALM).client("lambda")
    for spelling in (name, arn + ":$LATEST", arn.replace(":aws:", ":aws-cn:")):
        with denied_for(arn):
            call(barred, spelling)
    assert [f.get("Environment") for f in barred.list_functions()["Functions"] if f["FunctionName"] == name] == [None]
    with refused(DENIED):
        create(new_user(server, "s3:GetObject", **REALM).client("lambda"), Code={"S3Bucket": owner.bucket(code=zipped()), "S3Key": "code"})
    for code, realm in [(DENIED, {"region": owner.region}), (MISSING, {"account": owner.account})]:
        stranger = new_user(server, "sts:*", **realm).client("lambda")
        assert stranger.list_functions()["Functions"] == []
        with refused(code):
            call(stranger, arn)


def test_delivery_and_sql_use_an_uploaded_function(server, owner, api):
    arn = owner.arn("lambda", create(api, Code={"ZipFile": zipped(DOUBLE)}))
    with denied_for(arn):
        deliver_through(new_user(server, "lambda:InvokeFunction", **REALM), arn)
    with refused("InvalidArgumentException"):
        deliver_through(new_user(server), arn)
    lake, orders, results = deliver_through(owner, arn), owner.stream(), owner.stream()
    running_stream(owner.client("firehose"), lake)
    for to in (orders, owner.arn("firehose", lake)):
        owner.put(to, {"item": "tea", "n": 2})
    owner.start(owner.create(COPY, [source(orders, **processor(arn))], [output(results)]))
    assert set(owner.rows(results, 1)) == {("tea", 4)}
    until(lambda: b'"n": 4' in b"".join(objects(server, lake).values()))


def test_delivery_over_grpc_needs_the_right_to_invoke(server, owner, api, tmp_path, capfd):
    arn, name, file = owner.arn("lambda", create(api)), new_name("lake"), tmp_path / "destination.json"
    processors = [{"Type": "Lambda", "Parameters": [{"ParameterName": "LambdaArn", "ParameterValue": arn}]}]
    barred = new_user(server, "lambda:InvokeFunction", **REALM)
    for verb, member in [("create", "ExtendedS3DestinationConfiguration"), ("update", "ExtendedS3DestinationUpdate")]:
        file.write_text(json.dumps({member: bucket(name, ProcessingConfiguration={"Enabled": True, "Processors": processors})}))
        command = "delivery", verb, f"{owner.account}/{owner.region}/{name}", "--destination", file, "--endpoint", server.grpc
        with pytest.raises(subprocess.CalledProcessError):
            runnel(*command, **credentials(barred))
        assert "lambda:InvokeFunction" in capfd.readouterr().err
        runnel(*command, **credentials(owner))


@pytest.mark.skipif(sys.platform != "linux", reason="needs Landlock")
def test_functions_reach_only_the_aws_ports_of_a_cluster():
    with running("--nodes", "3", "--function-uploads") as cluster:
        def private_addresses():
            try:
                status = json.loads(runnel("cluster", "status", "--output", "json", "--endpoint", cluster.grpc))
            except subprocess.CalledProcessError:
                return []
            return [n[kind] for n in status["nodes"] for kind in ("grpc", "admin", "peer") if n.get(kind)]

        api = User(cluster).client("lambda")
        name, private = create(api, Code={"ZipFile": zipped(CONNECT)}), set()
        until(lambda: private.update(private_addresses()) or len(private) == 9)
        until(lambda: call(api, name, addresses=[*private, *cluster.endpoints]) == [errno.EACCES] * 9 + [0] * 3)


def test_without_local_operators(capfd):
    with running("--auth", "strict") as node:
        key, ordinary = new_user(node, "sts:*").key, new_user(node)
        node.stop()
        node.flags += ("--local-operators", "off", "--function-uploads")
        node.start()
        operator = User(node, key=key)
        for environment, reason in [({"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": ""}, "not signed"), (credentials(ordinary), "runnel:CreateKey")]:
            with pytest.raises(subprocess.CalledProcessError):
                runnel("key", "create", "--endpoint", node.grpc, **environment)
            assert reason in capfd.readouterr().err
        runnel("key", "create", "--endpoint", node.grpc, **credentials(operator))
        api = operator.client("lambda")
        assert call(api, create(api, Code={"ZipFile": zipped(CONNECT)}), addresses=[node.grpc]) == [0]


def test_installed_functions_are_for_the_clusters_account(server, owner, api):
    home = new_user(server, "sts:*").client("lambda")
    assert call(home, "parse", records=[]) == {"records": []}
    assert home.invoke(FunctionName="parse")["FunctionError"] == "Unhandled"
    with refused(CONFLICT):
        create(home, FunctionName="parse")
    with refused(MISSING):
        call(api, "parse")
    with refused("InvalidArgumentException"):
        deliver_through(owner, owner.arn("lambda", "parse"))
    user = new_user(server, without="lambda:*")  # keys of the last release have no lambda: action
    deliver_through(user, user.arn("lambda", "parse"))


def test_cli(server, tmp_path):
    key = new_user(server, "sts:*").key
    (tmp_path / "code.zip").write_bytes(zipped())
    with started(AWS_ACCESS_KEY_ID=key["id"], AWS_SECRET_ACCESS_KEY=key["secret"]) as process:
        aws, named = CLI(process, server.endpoints), ("--function-name", "cli")
        aws("create-function", *named, "--runtime", "python3.12", "--handler", "app.handler", "--role", ROLE, "--timeout", "300",
            "--zip-file", f"fileb://{tmp_path}/code.zip", service="lambda")
        aws("wait", "function-active", *named, service="lambda")
        aws("invoke", *named, "--payload", '{"n": 1}', str(tmp_path / "out"), service="lambda")
        assert json.loads((tmp_path / "out").read_text())["event"] == {"n": 1}
        aws("delete-function", *named, service="lambda")
        aws("get-function", *named, service="lambda", fails=MISSING)


def test_web_pages_cannot_upload(tmp_path):
    body = json.dumps({"FunctionName": "f", "Runtime": "python3.12", "Handler": "app.handler", "Code": {"ZipFile": base64.b64encode(zipped()).decode()}}).encode()
    with running("--auth", "off", "--function-uploads", "--cors-origin", "http://listed.test") as node:
        url = node.endpoint + "/2015-03-31/functions"
        for headers in ({"Origin": "https://page.test"}, {"Origin": "null"}, {"Origin": "http://page.test", "Host": "page.test"}):
            assert fetch(url, data=body, headers=headers)[0] == 403
        assert fetch(url, headers={"Host": "page.test", "User-Agent": "Mozilla/5.0 Gecko/20100101 Firefox/140.0"})[0] == 403
        assert fetch(url, data=body)[0] == 201
        for path in ("", "/f", "/f/configuration", "/f/versions"):  # a page can choose its User-Agent
            status, text = fetch(url + path, headers={"Host": "page.test"})
            assert status == 403 and b"--cors-origin" in text
            for host in ("runnel:4567", "runnel.default.svc", "host.docker.internal", "listed.test"):
                assert fetch(url + path, headers={"Host": host})[0] == 200
        with pytest.raises(subprocess.CalledProcessError) as caught:
            runnel("dev", "--data-dir", tmp_path, *node.addresses(), "--function-uploads", "--cors-origin", "*")
        assert caught.value.returncode == 2


def test_hanging_invocations_delay_neither_puts_nor_shutdown(monkeypatch):
    monkeypatch.setenv("GOMEMLIMIT", "256MiB")
    with concurrent.futures.ThreadPoolExecutor(4) as pool, running("--quotas", "off", "--function-uploads") as node:
        user, api = User(node), node.client("lambda", read_timeout=900)
        name = create(user.client("lambda"), Timeout=900)
        for count in (1, 2, 3, 4):  # more large bodies than the AWS port holds at once
            pool.submit(call, api, name, sleep=900, padding="x" * (2 << 20))
            until(lambda count=count: logs(user, name).count("request ") >= count)
        assert user.kinesis.put_records(StreamName=user.stream().split("/")[1], Records=[{"PartitionKey": "k", "Data": bytes(1_000_000)}] * 2)["FailedRecordCount"] == 0
        api.put_function_concurrency(FunctionName=name, ReservedConcurrentExecutions=0)
        with refused("TooManyRequestsException"):
            call(api, name)


def test_three_nodes_and_a_restore(tmp_path):
    with running("--nodes", "3", "--function-uploads", "--log-level", "debug") as cluster:
        api = User(cluster, **REALM).client("lambda")
        plain, secret = create(api, Code={"ZipFile": zipped(padding=1_500_000)}), create(api)
        for token in ("first", "hunter2"):  # every node sees an update at once
            api.update_function_configuration(FunctionName=secret, Environment={"Variables": {"TOKEN": token}})
            assert [call(api, secret)["token"] for _ in range(3)] == [token] * 3
        until(lambda: back_up(cluster, tmp_path / "backup"))
        assert "hunter2" not in cluster.said()
    runnel("restore", tmp_path / "backup", "--data-dir", tmp_path / "data")
    assert not [p for p in tmp_path.rglob("*") if p.is_file() and b"hunter2" in p.read_bytes()]

    node = Node(tmp_path)
    try:
        api = User(node, **REALM).client("lambda")
        for attempt in (lambda: create(api), lambda: call(api, plain)):
            with refused(INVALID) as caught:
                attempt()
            assert "--function-uploads" in str(caught.value)
        node.stop()
        node.flags = ("--function-uploads",)
        node.start()
        api = User(node, **REALM).client("lambda")
        assert call(api, plain, n=1)["event"] == {"n": 1}
        assert api.update_function_configuration(FunctionName=secret, Timeout=200)["State"] == "Inactive"
        with refused(CONFLICT) as caught:
            call(api, secret)
        assert "Set TOKEN again" in str(caught.value)
        api.update_function_configuration(FunctionName=secret, Environment={"Variables": {"TOKEN": "new"}})
        assert call(api, secret)["token"] == "new"
    finally:
        node.stop()
        node.log.close()
