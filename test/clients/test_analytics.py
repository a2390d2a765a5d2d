"""SQL applications with boto3, through both versions of the Kinesis Data Analytics API."""

import concurrent.futures
import contextlib
import pathlib
import re
import runpy

import pytest
from analytics import (
    COPY,
    JOIN,
    ORDERS,
    PRICES,
    ROLE,
    TOTALS,
    Functions,
    User,
    output,
    processor,
    pump,
    reference,
    resource,
    source,
)
from conftest import new_name, refused, until
from nodes import running
from test_cloudwatch import RANGE, WHOLE, metric
from test_firehose import objects

pytestmark = pytest.mark.own_nodes

DOCS = pathlib.Path(__file__).parents[2] / "docs"
INVALID = "InvalidArgumentException"
LOG = {"LogStreamARN": "arn:aws:logs:us-east-1:000000000000:log-group:g:log-stream:s", "RoleARN": ROLE}


@pytest.fixture(scope="module")
def functions(tmp_path_factory):
    return Functions(tmp_path_factory.mktemp("analytics"))


@pytest.fixture(scope="module")
def server(functions):
    with running("--quotas", "off", "--sql-state-limit", "1", *functions.flags) as node:
        yield node


@pytest.fixture(scope="module", params=[(1,), (2, "eu-central-1")], ids=["v1", "v2 in another region"])
def user(server, request):
    return User(server, *request.param)


@contextlib.contextmanager
def rejected(code, text):
    with refused(code) as caught:
        yield caught
    assert text in caught.value.response["Error"]["Message"]


def test_every_member_of_the_model_is_declared(user):
    """The reference page is generated from the declarations, and an undeclared member would be ignored silently."""
    page = (DOCS / f"reference/api/analytics-v{user.version}.md").read_text()
    sections = runpy.run_path(DOCS.parent / "test/drift/drift.py")["read_reference"](page)
    assert len(sections) == {1: 20, 2: 22}[user.version]

    def check(shape, declared, prefix=""):
        if shape.type_name == "list":
            check(shape.member, declared, prefix)
        for name, member in getattr(shape, "members", {}).items():
            assert prefix + name in declared, f"{shape.name}.{name}"
            if not re.search(f"- Not supported: .*`{name}`", page):
                check(member, declared, f"{prefix}{name}.")

    model, unchecked = user.api.meta.service_model, user.node.client("kinesisanalyticsv2")
    for method, operation in user.api.meta.method_to_api_mapping.items():
        if operation in sections:
            check(model.operation_model(operation).input_shape, sections[operation])
        else:
            with rejected("UnsupportedOperationException", operation):
                getattr(unchecked, method)()


def test_each_part_is_added_updated_and_deleted(user):
    stream, lake, function = user.arn("kinesis", "s"), user.arn("firehose", "d"), user.arn("lambda", "f:$LATEST")
    name = user.create("SELECT 1;\r\n", ApplicationDescription="<é>")
    d = user.describe(name)
    assert (d["ApplicationStatus"], d["ApplicationVersionId"], d["ApplicationCode"], d["ApplicationDescription"]) == ("READY", 1, "SELECT 1;\r\n", "<é>")
    assert d["ApplicationARN"] == user.arn("kinesisanalytics", name) and d["CreateTimestamp"].microsecond == 0

    user.change(name, "add_application_input", Input=source(stream))
    user.change(name, "add_application_input_processing_configuration", InputId="2.1", **processor(function))
    user.change(name, "add_application_output", Output=output(lake))
    user.change(name, "add_application_reference_data_source", ReferenceDataSource=reference("b"))
    d = user.change(name, "add_application_cloud_watch_logging_option", CloudWatchLoggingOption=LOG)
    given = {
        "InputId": "2.1", "NamePrefix": "IN", "InAppStreamNames": ["IN_001"], "InputSchema": ORDERS, "InputParallelism": {"Count": 1},
        "InputProcessingConfigurationDescription": {"InputLambdaProcessorDescription": resource(function)}, "InputStartingPositionConfiguration": {}}
    assert d["InputDescriptions"] == user.shaped([given | {"KinesisStreamsInputDescription": resource(stream)}])
    assert d["CloudWatchLoggingOptionDescriptions"] == user.shaped([{"CloudWatchLoggingOptionId": "6.1", **LOG}])

    columns = [{"Name": "c", "Mapping": "MAPPING-2", "SqlType": "DOUBLE"}]
    d = user.update(
        name,
        InputUpdates=[{"InputId": "2.1", "KinesisFirehoseInputUpdate": {"ResourceARNUpdate": lake}, "InputParallelismUpdate": {"CountUpdate": 2},
                       "InputSchemaUpdate": {"RecordColumnUpdates": columns}}],
        OutputUpdates=[{"OutputId": "4.1", "LambdaOutputUpdate": {"ResourceARNUpdate": function}, "DestinationSchemaUpdate": {"RecordFormatType": "CSV"}}],
        ReferenceDataSourceUpdates=[{"ReferenceId": "5.1", "TableNameUpdate": "TABLE-1", "S3ReferenceDataSourceUpdate": {"FileKeyUpdate": "k"},
                                     "ReferenceSchemaUpdate": ORDERS}],
        CloudWatchLoggingOptionUpdates=[{"CloudWatchLoggingOptionId": "6.1", "LogStreamARNUpdate": "arn:other"}])
    assert d["InputDescriptions"] == user.shaped([given | {
        "KinesisFirehoseInputDescription": resource(lake), "InAppStreamNames": ["IN_001", "IN_002"], "InputParallelism": {"Count": 2},
        "InputSchema": ORDERS | {"RecordColumns": columns}}])
    assert d["OutputDescriptions"] == user.shaped([
        {"OutputId": "4.1", "Name": "RESULTS", "LambdaOutputDescription": resource(function), "DestinationSchema": {"RecordFormatType": "CSV"}}])
    assert d["ReferenceDataSourceDescriptions"] == user.shaped([{
        "ReferenceId": "5.1", "TableName": "TABLE-1", "ReferenceSchema": ORDERS, "S3ReferenceDataSourceDescription": reference("b", "k")["S3ReferenceDataSource"]}])
    assert d["CloudWatchLoggingOptionDescriptions"][0]["LogStreamARN"] == "arn:other"
    assert User(user.node, 3 - user.version, user.region, user.account).describe(name)["ApplicationCode"] == "SELECT 1;\r\n"

    user.change(name, "delete_application_input_processing_configuration", InputId="2.1")
    user.change(name, "delete_application_output", OutputId="4.1")
    user.change(name, "delete_application_reference_data_source", ReferenceId="5.1")
    d = user.change(name, "delete_application_cloud_watch_logging_option", CloudWatchLoggingOptionId="6.1")
    assert d["OutputDescriptions"] == d["ReferenceDataSourceDescriptions"] == d["CloudWatchLoggingOptionDescriptions"] == []
    assert "InputProcessingConfigurationDescription" not in d["InputDescriptions"][0]
    user.delete(name)
    with pytest.raises(user.api.exceptions.ResourceNotFoundException):
        user.describe(name)


def test_bad_requests_change_nothing(user):
    stream = user.arn("kinesis", "s")
    name = user.create(pump("SELECT STREAM item, 1 FROM IN_001"), [source(stream)], [output(stream)] * 3, reference("b"))
    before, api = user.describe(name), user.api
    assert [o["OutputId"] for o in before["OutputDescriptions"]] == ["1.1", "1.2", "1.3"]

    def update_input(**members):
        return lambda: user.update(name, "new code", InputUpdates=[{"InputId": "1.1", **members}])

    def columns(*all_columns):
        return update_input(InputSchemaUpdate={"RecordColumnUpdates": list(all_columns)})

    unknown_function = output(user.arn("lambda", "absent"))
    for code, text, call in [
        ("ResourceInUseException", "already exists", lambda: user.create(name=name)),
        ("ResourceInUseException", "READY", lambda: user.stop(name)),
        ("ValidationException", "applicationName", lambda: user.create(name="a/b")),
        ("ValidationException", "102400", lambda: user.update(name, "x" * 102_401)),
        ("ConcurrentModificationException", "not 9", lambda: api.delete_application_output(ApplicationName=name, CurrentApplicationVersionId=9, OutputId="1.1")),
        ("ConcurrentModificationException", "CreateTimestamp", lambda: api.delete_application(ApplicationName=name, CreateTimestamp=0)),
        ("InvalidApplicationConfigurationException", "From line 3, column 17", lambda: user.start(name)),
        ("InvalidApplicationConfigurationException", "needs an input", lambda: user.start(user.create())),
        ("InvalidApplicationConfigurationException", "no function absent", lambda: user.start(user.create(COPY, [source(stream)], [unknown_function]))),
        (INVALID, "9.9", lambda: user.start(name, input_id="9.9")),
        (INVALID, "9.9", lambda: user.change(name, "delete_application_output", OutputId="9.9")),
        (INVALID, "one input", lambda: user.change(name, "add_application_input", Input=source(stream))),
        (INVALID, "limit is 3", lambda: user.change(name, "add_application_output", Output=output(stream))),
        (INVALID, "one reference", lambda: user.change(name, "add_application_reference_data_source", ReferenceDataSource=reference("b"))),
        (INVALID, "not the ARN of a delivery stream", update_input(KinesisFirehoseInputUpdate={"ResourceARNUpdate": stream})),
        (INVALID, "another account or region", update_input(KinesisStreamsInputUpdate={"ResourceARNUpdate": stream.replace(user.region, "us-west-2")})),
        (INVALID, "cannot be combined", lambda: user.create(outputs=[output(stream) | unknown_function])),
        (INVALID, "NUMBER", columns({"Name": "a", "SqlType": "NUMBER"})),
        (INVALID, "two columns", columns(*[{"Name": "a", "SqlType": "INT"}] * 2)),
        (INVALID, "bytes as JSON", columns(*[{"Name": f"c{i}", "SqlType": "INT", "Mapping": "x" * 60_000} for i in range(20)])),
    ]:
        with rejected(code, text):
            call()
    assert user.describe(name) == before


def test_one_of_concurrent_changes_wins(user):
    name = user.create()

    def add(_):
        with contextlib.suppress(user.api.exceptions.ConcurrentModificationException):
            return user.api.add_application_output(ApplicationName=name, CurrentApplicationVersionId=1, Output=user.shaped(output(user.arn("kinesis", "s"))))

    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        assert sum(map(bool, pool.map(add, range(8)))) == 1
    assert len(user.describe(name)["OutputDescriptions"]) == 1


def test_tags(user):
    name = user.create(Tags=[{"Key": "b", "Value": "1"}, {"Key": "c"}])
    api, arn = user.api, user.arn("kinesisanalytics", name)
    api.tag_resource(ResourceARN=arn, Tags=[{"Key": "a"}, {"Key": "b", "Value": "2"}])
    api.untag_resource(ResourceARN=arn, TagKeys=["c", "unknown"])
    with rejected("TooManyTagsException", "51"):
        api.tag_resource(ResourceARN=arn, Tags=[{"Key": str(i)} for i in range(49)])
    with rejected(INVALID, "arrival"):
        api.tag_resource(ResourceARN=arn, Tags=[{"Key": "runnel:rowtime", "Value": "event"}])
    with refused("ResourceNotFoundException"):
        User(user.node, account="333333333333").api.untag_resource(ResourceARN=arn, TagKeys=["a"])
    assert api.list_tags_for_resource(ResourceARN=arn)["Tags"] == [{"Key": "a", "Value": ""}, {"Key": "b", "Value": "2"}]
    assert user.describe(name)["ApplicationVersionId"] == 1


def test_pages_hold_one_realm(server):
    v1, v2 = User(server, 1, "ap-south-1"), User(server, 2, "ap-south-1")
    for name in ("b", "a.1", "a", "c"):
        v1.create(name=name)
    User(server, 1, "ap-south-10").create(name="a")
    assert v1.api.list_applications(Limit=3)["HasMoreApplications"]
    last = v1.api.list_applications(Limit=3, ExclusiveStartApplicationName="a")
    assert [s["ApplicationName"] for s in last["ApplicationSummaries"]] == ["a.1", "b", "c"] and not last["HasMoreApplications"]
    pages = v2.api.get_paginator("list_applications").paginate(PaginationConfig={"PageSize": 2})
    assert [[s["ApplicationName"] for s in page["ApplicationSummaries"]] for page in pages] == [["a", "a.1"], ["b", "c"]]


def test_version_2_tokens_vpc_and_flink(server):
    user = User(server, 2)
    api, name = user.api, user.create()
    current = {"ApplicationName": name, "ConditionalToken": user.describe(name)["ConditionalToken"]}
    assert api.add_application_vpc_configuration(**current, VpcConfiguration={"SubnetIds": ["a"], "SecurityGroupIds": ["g"]})["ApplicationVersionId"] == 2
    with refused("ConcurrentModificationException"):
        api.update_application(**current)
    with rejected(INVALID, "ConditionalToken"):
        api.update_application(ApplicationName=name)
    d = user.change(name, "update_application", ApplicationConfigurationUpdate={"VpcConfigurationUpdates": [{"VpcConfigurationId": "2.1", "SubnetIdUpdates": ["b"]}]})
    (vpc,) = d["ApplicationConfigurationDescription"]["VpcConfigurationDescriptions"]
    assert (vpc["SubnetIds"], vpc["SecurityGroupIds"]) == (["b"], ["g"])
    d = user.change(name, "delete_application_vpc_configuration", VpcConfigurationId="2.1")
    assert d["ApplicationConfigurationDescription"]["VpcConfigurationDescriptions"] == []
    with rejected("UnsupportedOperationException", "FLINK-1_20"):
        api.create_application(ApplicationName="flink", RuntimeEnvironment="FLINK-1_20", ServiceExecutionRole=ROLE)
    with rejected("UnsupportedOperationException", "EnvironmentPropertyUpdates"):
        user.change(name, "update_application", ApplicationConfigurationUpdate={"EnvironmentPropertyUpdates": {"PropertyGroups": []}})


def types_of(found):
    return {c["Name"]: c["SqlType"] for c in found["InputSchema"]["RecordColumns"]}


def test_discovery(user):
    stream, lake, parse = user.stream(shards=2), user.delivery(), processor(user.arn("lambda", "parse"))
    user.put(stream, {"timestamp": 1, "item": "coffee"}, {"timestamp": 2})
    for position in ("NOW", "TRIM_HORIZON"):
        found = user.discover(ResourceARN=stream, InputStartingPositionConfiguration={"InputStartingPosition": position})
        assert types_of(found) == {"COL_timestamp": "INTEGER", "item": "VARCHAR(8)"}
        assert found["ParsedInputRecords"] == [["1", "coffee"], ["2", None]] and found["RawInputRecords"][1] == '{"timestamp": 2}'
    assert user.describe(user.create(inputs=[source(stream, found["InputSchema"])]))["InputDescriptions"][0]["InputSchema"] == found["InputSchema"]

    user.put(lake, "# comment", "tea=2")
    found = user.discover(ResourceARN=lake, **parse)
    assert (found["RawInputRecords"], found["ProcessedInputRecords"]) == (["# comment", "tea=2"], ['{"item": "tea", "n": 2}'])

    bucket = user.bucket(prices="item,n\n" + "coffee,3\n" * 150_000, text="tea=2", binary=b"\x00\xff")
    assert user.discover_object(bucket)["InputSchema"] == PRICES
    assert user.discover_object(bucket, "text", **parse)["ParsedInputRecords"] == [["tea", "2"]]
    with rejected("UnableToDetectSchemaException", "UTF-8") as caught:
        user.discover_object(bucket, "binary")
    assert caught.value.response["RawInputRecords"] == ["\x00\ufffd"]
    for call in (lambda: user.discover_object(bucket, "absent"), lambda: user.discover(ResourceARN=user.arn("kinesis", "absent"))):
        with rejected(INVALID, "absent"):
            call()
    with rejected(INVALID, "exactly one"):
        user.discover()


def test_every_kind_of_output(user, functions):
    orders, results, lake = user.stream(), user.stream(), user.delivery()
    name = user.create(COPY, [source(orders)], [output(results), output(lake, kind="CSV"), output(user.arn("lambda", "collect"))])
    user.put(orders, {"item": "tea", "n": 1}, {"item": "retry"})
    user.start(name)
    assert user.rows(results, 2) == [("tea", 1), ("retry", None)]
    until(lambda: sorted(b"".join(objects(user.node, lake.split("/")[1]).values()).splitlines(True)) == [b"retry,null\n", b"tea,1\n"])
    until(lambda: ('{"ITEM":"retry","N":null}', {"retryHint": 1}) in functions.records(name, "lambdaDeliveryRecordMetadata"))
    assert '{"ITEM":"tea","N":1}' in functions.collected(name)
    user.delete(name)

    cloudwatch = user.client("cloudwatch")
    for flow, part, metric_name, total in [("Input", "1.1", "Records", 2), ("Output", "1.2", "Bytes", 17), ("Output", "1.3", "LambdaDelivery.DeliveryFailedRecords", 1)]:
        which = metric("AWS/KinesisAnalytics", metric_name, Application=name, Flow=flow, Id=part)
        points = cloudwatch.get_metric_statistics(**which, **RANGE, Period=WHOLE, Statistics=["Sum"])["Datapoints"]
        assert [p["Sum"] for p in points] == [total], metric_name

    which = metric("AWS/KinesisAnalytics", "LambdaDelivery.Duration", Application=name, Flow="Output", Id="1.3")
    [calls] = cloudwatch.get_metric_statistics(**which, **RANGE, Period=WHOLE, Statistics=["SampleCount", "Minimum", "Maximum"])["Datapoints"]
    assert calls["SampleCount"] >= 2 and calls["Minimum"] < calls["Maximum"]  # the retry is a sample of its own


@pytest.mark.parametrize("kind", ["stream", "delivery stream", "delivery stream that reads a stream"])
def test_every_kind_of_source_with_a_preprocessor(user, functions, kind):
    orders = user.delivery() if kind == "delivery stream" else user.stream()
    origin = user.delivery(upstream=orders) if "reads" in kind else orders
    results, errors = user.stream(), user.stream()
    name = user.create(COPY, [source(origin, **processor(user.arn("lambda", "parse")))], [output(results), output(errors, "error_stream")])
    user.start(name, "NOW")
    user.put(orders, "tea=1", "# comment", "?", "jam=2")
    assert user.rows(results, 2) == [("tea", 1), ("jam", 2)]
    assert [(e[2], e[5]) for e in user.rows(errors, 1)] == [("Processing failed", "3F")]
    data, metadata = functions.records(name, "kinesisStreamRecordMetadata" if kind == "stream" else "kinesisFirehoseRecordMetadata")[0]
    assert data == "tea=1" and metadata["approximateArrivalTimestamp"] > 10**12
    user.delete(name)


def test_csv_input_joins_a_table_that_an_update_reloads(user):
    orders, results = user.stream(), user.stream()
    bucket = user.bucket(prices="tea,3\n", json='{"item": "tea", "n": 7}')
    name = user.start(user.create(JOIN, [source(orders, PRICES)], [output(results)], reference(bucket)))
    user.put(orders, "jam,1\ntea,2\n")
    assert user.rows(results, 1) == [("tea", 6)]
    user.client("s3").put_object(Bucket=bucket, Key="prices", Body="tea,5\n")
    table = user.update(name)["ReferenceDataSourceDescriptions"][0]["ReferenceId"]
    user.put(orders, "tea,2")
    assert user.rows(results, 2)[1:] == [("tea", 10)]
    user.update(name, ReferenceDataSourceUpdates=[{"ReferenceId": table, "S3ReferenceDataSourceUpdate": {"FileKeyUpdate": "json"}, "ReferenceSchemaUpdate": ORDERS}])
    user.put(orders, "tea,2")
    assert user.rows(results, 3)[2:] == [("tea", 14)]
    with rejected("CodeValidationException", "PRICES"):
        user.change(name, "delete_application_reference_data_source", ReferenceId=table)
    user.delete(name)


def test_windows_survive_updates_and_stops(user):
    orders, results, errors = user.stream(), user.stream(), user.stream()
    name = user.start(user.create(TOTALS, [source(orders)], [output(results)]))
    with rejected("ResourceInUseException", "RUNNING"):
        user.start(name)
    user.put(orders, {"item": "a", "n": 1})
    with rejected("CodeValidationException", "From line 1"):
        user.update(name, "CREATE NONSENSE")
    user.change(name, "add_application_output", Output=output(errors, "error_stream"))
    user.put(orders, {"n": "x7"}, {"item": "b", "n": 2})
    assert [(e[2], e[6]) for e in user.rows(errors, 1)] == [("Coercion error", "null")]
    user.stop(name)
    assert user.describe(name)["InputDescriptions"][0]["InputStartingPositionConfiguration"] == {"InputStartingPosition": "TRIM_HORIZON"}
    user.put(orders, {"item": "c", "n": 4})
    user.start(name, "LAST_STOPPED_POINT")
    totals = [("a", 1), ("b", 3), ("c", 7)]
    assert user.rows(results, 3) == totals
    user.stop(name)
    user.start(name, "TRIM_HORIZON")
    assert user.rows(results, 6) == totals * 2
    user.delete(name)
    user.start(user.create(TOTALS, [source(orders)], [output(results)], name=name), "LAST_STOPPED_POINT")
    user.put(orders, {"item": "new", "n": 8})
    assert user.rows(results, 7)[6:] == [("new", 8)]
    user.delete(name)


def test_the_example_in_the_manual(server):
    user = User(server)
    orders, results = user.stream("orders"), user.stream("large-orders")
    user.put(orders, {"item": "jam", "n": 1}, {"item": "tea", "n": 12})
    [script] = re.findall(r"```python\n(.*?)```", (DOCS / "services/sql/aws-api.md").read_text(), re.DOTALL)
    before, after = script.split("http://127.0.0.1:4567")
    exec(before + server.endpoint + after, {})  # noqa: S102 (it is our own manual)
    assert user.rows(results, 1) == [("tea", 12)]


def test_a_table_in_an_external_object_store(server):
    """The first node is the object store of a second one."""
    bucket = User(server).bucket(prices="item,n\ncoffee,3\n")
    with running("--delivery-to", f"s3://?region=us-east-1&endpoint={server.endpoint}") as node:
        user = User(node)
        assert user.discover_object(bucket)["InputSchema"] == PRICES
        for where in [(bucket, "absent"), (".", bucket + "/prices")]:
            with rejected(INVALID, "Cannot read s3://"):
                user.discover_object(*where)
        orders, results = user.stream(), user.stream()
        user.start(user.create(JOIN, [source(orders)], [output(results)], reference(bucket)))
        user.put(orders, {"item": "coffee", "n": 2})
        assert user.rows(results, 1) == [("coffee", 6)]


def test_missing_resources_are_awaited(server):
    user, orders, results = User(server), new_name(), new_name()
    bucket = user.bucket()
    name = user.start(user.create(JOIN, [source(user.arn("kinesis", orders))], [output(user.arn("kinesis", results))], reference(bucket)))
    user.put(user.stream(orders), {"item": "tea", "n": 2})
    user.client("s3").put_object(Bucket=bucket, Key="prices", Body="tea,5\n")
    assert user.rows(user.stream(results), 1) == [("tea", 10)]
    user.delete(name)


def test_an_application_over_the_state_limit_stops_alone(server):
    user = User(server)
    orders, results = user.stream(), user.stream()
    code = pump('SELECT STREAM "item", COUNT(*) OVER (PARTITION BY "item" ROWS 10 PRECEDING) FROM IN_001')
    large = user.start(user.create(code, [source(orders, PRICES)]))
    user.start(user.create(pump('SELECT STREAM * FROM IN_001 WHERE "n" = 2'), [source(orders, PRICES)], [output(results)]))
    user.put(orders, "".join(f"{i},1\n" for i in range(50_000)))
    user.wait(large, "READY")
    with rejected("ResourceInUseException", "limit"):
        user.stop(large)
    user.put(orders, "tea,2")
    assert user.rows(results, 1) == [("tea", 2)]


def test_a_tag_selects_arrival_time(server):
    user = User(server)
    orders, results = user.stream(), user.stream()
    user.put(orders, {"item": "a"})
    code = pump('SELECT STREAM "item", TSDIFF(s.ROWTIME, APPROXIMATE_ARRIVAL_TIME) FROM IN_001 s')
    name = user.start(user.create(code, [source(orders)], [output(results)], Tags=[{"Key": "runnel:rowtime", "Value": "arrival"}]))
    assert user.rows(results, 1) == [("a", 0)]
    user.delete(name)
