"""The Athena API through boto3. run.sh runs this file with two versions of botocore, one for each wire protocol."""

import os
import uuid

import pytest
from conftest import ACCOUNT, refused, until
from nodes import shared
from queries import ENDLESS, INVALID, TOTAL_ROWS, TOTALS, Analyst, needs_duckdb

pytestmark = needs_duckdb


@pytest.fixture(scope="module")
def user():
    with shared("--query-concurrency", "1", "--query-result-size", "8MiB") as node:
        yield Analyst(node).shop()


@pytest.fixture
def athena(user):
    return user.athena


def listed(athena, operation, member, **more):
    pages = [getattr(athena, operation)(MaxResults=1, **more)]
    while token := pages[-1].get("NextToken"):
        pages.append(getattr(athena, operation)(MaxResults=1, NextToken=token, **more))
    assert all(len(page[member]) <= 1 for page in pages)
    return [item for page in pages for item in page[member]]


def test_the_expected_protocol_is_tested(athena):
    assert athena.meta.service_model.protocol == os.environ.get("RUNNEL_ATHENA_PROTOCOL", "json")


def test_a_query_and_its_statistics(user, athena):
    query = user.run(TOTALS, "shop")
    assert user.result(query) == TOTAL_ROWS
    columns = athena.get_query_results(QueryExecutionId=query)["ResultSet"]["ResultSetMetadata"]["ColumnInfo"]
    assert [(c["Name"], c["Type"]) for c in columns] == [("item", "varchar"), ("total", "bigint")]
    got = user.execution(query)
    assert (got["Query"], got["WorkGroup"], got["StatementType"], got["SubstatementType"]) == (TOTALS, "primary", "DML", "SELECT")
    assert got["EngineVersion"]["EffectiveEngineVersion"] == "DuckDB"
    stored = sum(o["Size"] for o in user.s3.list_objects_v2(Bucket="shop", Prefix="orders/")["Contents"])
    assert got["Statistics"]["DataScannedInBytes"] == stored
    assert athena.get_query_runtime_statistics(QueryExecutionId=query)["QueryRuntimeStatistics"]["Rows"]["OutputRows"] == 2


@pytest.mark.parametrize("output", [None, "s3://shop/results"])
def test_pages(user, athena, output):
    query = user.run("""SELECT range AS n, NULL::VARCHAR AS a, '' AS b, E'"é",\\r\\n' AS "c,""d" FROM range(2000) ORDER BY 1""", output=output)
    assert user.result(query) == [["n", "a", "b", 'c,"d']] + [[str(n), None, "", '"é",\r\n'] for n in range(2000)]
    page = athena.get_query_results(QueryExecutionId=query, MaxResults=3)
    assert len(page["ResultSet"]["Rows"]) == 3
    for token in ("???", "abcd", page["NextToken"]):
        with refused(INVALID, "The NextToken is not valid."):
            athena.get_query_results(QueryExecutionId=user.run("SHOW DATABASES"), NextToken=token)


@pytest.mark.own_nodes
def test_large_rows_shorten_pages_and_large_results_fail(user, athena):
    sql = "SELECT repeat('x', 1000000) FROM range({})"
    query = user.run(sql.format(7))
    assert "NextToken" in athena.get_query_results(QueryExecutionId=query)
    assert len(user.result(query)) == 8
    assert "--query-result-size" in user.failure(sql.format(9), output="s3://shop/large/")
    assert user.s3.list_objects_v2(Bucket="shop", Prefix="large/")["KeyCount"] == 0


def test_result_files(user):
    query = user.run("""SELECT 1 AS a, NULL AS b, 'x"y' AS c""", output="s3://shop/results/")
    location = user.execution(query)["ResultConfiguration"]["OutputLocation"]
    assert location == f"s3://shop/results/{query}.csv"
    assert user.read(location) == '"a","b","c"\n"1",,"x""y"\n'
    user.s3.put_object(Bucket="shop", Key=f"results/{query}.csv", Body='"a","b","c"\n')
    with refused(INVALID):
        user.result(query)

    query = user.run("SHOW PARTITIONS orders", "shop", "s3://shop/results/")
    assert user.read(f"s3://shop/results/{query}.txt") == "day=2026-01-01\nday=2026-01-02\n"
    assert user.result(query) == [["day=2026-01-01"], ["day=2026-01-02"]]


@pytest.mark.parametrize("output", [None, "s3://shop/results"])
def test_manifest(user, athena, output):
    folder = uuid.uuid4().hex
    query = user.run(f"UNLOAD (SELECT * FROM orders) TO 's3://shop/{folder}/' WITH (format = 'PARQUET', partitioned_by = ARRAY['day'])", "shop", output)
    written = [[f"s3://shop/{o['Key']}"] for o in user.s3.list_objects_v2(Bucket="shop", Prefix=folder)["Contents"]]
    assert len(written) == 2
    assert sorted(user.result(query, QueryResultType="DATA_MANIFEST", PaginationConfig={"PageSize": 1})) == written
    assert athena.get_query_results(QueryExecutionId=query)["UpdateCount"] == 3


def test_invalid_sql_starts_and_fails(user):
    query = user.submit("SELECT nope FROM orders", "shop")
    error = user.outcome(query)["AthenaError"]
    assert (error["ErrorCategory"], error["Retryable"]) == (2, False) and "nope" in error["ErrorMessage"]
    with refused(INVALID, "Query did not finish successfully. Final query state: FAILED"):
        user.result(query)


@pytest.mark.parametrize(("members", "named"), [
    ({"WorkGroup": "absent"}, "absent"),
    ({"output": "/tmp/results"}, "s3://"),
    ({"output": "s3://absent/"}, "absent"),
    ({"output": "s3://shop/../results"}, ".."),
    ({"QueryExecutionContext": {"Catalog": "other"}}, "other"),
    ({"ResultConfiguration": {"EncryptionConfiguration": {"EncryptionOption": "SSE_S3"}}}, "EncryptionConfiguration"),
    ({"ResultConfiguration": {"ExpectedBucketOwner": "111111111111"}}, "ExpectedBucketOwner"),
    ({"ExecutionParameters": ["1" * 1000] * 1000}, "too large"),
])
def test_a_rejected_request_starts_nothing(user, athena, members, named):
    before = athena.list_query_executions()["QueryExecutionIds"]
    with refused(INVALID) as caught:
        user.submit("SELECT 1", **members)
    assert named in str(caught.value)
    assert athena.list_query_executions()["QueryExecutionIds"] == before


def test_an_operation_that_is_not_served(athena):
    with refused("UnknownOperationException") as caught:
        athena.list_capacity_reservations()
    assert "Runnel does not serve" in str(caught.value)


@pytest.mark.own_nodes
def test_queue_stop_and_history(user, athena):
    group = user.workgroup()
    first = user.submit(ENDLESS, WorkGroup=group, ClientRequestToken="t" * 32)
    until(lambda: user.state(first) == "RUNNING")
    assert user.submit(ENDLESS, WorkGroup=group, ClientRequestToken="t" * 32) == first
    second = user.submit("SELECT 2", WorkGroup=group)
    with refused(INVALID, "Query has not yet finished. Current state: QUEUED"):
        user.result(second)
    athena.stop_query_execution(QueryExecutionId=first)
    user.outcome(second)
    athena.stop_query_execution(QueryExecutionId=second)
    assert listed(athena, "list_query_executions", "QueryExecutionIds", WorkGroup=group) == [second, first]
    got = athena.batch_get_query_execution(QueryExecutionIds=[first, "absent", second])
    assert [q["Status"]["State"] for q in got["QueryExecutions"]] == ["CANCELLED", "SUCCEEDED"]
    assert [q["QueryExecutionId"] for q in got["UnprocessedQueryExecutionIds"]] == ["absent"]

    with refused(INVALID):
        athena.delete_work_group(WorkGroup=group)
    athena.delete_work_group(WorkGroup=group, RecursiveDeleteOption=True)
    with refused(INVALID):
        user.execution(second)


def test_workgroup_settings(user, athena):
    def location(**more):
        return user.execution(user.run("SHOW DATABASES", WorkGroup=group, **more))["ResultConfiguration"].get("OutputLocation", "").rpartition("/")[0]

    group = user.workgroup(ResultConfiguration={"OutputLocation": "s3://shop/team/"}, BytesScannedCutoffPerQuery=10_000_000)
    assert location(output="s3://shop/mine/") == "s3://shop/team"
    athena.update_work_group(WorkGroup=group, ConfigurationUpdates={"EnforceWorkGroupConfiguration": False})
    assert (location(output="s3://shop/mine/"), location()) == ("s3://shop/mine", "s3://shop/team")
    for bad in ({"ManagedQueryResultsConfigurationUpdates": {"Enabled": True}}, {"RequesterPaysEnabled": True},
                {"EngineVersion": {"SelectedEngineVersion": "PySpark engine version 3"}}):
        with refused(INVALID):
            athena.update_work_group(WorkGroup=group, State="DISABLED", ConfigurationUpdates=bad)
    athena.update_work_group(WorkGroup=group, ConfigurationUpdates={"ResultConfigurationUpdates": {"RemoveOutputLocation": True}})
    assert location() == ""

    user.s3.put_object(Bucket="shop", Key="big/part", Body=(b"x" * 999 + b"\n") * 10_001)
    user.run("CREATE EXTERNAL TABLE big (line string) LOCATION 's3://shop/big/'", "shop")
    assert "10000000" in user.failure("SELECT count(*) FROM big", "shop", WorkGroup=group)
    athena.update_work_group(WorkGroup=group, State="DISABLED")
    with refused(INVALID, f"WorkGroup {group} is disabled."):
        location()


def test_listing_and_tagging_workgroups(user):
    athena = Analyst(user.node, region="eu-west-1").athena
    for name in ("z", "a"):
        athena.create_work_group(Name=name, Tags=[{"Key": "a b&c", "Value": "1"}, {"Key": "old", "Value": "2"}])
    for name in ("a", "primary", ".."):
        with refused(INVALID):
            athena.create_work_group(Name=name)
    with refused(INVALID):
        athena.delete_work_group(WorkGroup="primary")
    assert [g["Name"] for g in listed(athena, "list_work_groups", "WorkGroups")] == ["a", "primary", "z"]
    athena.update_work_group(WorkGroup="primary", Description="now stored")
    assert [g["Description"] for g in listed(athena, "list_work_groups", "WorkGroups")] == ["", "now stored", ""]

    arn = f"arn:aws:athena:eu-west-1:{ACCOUNT}:workgroup/a"
    athena.tag_resource(ResourceARN=arn, Tags=[{"Key": "new", "Value": "3"}])
    athena.untag_resource(ResourceARN=arn, TagKeys=["a b&c", "old"])
    with refused(INVALID):
        athena.tag_resource(ResourceARN=arn, Tags=[{"Key": str(n)} for n in range(50)])
    assert athena.list_tags_for_resource(ResourceARN=arn)["Tags"] == [{"Key": "new", "Value": "3"}]
    with refused("ResourceNotFoundException"):
        athena.list_tags_for_resource(ResourceARN=arn + "bsent")


def test_named_queries(user, athena):
    group = user.workgroup()
    saved = {"Name": "totals", "Database": "shop", "QueryString": TOTALS, "WorkGroup": group}
    first, again, second = (athena.create_named_query(**saved, ClientRequestToken=t * 32)["NamedQueryId"] for t in "aab")
    assert first == again
    assert listed(athena, "list_named_queries", "NamedQueryIds", WorkGroup=group) == sorted([first, second])
    athena.update_named_query(NamedQueryId=first, Name="sums", QueryString=TOTALS)
    assert athena.get_named_query(NamedQueryId=first)["NamedQuery"] == saved | {"Name": "sums", "NamedQueryId": first}
    athena.delete_named_query(NamedQueryId=first)
    assert [q["NamedQueryId"] for q in athena.batch_get_named_query(NamedQueryIds=[first, second])["NamedQueries"]] == [second]
    with refused(INVALID):
        athena.delete_work_group(WorkGroup=group)
    athena.delete_work_group(WorkGroup=group, RecursiveDeleteOption=True)
    with refused(INVALID):
        athena.get_named_query(NamedQueryId=second)


def test_prepared_statements(user, athena):
    group = {"WorkGroup": user.workgroup()}
    athena.create_prepared_statement(StatementName="sold", QueryStatement="SELECT 0", **group)
    with refused(INVALID):
        athena.create_prepared_statement(StatementName="sold", QueryStatement="SELECT 0", **group)
    athena.update_prepared_statement(StatementName="sold", QueryStatement="SELECT sum(n) FROM orders WHERE item = ?", **group)
    assert user.result(user.run("EXECUTE sold", "shop", ExecutionParameters=["'tea'"], **group))[1:] == [["7"]]
    assert "sold" in user.failure("EXECUTE sold USING 'tea'", "shop")
    user.run("PREPARE twice FROM SELECT 2 * ?", **group)
    assert athena.get_prepared_statement(StatementName="twice", **group)["PreparedStatement"]["QueryStatement"] == "SELECT 2 * ?"
    assert [s["StatementName"] for s in listed(athena, "list_prepared_statements", "PreparedStatements", **group)] == ["sold", "twice"]
    user.run("DEALLOCATE PREPARE sold", **group)
    athena.delete_prepared_statement(StatementName="twice", **group)
    with refused("ResourceNotFoundException"):
        athena.update_prepared_statement(StatementName="sold", QueryStatement="SELECT 0", **group)
    assert len(athena.batch_get_prepared_statement(PreparedStatementNames=["sold", "twice"], **group)["UnprocessedPreparedStatementNames"]) == 2


def test_metadata(athena):
    [catalog] = [c["CatalogName"] for c in athena.list_data_catalogs()["DataCatalogsSummary"]]
    assert athena.get_data_catalog(Name=catalog)["DataCatalog"]["Type"] == "GLUE"
    assert [e["SelectedEngineVersion"] for e in listed(athena, "list_engine_versions", "EngineVersions")] == ["AUTO", "DuckDB"]
    shop = {"CatalogName": catalog, "DatabaseName": "shop"}
    assert athena.get_database(**shop)["Database"] in listed(athena, "list_databases", "DatabaseList", CatalogName=catalog)
    table = athena.get_table_metadata(TableName="orders", **shop)["TableMetadata"]
    assert [(c["Name"], c["Type"]) for c in table["Columns"] + table["PartitionKeys"]] == [("item", "string"), ("n", "int"), ("day", "string")]
    assert table["Parameters"]["location"].startswith("s3://shop/orders")
    for expression, want in (("ord*", [table]), ("x|o.*", [table]), ("order", [])):
        assert listed(athena, "list_table_metadata", "TableMetadataList", Expression=expression, **shop) == want
    with refused("MetadataException"):
        athena.get_table_metadata(TableName="absent", **shop)
