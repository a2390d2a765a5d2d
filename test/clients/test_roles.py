"""IAM and STS through boto3. The Go tests of service/iamsvc cover web identities, binding and node failures."""

import json
import subprocess

import pytest
from analytics import SESSION, runnel
from botocore.config import Config
from conftest import ACCOUNT, new_name, refused
from nodes import Node, running

GUEST = "222222222222"
AWS = "arn:aws:iam::aws:policy/"
TAGS = [{"Key": "team", "Value": "a b"}, {"Key": "チーム", "Value": ""}]


def statement(action, effect="Allow", **more):
    return {"Effect": effect, "Action": action} | ({} if "Principal" in more else {"Resource": "*"}) | more


def document(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": statements})


def trust(account=ACCOUNT, **more):
    return document(statement("sts:AssumeRole", Principal={"AWS": account}, **more))


def client(node, key, service):
    return SESSION.client(service, "eu-west-1", endpoint_url=node.endpoint, aws_access_key_id=key["id"], aws_secret_access_key=key["secret"],
                          aws_session_token=key.get("token"), config=Config(retries={"total_max_attempts": 3}))


def assume(node, key, arn, **more):
    c = client(node, key, "sts").assume_role(RoleArn=arn, RoleSessionName="test", **more)["Credentials"]
    return {"id": c["AccessKeyId"], "secret": c["SecretAccessKey"], "token": c["SessionToken"]}


def listed(iam, operation, member, **params):
    return [item for page in iam.get_paginator(operation).paginate(**params, PaginationConfig={"PageSize": 1}) for item in page[member]]


@pytest.fixture(scope="module")
def iam(node):
    return node.client("iam")


def test_role(iam):
    name, path = new_name("Role"), f"/{new_name()}/"
    role = iam.create_role(RoleName=name, Path=path, AssumeRolePolicyDocument=trust(), Description="<é>", Tags=TAGS)["Role"]
    assert (role["Arn"], role["AssumeRolePolicyDocument"]) == (f"arn:aws:iam::{ACCOUNT}:role{path}{name}", json.loads(trust()))
    assert listed(iam, "list_role_tags", "Tags", RoleName=name) == TAGS
    with refused("EntityAlreadyExists"):
        iam.create_role(RoleName=name.lower(), AssumeRolePolicyDocument=trust())
    with refused("ValidationError"):
        iam.create_role(RoleName="bounded", AssumeRolePolicyDocument=trust(), PermissionsBoundary=AWS + "ReadOnlyAccess")
    with refused("MalformedPolicyDocument", "PolicyDocument: Statement[0]: Principal is missing"):
        iam.update_assume_role_policy(RoleName=name, PolicyDocument=document(statement("sts:AssumeRole")))
    iam.update_role(RoleName=name, MaxSessionDuration=7200)
    iam.untag_role(RoleName=name, TagKeys=["team"])
    assert iam.get_role(RoleName=name.upper())["Role"] == role | {"MaxSessionDuration": 7200, "Tags": TAGS[1:]}
    assert [r["RoleName"] for r in listed(iam, "list_roles", "Roles", PathPrefix=path)] == [name]

    text = document(statement("s3:*", Resource="arn:aws:s3:::b/a+b %20"))
    for inline in "b", "a":
        iam.put_role_policy(RoleName=name, PolicyName=inline, PolicyDocument=text)
    assert listed(iam, "list_role_policies", "PolicyNames", RoleName=name) == ["a", "b"]
    assert iam.get_role_policy(RoleName=name, PolicyName="a")["PolicyDocument"] == json.loads(text)
    for inline in "a", "b":
        with refused("DeleteConflict"):
            iam.delete_role(RoleName=name)
        iam.delete_role_policy(RoleName=name, PolicyName=inline)
    iam.delete_role(RoleName=name)
    with refused("NoSuchEntity"):
        iam.get_role(RoleName=name)


def test_managed_policy(iam):
    name, text = new_name(), document(statement("s3:*"))
    iam.create_role(RoleName=name, AssumeRolePolicyDocument=trust())
    arn = iam.create_policy(PolicyName=name, Path="/app/", PolicyDocument=text)["Policy"]["Arn"]
    attached = [AWS + "service-role/AWSLambdaBasicExecutionRole", AWS + "AmazonRekognitionFullAccess", arn]
    for each in attached * 2:
        iam.attach_role_policy(RoleName=name, PolicyArn=each)
    for missing in arn.replace("/app", ""), arn.replace(ACCOUNT, GUEST), AWS + "AWSLambdaBasicExecutionRole", "/" * 20:
        with refused("NoSuchEntity"):
            iam.attach_role_policy(RoleName=name, PolicyArn=missing)
    assert [p["PolicyArn"] for p in listed(iam, "list_attached_role_policies", "AttachedPolicies", RoleName=name)] == attached
    assert {p["Arn"] for p in listed(iam, "list_policies", "Policies", OnlyAttached=True)} >= set(attached)
    assert [r["RoleName"] for r in iam.list_entities_for_policy(PolicyArn=arn)["PolicyRoles"]] == [name]
    assert "grants nothing" in iam.get_policy(PolicyArn=attached[1])["Policy"]["Description"]
    with refused("DeleteConflict"):
        iam.delete_policy(PolicyArn=arn)

    for number in 2, 3, 4, 5:
        iam.create_policy_version(PolicyArn=arn, PolicyDocument=text, SetAsDefault=number == 4)
    with refused("LimitExceeded"):
        iam.create_policy_version(PolicyArn=arn, PolicyDocument=text)
    with refused("DeleteConflict"):
        iam.delete_policy_version(PolicyArn=arn, VersionId="v4")
    for number in 1, 2, 3, 5:
        iam.delete_policy_version(PolicyArn=arn, VersionId=f"v{number}")
    iam.create_policy_version(PolicyArn=arn, PolicyDocument=text)
    assert [(v["VersionId"], v["IsDefaultVersion"]) for v in listed(iam, "list_policy_versions", "Versions", PolicyArn=arn)] == [("v6", False), ("v4", True)]
    iam.delete_policy_version(PolicyArn=arn, VersionId="v6")
    iam.detach_role_policy(RoleName=name, PolicyArn=arn)
    iam.delete_policy(PolicyArn=arn)
    with refused("NoSuchEntity"):
        iam.get_policy(PolicyArn=arn)


@pytest.mark.own_nodes
def test_a_session_carries_its_account_outside_strict_mode(node):
    anyone, name = {"id": "anyone", "secret": "any"}, new_name()
    role = client(node, anyone | {"id": GUEST}, "iam").create_role(RoleName=name, Path="/app/", AssumeRolePolicyDocument=trust(GUEST))["Role"]
    session = assume(node, anyone, role["Arn"])
    who = client(node, session, "sts").get_caller_identity()
    assert (who["Account"], who["UserId"], who["Arn"]) == (GUEST, role["RoleId"] + ":test", f"arn:aws:sts::{GUEST}:assumed-role/{name}/test")
    for unsupported in {"Policy": document(statement("s3:*"))}, {"Tags": TAGS}, {"DurationSeconds": 3601}:
        with refused("ValidationError"):
            assume(node, anyone, role["Arn"], **unsupported)
    with refused("AccessDenied"):
        assume(node, anyone, role["Arn"].replace("/app", ""))


@pytest.mark.own_nodes
def test_strict_mode_and_restore(tmp_path):
    with running("--auth", "strict") as node:
        def key(*flags):
            return json.loads(runnel("key", "create", *flags, "--output", "json", "--endpoint", node.grpc))

        (tmp_path / "policy").write_text(document(statement(["iam:*", "sts:*"]), statement("iam:*", "Deny", Resource="arn:aws:iam::*:role/prod/*")))
        iam, guest = client(node, key("--operator"), "iam"), key("--for-account", GUEST, "--policy", tmp_path / "policy")
        guarded = trust(GUEST, Condition={"StringEquals": {"sts:ExternalId": "id"}})
        arn = iam.create_role(RoleName="reader", Path="/prod/", AssumeRolePolicyDocument=guarded)["Role"]["Arn"]
        for other in key(), key("--policy", tmp_path / "policy"):
            with refused("AccessDenied"):
                client(node, other, "iam").delete_role(RoleName="READER")
        for caller, external in (guest, "wrong"), (key("--for-account", GUEST), "id"), (key("--operator"), "id"):
            with refused("AccessDenied"):
                assume(node, caller, arn, ExternalId=external)

        session = assume(node, guest, arn, ExternalId="id")
        variables = {"AWS_ACCESS_KEY_ID": session["id"], "AWS_SECRET_ACCESS_KEY": session["secret"], "AWS_SESSION_TOKEN": session["token"]}
        with pytest.raises(subprocess.CalledProcessError):
            runnel("stream", "list", "--endpoint", node.grpc, **variables)
        own = iam.create_policy(PolicyName="limits", PolicyDocument=document(statement("s3:*", "Deny")))["Policy"]["Arn"]
        for policy in own, iam.get_policy(PolicyArn=AWS + "ReadOnlyAccess")["Policy"]["Arn"]:
            iam.attach_role_policy(RoleName="reader", PolicyArn=policy)
        runnel("stream", "list", "--endpoint", node.grpc, **variables)
        iam.create_policy_version(PolicyArn=own, PolicyDocument=document(statement("kinesis:*", "Deny")), SetAsDefault=True)
        with refused("AccessDeniedException"):
            client(node, session, "kinesis").list_streams()
        iam.set_default_policy_version(PolicyArn=own, VersionId="v1")
        runnel("backup", tmp_path / "backup", "--endpoint", node.grpc)

    runnel("restore", tmp_path / "backup", "--data-dir", tmp_path / "data")
    node = Node(str(tmp_path), "--auth", "strict")
    try:
        with refused("UnrecognizedClientException"):
            client(node, session, "kinesis").list_streams()
        session = assume(node, key("--for-account", GUEST, "--policy", tmp_path / "policy"), arn, ExternalId="id")
        assert client(node, session, "kinesis").list_streams()["StreamNames"] == []
        with refused("AccessDenied"):
            client(node, session, "s3").list_buckets()
    finally:
        node.stop()
