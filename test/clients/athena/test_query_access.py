"""Under strict authentication, queries and their results need rights on the workgroup, the tables and the objects."""

import json
import pathlib

import pytest
from analytics import runnel
from conftest import ACCOUNT, refused
from nodes import running
from queries import INVALID, TOTAL_ROWS, TOTALS, Analyst, needs_duckdb
from walkthrough import blocks

pytestmark = needs_duckdb
DENIED = "AccessDeniedException"


def new_analyst(node, *statements, account=ACCOUNT, **more):
    flags = []
    if statements:
        flags = ["--policy", pathlib.Path(node.directory, "policy.json")]
        flags[1].write_text(json.dumps({"Version": "2012-10-17", "Statement": statements}))
    key = runnel("key", "create", "--for-account", account, "--output", "json", "--endpoint", node.grpc, *flags)
    return Analyst(node, account=account, key=json.loads(key), **more)


def without(owner, action, resource="*"):
    return new_analyst(owner.node, {"Effect": "Allow", "Action": "*", "Resource": "*"}, {"Effect": "Deny", "Action": action, "Resource": resource})


@pytest.fixture(scope="module")
def owner():
    with running("--auth", "strict") as node:
        yield new_analyst(node).shop()


def test_the_policy_in_the_manual(owner):
    [policy] = [json.loads(text) for language, text in blocks("docs/services/query/overview.md") if language == "json"]
    user = new_analyst(owner.node, *policy["Statement"])
    assert user.result(user.run(TOTALS, "shop")) == TOTAL_ROWS
    assert "glue:DeleteTable" in user.failure("DROP TABLE orders", "shop")


def test_a_workgroup_guards_what_is_in_it(owner):
    group = owner.workgroup()
    query = owner.run(TOTALS, "shop", WorkGroup=group)
    saved = owner.athena.create_named_query(Name="n", Database="shop", QueryString=TOTALS, WorkGroup=group)["NamedQueryId"]
    user = without(owner, "athena:*", f"arn:aws:athena:us-east-1:{ACCOUNT}:workgroup/{group}")
    api, own = user.athena, user.run("SHOW DATABASES")
    for call in (api.get_query_execution, api.get_query_results, api.get_query_result_stream, api.get_query_runtime_statistics, api.stop_query_execution):
        with refused(DENIED):
            call(QueryExecutionId=query)
    for call in (api.get_work_group, api.delete_work_group, api.list_query_executions, api.list_named_queries, api.list_prepared_statements):
        with refused(DENIED):
            call(WorkGroup=group)
    for call in (api.get_named_query, api.delete_named_query):
        with refused(DENIED):
            call(NamedQueryId=saved)
    with refused(DENIED):
        user.submit("SELECT 1", WorkGroup=group)
    assert [q["QueryExecutionId"] for q in api.batch_get_query_execution(QueryExecutionIds=[query, own])["QueryExecutions"]] == [own]
    assert api.batch_get_named_query(NamedQueryIds=[saved])["NamedQueries"] == []


@pytest.mark.parametrize(("action", "sql"), [
    ("glue:GetTable", TOTALS), ("s3:GetObject", TOTALS), ("s3:ListBucket", TOTALS),
    ("athena:CreatePreparedStatement", "PREPARE p FROM SELECT 1"), ("athena:GetPreparedStatement", "EXECUTE p"),
])
def test_a_query_has_its_callers_rights(owner, action, sql):
    assert action in without(owner, action).failure(sql, "shop")


def test_results_in_a_bucket_need_rights_on_the_object(owner):
    user = without(owner, "s3:*", "arn:aws:s3:::shop/private/*")
    with refused(DENIED):
        user.submit("SELECT 1", output="s3://shop/private/")
    for sql in (TOTALS, "SHOW TABLES"):
        query = owner.run(sql, "shop", "s3://shop/private/")
        for call in (user.athena.get_query_results, user.athena.get_query_result_stream):
            with refused(DENIED):
                call(QueryExecutionId=query)


def test_metadata_needs_rights_in_glue(owner):
    user = without(owner, "glue:*", f"arn:aws:glue:us-east-1:{ACCOUNT}:table/shop/orders")
    with refused(DENIED):
        user.athena.get_table_metadata(CatalogName="AwsDataCatalog", DatabaseName="SHOP", TableName="Orders")


def test_another_account_and_region(owner):
    query = owner.run(TOTALS, "shop")
    other = new_analyst(owner.node, account="111111111111").shop("market")
    assert other.result(other.run(TOTALS, "market", "s3://market/results/")) == TOTAL_ROWS
    with refused(DENIED):
        other.submit("SELECT 1", output="s3://shop/")
    arn = "arn:aws:athena:us-east-1:111111111111:workgroup/primary"
    assert other.athena.list_tags_for_resource(ResourceARN=arn)["Tags"] == []
    for stranger in (other, new_analyst(owner.node, region="eu-west-1")):
        with refused(INVALID, f"QueryExecution {query} was not found"):
            stranger.result(query)
