"""A key cannot read, write or invoke through a SQL application what it may not use directly."""

import contextlib
import json
import pathlib

import pytest
from analytics import (
    COPY,
    JOIN,
    Functions,
    User,
    output,
    processor,
    reference,
    runnel,
    source,
)
from conftest import ACCOUNT, new_name, refused, until
from nodes import running

pytestmark = pytest.mark.own_nodes

DENIED = "AccessDeniedException"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with running("--auth", "strict", "--quotas", "off", *Functions(tmp_path_factory.mktemp("analytics")).flags) as node:
        yield node


def new_user(node, denied=None, on="*", account=ACCOUNT, without=None, **more):
    """Returns a user with the default policy, or one who may do everything but the actions that are denied or merely not allowed."""
    flags = []
    if denied or without:
        policy = pathlib.Path(node.directory, "policy.json")
        statements = [{"Effect": "Allow", "Action": "*", "Resource": "*"}, {"Effect": "Deny", "Action": denied, "Resource": on}]
        if without:
            statements = [{"Effect": "Allow", "NotAction": without, "Resource": "*"}]
        policy.write_text(json.dumps({"Version": "2012-10-17", "Statement": statements}))
        flags = ["--policy", policy]
    key = runnel("key", "create", "--for-account", account, "--output", "json", "--endpoint", node.grpc, *flags)
    return User(node, account=account, key=json.loads(key), **more)


@pytest.fixture(scope="module")
def owner(server):
    return new_user(server)


@contextlib.contextmanager
def denied_for(arn):
    with refused(DENIED) as caught:
        yield
    assert f"on resource: {arn} " in caught.value.response["Error"]["Message"]


def await_problem(user, name, text):
    key = {"AWS_ACCESS_KEY_ID": user.key["id"], "AWS_SECRET_ACCESS_KEY": user.key["secret"]}
    until(lambda: text in runnel("app", "describe", f"{user.account}/{user.region}/{name}", "--output", "json", "--endpoint", user.node.grpc, **key))


@pytest.mark.parametrize("version", [1, 2])
def test_each_resource_needs_its_right(server, owner, version):
    orders, results, lake = owner.arn("kinesis", "in"), owner.arn("kinesis", "out"), owner.arn("firehose", "lake")
    parse, collect = owner.arn("lambda", "parse"), owner.arn("lambda", "collect")
    definition = COPY, [source(orders, **processor(parse))], [output(results), output(lake), output(collect)], reference("tables")
    name = owner.create(*definition)
    before = owner.describe(name)
    for action, arn in [("kinesis:GetRecords", orders), ("kinesis:Put*", results), ("firehose:Put*", lake), ("lambda:InvokeFunction", parse),
                        ("lambda:InvokeFunction", collect), ("s3:GetObject", "arn:aws:s3:::tables/prices")]:
        user = new_user(server, action, arn, version=version)
        with denied_for(arn):
            user.create(*definition)
        with denied_for(arn):
            user.update(name, JOIN)
        with denied_for(arn):
            user.start(name)
    assert owner.describe(name) == before


def test_operations_need_their_own_right(server, owner):
    name = owner.create()
    arn = owner.arn("kinesisanalytics", name)
    user = new_user(server, "kinesisanalytics:*", arn)
    assert name in user.names()
    for call in (user.describe, user.start, user.stop, lambda _: user.api.list_tags_for_resource(ResourceARN=arn.replace(":aws:", ":aws-cn:"))):
        with denied_for(arn):
            call(name)


def test_a_denied_stream_stays_unreadable(server, owner):
    secret = owner.stream()
    user, lake = new_user(server, "kinesis:GetRecords", secret), owner.delivery(upstream=secret)
    for origin in (secret, secret.replace(":aws:", ":aws-cn:"), lake):
        with denied_for(secret):
            user.discover(ResourceARN=origin)
        with denied_for(secret):
            user.create(COPY, [source(origin)])
    name = owner.start(owner.create(COPY, [source(secret)]))
    with denied_for(secret):  # the windows would outlive the update
        user.update(name, InputUpdates=[{"InputId": "1.1", "KinesisStreamsInputUpdate": {"ResourceARNUpdate": user.arn("kinesis", "mine")}}])
    user.stop(name)


def test_a_delivery_stream_that_appears_later_gives_no_access_to_its_source(server, owner):
    secret, orders, results, lake = owner.stream(), owner.stream(), owner.stream(), new_name("lake")
    user = new_user(server, "kinesis:*", secret)
    reader = user.start(user.create(COPY, [source(user.arn("firehose", lake))], [output(results)]))
    writer = user.start(user.create(COPY, [source(orders)], [output(user.arn("firehose", lake))]))
    owner.delivery(lake, upstream=secret)
    owner.put(secret, {"item": "secret", "n": 1})
    user.put(orders, {"item": "forged", "n": 1})
    await_problem(user, reader, "when access was checked")
    await_problem(user, writer, "accepts no records")
    assert (owner.rows(results), owner.rows(secret)) == ([], [("secret", 1)])
    owner.update(reader)
    assert owner.rows(results, 1) == [("secret", 1)]


def test_discovery_needs_the_same_rights(server, owner):
    bucket, lake, parse = owner.bucket(prices="tea,1\n", public="tea=1"), owner.delivery(), owner.arn("lambda", "parse")
    prices = f"arn:aws:s3:::{bucket}/prices"
    user = new_user(server, ["s3:GetObject", "firehose:UpdateDestination", "lambda:*"], [prices, lake, parse])
    with denied_for(prices):
        user.discover_object(bucket)
    with denied_for(lake):
        user.discover(ResourceARN=lake)
    with denied_for(parse):
        user.discover_object(bucket, "public", **processor(parse))
    with refused("InvalidArgumentException"):
        user.discover_object(bucket, "public", **processor(parse.replace("us-east-1", "us-west-2")))
    for key in ("./prices", "/prices", f"../{bucket}/prices"):
        with refused("InvalidArgumentException"):
            user.discover_object(bucket, key)


def test_another_account_uses_only_its_own_resources(server, owner):
    guest = new_user(server, account="222222222222", region="eu-west-1")
    foreign, orders, results = owner.bucket(prices="tea,100\n"), guest.stream(), guest.stream()
    with refused("ResourceNotFoundException"):
        guest.describe(owner.create())
    with refused("InvalidArgumentException"):
        guest.create(COPY, [source(owner.stream())])
    with refused(DENIED):
        guest.discover_object(foreign)
    parse = guest.arn("lambda", "parse")
    for call in (lambda: guest.create(COPY, [source(orders, **processor(parse))]), lambda: guest.create(outputs=[output(parse)]),
                 lambda: guest.discover(ResourceARN=orders, **processor(parse))):
        with refused("InvalidArgumentException") as caught:
            call()
        assert "own account" in str(caught.value)
    name = guest.start(guest.create(JOIN, [source(orders)], [output(results)], reference(foreign)))
    guest.put(orders, {"item": "tea", "n": 2})
    await_problem(guest, name, "belongs to another account")
    own = {"BucketARNUpdate": "arn:aws:s3:::" + guest.bucket(prices="tea,3\n")}
    guest.update(name, ReferenceDataSourceUpdates=[{"ReferenceId": "2.1", "S3ReferenceDataSourceUpdate": own}])
    assert guest.rows(results, 1) == [("tea", 6)]
