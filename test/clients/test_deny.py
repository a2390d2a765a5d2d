"""An explicit Deny holds on every path by which a caller reads or writes, and the indirect paths need no further Allow.

Each row of ROWS runs with two keys that have the row's Allow and nothing more. One also has the row's Deny, and must
fail because of it. The other has Denies on neighbouring resources, and must succeed. The command line stands for gRPC,
which the console also uses."""

import functools
import io
import json
import os
import pathlib
import socket
import struct
import subprocess
import urllib.parse
import urllib.request
import zipfile
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

import pytest
from analytics import COPY, ROLE, SESSION, Functions, output, reference, runnel, source
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.config import Config
from botocore.credentials import Credentials
from botocore.exceptions import ClientError
from conftest import ACCOUNT, active, new_name, until
from nodes import Node, running
from queries import needs_duckdb

pytestmark = needs_duckdb

# The cluster's own region has the simpler names, so CI takes the other one.
REGIONS = ["eu-west-1", "us-east-1"] if os.environ.get("RUNNEL_FULL") else ["eu-west-1"]
EXPLICIT = "with an explicit deny"
Json = dict[str, Any]


class Refused(Exception):
    """A command or a background job has failed, or a list lacks an entry."""


class Caller:
    """The clients of a new key."""

    def __init__(self, node: Node, region: str, *statements: Json) -> None:
        self.node, self.region = node, region
        policy = pathlib.Path(node.directory, "policy.json")
        policy.write_text(json.dumps({"Version": "2012-10-17", "Statement": statements}))
        self.key = json.loads(runnel("key", "create", "--policy", policy, "--output", "json", "--endpoint", node.grpc))

    def __getattr__(self, service: str) -> Any:
        client = SESSION.client(service.rstrip("_"), self.region, endpoint_url=self.node.endpoint, aws_access_key_id=self.key["id"],
                                aws_secret_access_key=self.key["secret"], config=Config(retries={"total_max_attempts": 1}))
        setattr(self, service, client)
        return client

    def arn(self, service: str, path: str) -> str:
        return f"arn:aws:{service}:{self.region}:{ACCOUNT}:{path}"

    def cli(self, *args: str, stdin: str = "") -> str:
        key = {"AWS_ACCESS_KEY_ID": self.key["id"], "AWS_SECRET_ACCESS_KEY": self.key["secret"], "RUNNEL_ENDPOINT": self.node.grpc}
        done = subprocess.run([os.environ["RUNNEL"], *args, "--region", self.region], env=os.environ | key, input=stdin, capture_output=True, text=True, check=False)
        if done.returncode:
            raise Refused(done.stderr)
        return done.stdout

    def browse(self) -> None:
        """Signs in to the console, and reads the stream orders as its Records page does."""
        console, headers = self.node.endpoint + "/_console/", {"X-Runnel-Console": "1"}
        sign_in = AWSRequest("POST", console + "session", headers)
        SigV4Auth(Credentials(self.key["id"], self.key["secret"]), "runnel-console", self.region).add_auth(sign_in)
        browser = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor())
        browser.open(urllib.request.Request(sign_in.url, headers=dict(sign_in.headers), method="POST")).close()
        # The gRPC API accepts only the short name for a stream in the default account and region.
        name = b"orders" if self.region == "us-east-1" else f"{ACCOUNT}/{self.region}/orders".encode()
        frame = struct.pack(">BIBB", 0, len(name) + 2, 0x0A, len(name)) + name  # a gRPC-Web frame with protobuf field 1
        headers["Content-Type"] = "application/grpc-web+proto"
        with browser.open(urllib.request.Request(console + "api/runnel.v1.BrowseService/BrowseRecords", frame, headers)) as response:
            answer = urllib.parse.unquote(f"{response.headers}{response.read()}")
        if '{"n": 1}' not in answer:
            raise Refused(answer)

    def query(self, sql: str, **more: Any) -> str:
        query = self.athena.start_query_execution(QueryString=sql, **more)["QueryExecutionId"]

        def ended() -> Json | None:
            status = self.athena.get_query_execution(QueryExecutionId=query)["QueryExecution"]["Status"]
            return None if status["State"] in ("QUEUED", "RUNNING") else status

        if (status := until(ended))["State"] != "SUCCEEDED":
            raise Refused(status["StateChangeReason"])
        return str(self.athena.get_query_results(QueryExecutionId=query)["ResultSet"]["Rows"])

    def deliver(self, kind: str = "ExtendedS3", **settings: Any) -> None:
        to = bucket("open") if kind == "ExtendedS3" else {"RoleARN": ROLE, "S3Configuration": bucket("open")}
        self.firehose.create_delivery_stream(DeliveryStreamName=new_name(), **{kind + "DestinationConfiguration": to | settings})

    def redirect(self, name: str, **settings: Any) -> None:
        version = self.firehose.describe_delivery_stream(DeliveryStreamName=name)["DeliveryStreamDescription"]["VersionId"]
        self.firehose.update_destination(DeliveryStreamName=name, CurrentDeliveryStreamVersionId=version,
                                         DestinationId="destinationId-000000000001", ExtendedS3DestinationUpdate=settings)

    def channel(self, stream: str, to: str, letters: str = "open") -> str:
        return str(self.kinesis.create_channel(
            ChannelName=new_name(), ServiceExecutionRoleARN=ROLE,
            StreamConfigurationList=[{"StreamARN": self.arn("kinesis", "stream/" + stream), "RecordConfiguration": {"RecordFormatType": "JSON"}}],
            S3DestinationConfiguration={
                "StorageConfiguration": {"BucketARN": S3 + to, "ExpectedBucketOwner": ACCOUNT, "CompressionType": "NONE"},
                "DeadLetterQueueS3Configuration": {"BucketARN": S3 + letters, "ExpectedBucketOwner": ACCOUNT},
            })["ChannelDescription"]["ChannelARN"])

    def table_channel(self) -> None:
        """Passes if the request gets past authorization, to the schema. Going further would need an Iceberg catalog."""
        records = {"RecordFormatType": "JSON", "GSRSchemaARN": self.arn("glue", "schema/r/salaries")}
        to = {"TableBucketARN": self.arn("s3tables", "bucket/lake"), "Namespace": "staff", "TableName": "made", "CompressionType": "ZSTD"}
        with pytest.raises(self.kinesis.exceptions.InvalidArgumentException, match="cannot be converted to a table"):
            self.kinesis.create_channel(
                ChannelName=new_name(), ServiceExecutionRoleARN=ROLE,
                StreamConfigurationList=[{"StreamARN": self.arn("kinesis", "stream/copy"), "RecordConfiguration": records}],
                S3TablesDestinationConfiguration={
                    "S3TablesConfigurationList": [to], "DeadLetterQueueS3Configuration": {"BucketARN": S3 + "open", "ExpectedBucketOwner": ACCOUNT}})

    def mirror(self) -> None:
        to = {"Endpoint": self.node.grpc, "StreamName": "orders", "AccessKeyId": self.key["id"], "SecretAccessKey": self.key["secret"], "S3Configuration": bucket("open")}
        self.cli("delivery", "create", new_name(), "--destination", "/dev/stdin", stdin=json.dumps({"StreamDestinationConfiguration": to}))

    def capture(self) -> None:
        request = {"TableName": "people", "StreamArn": self.arn("kinesis", "stream/copy")}
        self.dynamodb.enable_kinesis_streaming_destination(**request)
        self.dynamodb.disable_kinesis_streaming_destination(**request)

    def application(self, **parts: Any) -> None:
        self.kinesisanalytics.create_application(ApplicationName=new_name(), ApplicationCode=COPY, **{"Inputs": [source(self.arn("kinesis", "stream/copy"))]} | parts)

    def consumer(self) -> str:
        return str(self.kinesis.list_stream_consumers(StreamARN=self.arn("kinesis", "stream/orders"))["Consumers"][0]["ConsumerARN"])

    def trigger(self, on: str | None = None, **more: Any) -> None:
        made = self.lambda_.create_event_source_mapping(
            FunctionName="uploaded", EventSourceArn=on or self.arn("kinesis", "stream/orders"), StartingPosition="LATEST", Enabled=False, **more)
        self.lambda_.delete_event_source_mapping(UUID=made["UUID"])

    def on_failure(self, arn: str) -> None:
        self.lambda_.put_function_event_invoke_config(FunctionName="uploaded", DestinationConfig={"OnFailure": {"Destination": arn}})

    def configure(self, **settings: Any) -> None:
        self.lambda_.update_function_configuration(FunctionName="uploaded", **settings)

    def crawl(self) -> None:
        name = new_name("c")
        self.glue.create_crawler(Name=name, Role=ROLE, DatabaseName="crawled", TablePrefix=name, Targets={"S3Targets": [{"Path": "s3://ledger/pay/"}]})
        self.glue.start_crawler(Name=name)
        if (last := until(lambda: self.glue.get_crawler(Name=name)["Crawler"].get("LastCrawl")))["Status"] != "SUCCEEDED":
            raise Refused(last["ErrorMessage"])


def bucket(name: str, **more: Any) -> Json:
    return {"RoleARN": ROLE, "BucketARN": S3 + name, **more}


def processing(kind: str, **parameters: str) -> Json:
    return {"Enabled": True, "Processors": [{"Type": kind, "Parameters": [{"ParameterName": k, "ParameterValue": v} for k, v in parameters.items()]}]}


def table(name: str, folder: str = "pay", **more: Any) -> Json:
    return {"Name": name, **more, "StorageDescriptor": {
        "Columns": [{"Name": "n", "Type": "int"}], "Location": f"s3://ledger/{folder}/", "InputFormat": "org.apache.hadoop.mapred.TextInputFormat",
        "SerdeInfo": {"SerializationLibrary": "org.openx.data.jsonserde.JsonSerDe"}}}


def shows(listing: object, name: str) -> None:
    if name not in str(listing):
        raise Refused(f"{name} is not listed, as {EXPLICIT}")


def statement(effect: str, actions: str, resources: str = "*", **more: Any) -> Json:
    return {"Effect": effect, "Action": actions.split(), "Resource": resources.split(), **more}


allow, deny = functools.partial(statement, "Allow"), functools.partial(statement, "Deny")

S3, GLUE = "arn:aws:s3:::", "arn:aws:glue:*:*:"
ORDERS, PEOPLE = "arn:aws:kinesis:*:*:stream/orders", "arn:aws:dynamodb:*:*:table/people"
STAFF, PAY = deny("glue:*", GLUE + "database/staff"), deny("glue:*", GLUE + "table/staff/pay")
LEDGER, SECRET = deny("s3:*", S3 + "ledger/*"), deny("s3:PutObject", S3 + "ledger/secret/*")
LOOKUP = deny("glue:GetDatabase", GLUE + "database/staff")
READING, WRITING = deny("kinesis:GetRecords", ORDERS), deny("kinesis:PutRecords", ORDERS)
REGIONAL = deny("*", Condition={"StringEquals": {"aws:RequestedRegion": REGIONS}})
NEIGHBOURS = deny("*", f"{GLUE}schema/r/other arn:aws:secretsmanager:*:*:secret:token-admin-* {S3}ledger2/* {S3}open/hr/* {ORDERS}2 {PEOPLE}2")
NEIGHBOUR_TABLES = deny("glue:Get* glue:Delete* glue:Create*", f"{GLUE}database/staf {GLUE}table/staff/pay2")

TABLES = [allow("glue:*", GLUE + "table/*")]
DATABASES = [allow("glue:*", f"{GLUE}catalog {GLUE}database/*")]
QUERIES = [allow("athena:* s3:* glue:GetTable glue:GetPartitions")]
LISTS = [allow("athena:* glue:GetDatabases glue:GetTables")]
FIREHOSE, CHANNELS = [allow("firehose:*")], [allow("kinesis:* glue:GetSchemaVersion")]
CAPTURE = [allow("dynamodb:*KinesisStreamingDestination kinesis:PutRecords")]
SQL = [allow("kinesisanalytics:* kinesis:GetRecords kinesis:PutRecord firehose:PutRecord lambda:InvokeFunction s3:GetObject")]
TRIGGERS = [allow("lambda:* kinesis:GetRecords kinesis:ListStreamConsumers kinesis:SubscribeToShard s3:PutObject")]
FUNCTIONS = [allow("lambda:* runnel:UploadFunctionCode s3:*Object sqs:SendMessage")]
SENDING, LIVE = deny("sqs:SendMessage"), deny("lambda:InvokeFunction", "arn:aws:lambda:*:*:function:uploaded:live")
WORKER = [allow("kinesis:*", "arn:aws:kinesis:*:*:queue/*")]
EVERYTHING = [allow("*")]

IN_PAY, IN_DAYS = {"DatabaseName": "staff", "TableName": "pay"}, {"DatabaseName": "staff", "TableName": "days"}
ATHENA = {"CatalogName": "AwsDataCatalog"}
ITEM = {"id": {"S": "1"}}
ICEBERG = {"CatalogConfiguration": {"WarehouseLocation": "s3://ledger/warehouse"},
           "DestinationTableConfigurationList": [{"DestinationDatabaseName": "staff", "DestinationTableName": "pay"}]}
ROUTED = {"ProcessingConfiguration": processing("MetadataExtraction", MetadataExtractionQuery="{destinationTableName: .t}", JsonParsingEngine="JQ-1.6")}
PARTITIONED = {
    "BufferingHints": {"SizeInMBs": 64, "IntervalInSeconds": 60}, "ErrorOutputPrefix": "failed/", "DynamicPartitioningConfiguration": {"Enabled": True},
    "ProcessingConfiguration": processing("MetadataExtraction", MetadataExtractionQuery="{k: .k}", JsonParsingEngine="JQ-1.6"),
}
CONVERTED = {"BufferingHints": {"SizeInMBs": 64, "IntervalInSeconds": 60}, "DataFormatConversionConfiguration": {
    "SchemaConfiguration": IN_DAYS | {"RoleARN": ROLE}, "InputFormatConfiguration": {"Deserializer": {"OpenXJsonSerDe": {}}},
    "OutputFormatConfiguration": {"Serializer": {"ParquetSerDe": {}}}}}


class Row(NamedTuple):
    name: str
    allowed: list[Json]
    denied: Json
    do: Callable[[Caller], object]


def postgres(c: Caller, options: str) -> Json:
    return {"ClusterJDBCURL": f"jdbc:postgresql://{c.node.grpc}/db", "Username": "u", "Password": "password",
            "CopyCommand": {"DataTableName": "t", "CopyOptions": options}}


def schema_by_id(c: Caller) -> None:
    version = c.glue.list_schema_versions(SchemaId={"RegistryName": "r", "SchemaName": "salaries"})["Schemas"][0]["SchemaVersionId"]
    c.glue.get_schema_version(SchemaVersionId=version)


ROWS = [
    # The catalog
    Row("GetTable", TABLES, STAFF, lambda c: c.glue.get_table(DatabaseName="STAFF", Name="pay")),
    Row("GetTable, catalog", TABLES, deny("glue:*", GLUE + "catalog"), lambda c: c.glue.get_table(DatabaseName="staff", Name="pay")),
    Row("GetTableVersions", TABLES, deny("glue:GetTable", GLUE + "database/staff"), lambda c: c.glue.get_table_versions(**IN_PAY)),
    Row("CreateTable", TABLES, STAFF, lambda c: c.glue.create_table(DatabaseName="staff", TableInput=table(new_name()))),
    Row("UpdateTable", TABLES, STAFF, lambda c: c.glue.update_table(DatabaseName="staff", TableInput=table("pay"))),
    Row("DeleteTable", TABLES, STAFF, lambda c: c.glue.delete_table(DatabaseName="staff", Name="old1")),
    Row("BatchDeleteTable", [allow("glue:BatchDeleteTable")], deny("glue:DeleteTable", GLUE + "table/staff/old2"),
        lambda c: c.glue.batch_delete_table(DatabaseName="staff", TablesToDelete=["old2"])),
    Row("GetPartitions", TABLES, STAFF, lambda c: c.glue.get_partitions(**IN_DAYS)),
    Row("BatchCreatePartition", TABLES, STAFF, lambda c: c.glue.batch_create_partition(**IN_DAYS, PartitionInputList=[{"Values": ["1"]}])),
    Row("GetTables", DATABASES, PAY, lambda c: shows(c.glue.get_tables(DatabaseName="staff"), "'pay'")),
    Row("GetDatabases", [allow("glue:*", GLUE + "catalog")], STAFF, lambda c: shows(c.glue.get_databases(), "staff")),
    Row("SearchTables", [allow("glue:SearchTables glue:GetTable")], STAFF, lambda c: shows(c.glue.search_tables(), "'pay'")),
    Row("SearchTables, GetDatabase", [allow("glue:SearchTables glue:GetTable")], LOOKUP, lambda c: shows(c.glue.search_tables(), "'pay'")),
    Row("DeleteDatabase", DATABASES, deny("glue:DeleteTable", GLUE + "table/old1/t"), lambda c: c.glue.delete_database(Name="old1")),
    Row("GetSchema", [allow("glue:*", GLUE + "schema/*")], deny("glue:*", GLUE + "registry/r"),
        lambda c: c.glue.get_schema(SchemaId={"RegistryName": "r", "SchemaName": "salaries"})),
    Row("GetSchemaVersion by ID", [allow("glue:*")], deny("glue:GetSchemaVersion", GLUE + "schema/r/salaries"), schema_by_id),
    Row("ListSchemas", DATABASES, deny("glue:*", GLUE + "registry/r"), lambda c: shows(c.glue.list_schemas(), "salaries")),
    Row("DeleteRegistry", [allow("glue:*", GLUE + "registry/*")], deny("glue:*", GLUE + "schema/old/s"),
        lambda c: c.glue.delete_registry(RegistryId={"RegistryName": "old"})),
    Row("gRPC GetSchema", TABLES, STAFF, lambda c: c.cli("schema", "get", "staff.pay")),
    Row("gRPC PutSchema", TABLES, STAFF, lambda c: c.cli("schema", "put", "staff.new", stdin="n int\n")),
    Row("gRPC ListSchemas", LISTS, STAFF, lambda c: shows(c.cli("schema", "list"), "staff")),
    Row("gRPC ListSchemas, GetDatabase", LISTS, LOOKUP, lambda c: shows(c.cli("schema", "list"), "staff")),
    Row("BatchGetCrawlers", [allow("glue:BatchGetCrawlers")], deny("glue:GetCrawler"), lambda c: c.glue.batch_get_crawlers(CrawlerNames=["any"])),
    Row("crawler, database", [allow("glue:* s3:*")], deny("glue:CreateTable", GLUE + "database/crawled"), Caller.crawl),
    Row("crawler, objects", [allow("glue:* s3:*")], deny("s3:*", S3 + "ledger"), Caller.crawl),

    # Queries
    Row("SELECT", QUERIES, STAFF, lambda c: c.query("SELECT n FROM staff.pay")),
    Row("SELECT, GetDatabase", QUERIES, LOOKUP, lambda c: c.query("DESCRIBE staff.pay")),
    Row("SELECT, objects", QUERIES, LEDGER, lambda c: c.query("SELECT n FROM staff.pay")),
    Row("view", QUERIES, STAFF, lambda c: c.query("SELECT n FROM shop.everyone")),
    Row("gRPC SELECT", QUERIES, STAFF, lambda c: c.cli("query", "SELECT n FROM staff.pay")),
    Row("SHOW TABLES", LISTS, PAY, lambda c: shows(c.query("SHOW TABLES IN staff"), "'pay'")),
    Row("gRPC SHOW DATABASES", LISTS, STAFF, lambda c: shows(c.cli("query", "SHOW DATABASES"), "staff")),
    Row("information_schema", LISTS, PAY, lambda c: shows(c.query("SELECT table_name FROM information_schema.columns"), "'pay'")),
    Row("ListTableMetadata", LISTS, PAY, lambda c: shows(c.athena.list_table_metadata(**ATHENA, DatabaseName="staff"), "'pay'")),
    Row("ListDatabases", LISTS, STAFF, lambda c: shows(c.athena.list_databases(**ATHENA), "staff")),
    Row("GetTableMetadata", QUERIES, STAFF, lambda c: c.athena.get_table_metadata(**ATHENA, DatabaseName="staff", TableName="pay")),
    Row("GetTableMetadata, GetDatabase", QUERIES, LOOKUP, lambda c: c.athena.get_table_metadata(**ATHENA, DatabaseName="staff", TableName="pay")),
    Row("ListTableMetadata, GetDatabase", LISTS, LOOKUP, lambda c: c.athena.list_table_metadata(**ATHENA, DatabaseName="staff")),
    Row("DROP DATABASE", [allow("athena:* glue:DeleteTable"), *DATABASES], deny("glue:DeleteDatabase", GLUE + "table/old2/t"),
        lambda c: c.query("DROP DATABASE old2 CASCADE")),
    Row("INSERT", QUERIES, LEDGER, lambda c: c.query("INSERT INTO staff.pay VALUES (1)")),
    Row("CREATE TABLE AS", QUERIES + TABLES, STAFF, lambda c: c.query(f"CREATE TABLE staff.made WITH (location = 's3://open/{new_name()}/') AS SELECT 1 AS n")),
    Row("UNLOAD", QUERIES, SECRET, lambda c: c.query(f"UNLOAD (SELECT 1 AS n) TO 's3://ledger/secret/{new_name()}/' WITH (format = 'JSON')")),
    Row("query result", QUERIES, SECRET, lambda c: c.query("SELECT 1", ResultConfiguration={"OutputLocation": "s3://ledger/secret/"})),
    Row("stream table", [allow("athena:* kinesis:Get*")], READING, lambda c: c.cli("query", "--stream", "orders", "SELECT count(*) FROM orders")),

    # Delivery
    Row("bucket", FIREHOSE, LEDGER, lambda c: c.deliver(**bucket("ledger"))),
    Row("prefix", FIREHOSE, SECRET, lambda c: c.deliver(**bucket("ledger", Prefix="secret/", ErrorOutputPrefix="failed/"))),
    Row("a later year", FIREHOSE, deny("s3:*", S3 + "ledger/2099/*"), lambda c: c.deliver(**bucket("ledger"))),
    Row("partition key", FIREHOSE, SECRET, lambda c: c.deliver(**bucket("ledger", Prefix="!{partitionKeyFromQuery:k}/"), **PARTITIONED)),
    Row("all but one prefix", FIREHOSE, {"Effect": "Deny", "Action": "s3:*", "NotResource": S3 + "open/mine/*"}, lambda c: c.deliver(Prefix="theirs/")),
    Row("error prefix", FIREHOSE, SECRET, lambda c: c.deliver(**bucket("ledger", ErrorOutputPrefix="secret/"))),
    Row("backup bucket", FIREHOSE, LEDGER, lambda c: c.deliver(S3BackupMode="Enabled", S3BackupConfiguration=bucket("ledger"))),
    Row("error bucket", FIREHOSE, LEDGER,
        lambda c: c.deliver("HttpEndpoint", EndpointConfiguration={"Url": c.node.endpoint}, S3Configuration=bucket("ledger"))),
    Row("UpdateDestination", FIREHOSE, LEDGER, lambda c: c.redirect("moved", BucketARN=S3 + "ledger")),
    Row("UpdateDestination, kept bucket", FIREHOSE, SECRET, lambda c: c.redirect("kept", Prefix="secret/")),
    Row("gRPC create", FIREHOSE, LEDGER, lambda c: c.cli("delivery", "create", new_name(), "--to", "ledger/")),
    Row("gRPC update", FIREHOSE, SECRET, lambda c: c.cli("delivery", "update", "kept", "--to", "ledger/secret/more/")),
    Row("gRPC retry", FIREHOSE, LEDGER, lambda c: c.cli("delivery", "retry", "kept")),
    Row("conversion", FIREHOSE + TABLES, STAFF, lambda c: c.deliver(**CONVERTED)),
    Row("conversion, partitions", [allow("firehose:* glue:GetTable")], deny("glue:CreatePartition"), lambda c: c.deliver(**CONVERTED, Prefix="day=1/")),
    Row("operator's function", FIREHOSE, deny("lambda:*", f"arn:aws:lambda:*:{ACCOUNT}:function:parse"),
        lambda c: c.deliver(ProcessingConfiguration=processing("Lambda", LambdaArn="arn:aws:lambda:us-west-2:111111111111:function:parse:$LATEST"))),
    Row("Iceberg table", FIREHOSE, STAFF, lambda c: c.deliver("Iceberg", **ICEBERG)),
    Row("Iceberg table named by a record", FIREHOSE, deny("glue:*", GLUE + "table/shop/orders"), lambda c: c.deliver("Iceberg", **ICEBERG, **ROUTED)),
    Row("Iceberg warehouse", FIREHOSE, LEDGER, lambda c: c.deliver("Iceberg", **ICEBERG)),
    Row("Redshift staging", FIREHOSE, deny("s3:*", S3 + "open/manifests/*"), lambda c: c.deliver("Redshift", **postgres(c, "JSON 'auto'"))),
    Row("JSONPaths file", FIREHOSE, LEDGER, lambda c: c.deliver("Redshift", **postgres(c, "JSON 's3://ledger/paths'"))),
    Row("secret file", FIREHOSE, deny("secretsmanager:*", "arn:aws:secretsmanager:*:*:secret:token-AbCdEf"), lambda c: c.deliver(
        "HttpEndpoint", EndpointConfiguration={"Url": c.node.endpoint},
        SecretsManagerConfiguration={"Enabled": True, "SecretARN": c.arn("secretsmanager", "secret:token")})),
    Row("destination stream", FIREHOSE, WRITING, Caller.mirror),
    Row("channel", CHANNELS, LEDGER, lambda c: c.channel("copy", "ledger")),
    Row("channel, dead letters", CHANNELS, LEDGER, lambda c: c.channel("orders", "open", "ledger")),
    Row("channel, table", CHANNELS, STAFF, Caller.table_channel),
    Row("channel, table bucket", CHANNELS, deny("s3tables:*", "arn:aws:s3tables:*:*:bucket/lake"), Caller.table_channel),
    Row("channel, registry", CHANNELS, deny("glue:*", GLUE + "registry/r"), Caller.table_channel),
    Row("UpdateChannel", CHANNELS, LEDGER, lambda c: c.kinesis.update_channel(
        ChannelARN=c.kinesis.list_channels()["ChannelSummaries"][0]["ChannelARN"], S3DestinationConfiguration={"DataFreshnessInSeconds": 600})),

    # Tables and buckets
    Row("change capture", CAPTURE, deny("dynamodb:GetItem dynamodb:BatchGetItem dynamodb:Query dynamodb:Scan", PEOPLE), Caller.capture),
    Row("change capture, Scan", CAPTURE, deny("dynamodb:Scan", PEOPLE), Caller.capture),
    Row("change capture, stream", CAPTURE, deny("kinesis:PutRecord"), Caller.capture),
    Row("index", [allow("dynamodb:*", PEOPLE + "/index/*")], deny("dynamodb:*", PEOPLE), lambda c: c.dynamodb.scan(TableName="people", IndexName="again")),
    Row("gRPC index", [allow("dynamodb:*", PEOPLE + "/index/*")], deny("dynamodb:*", PEOPLE), lambda c: c.cli("table", "scan", "people", "--index", "again")),
    Row("BatchGetItem", [allow("dynamodb:BatchGetItem")], deny("dynamodb:*", PEOPLE), lambda c: c.dynamodb.batch_get_item(RequestItems={"people": {"Keys": [ITEM]}})),
    Row("BatchWriteItem", [allow("dynamodb:BatchWriteItem")], deny("dynamodb:*", PEOPLE),
        lambda c: c.dynamodb.batch_write_item(RequestItems={"people": [{"PutRequest": {"Item": ITEM}}]})),
    Row("TransactGetItems", [allow("dynamodb:GetItem")], deny("dynamodb:GetItem", PEOPLE),
        lambda c: c.dynamodb.transact_get_items(TransactItems=[{"Get": {"TableName": "people", "Key": ITEM}}])),
    Row("TransactWriteItems", [allow("dynamodb:PutItem")], deny("dynamodb:PutItem", PEOPLE),
        lambda c: c.dynamodb.transact_write_items(TransactItems=[{"Put": {"TableName": "people", "Item": ITEM}}])),
    Row("CopyObject", [allow("s3:*Object")], LEDGER, lambda c: c.s3.copy_object(Bucket="open", Key="copy", CopySource="ledger/pay/1")),
    Row("DeleteObjects", [allow("s3:DeleteObject")], LEDGER,
        lambda c: shows(c.s3.delete_objects(Bucket="ledger", Delete={"Objects": [{"Key": "old"}]}).get("Deleted"), "old")),
    Row("gRPC object", [allow("s3:GetObject")], LEDGER, lambda c: c.cli("bucket", "cat", "ledger/pay/1")),

    # Streams, and what reads them
    Row("queue, create", [allow("kinesis:*")], READING, lambda c: c.cli("queue", "create", new_name(), "--stream", "orders")),
    Row("queue, receive", WORKER, READING, lambda c: c.cli("queue", "receive", "jobs", "--wait", "0")),
    Row("queue, dead letters", WORKER, READING, lambda c: c.cli("queue", "receive", "jobs", "--wait", "0", "--dead-letters")),
    Row("fan-out consumer", [allow("kinesis:List*"), allow("kinesis:*", ORDERS + "/consumer/*")], deny("kinesis:SubscribeToShard", ORDERS),
        lambda c: c.kinesis.subscribe_to_shard(ConsumerARN=c.consumer(), ShardId="shardId-000000000000", StartingPosition={"Type": "LATEST"})["EventStream"].close()),
    Row("gRPC Subscribe", [allow("kinesis:*")], deny("kinesis:SubscribeToShard kinesis:GetRecords", ORDERS),
        lambda c: c.cli("tail", "orders", "--from", "horizon", "--no-follow")),
    Row("browsing", [allow("kinesis:Get*")], READING, Caller.browse),
    Row("gRPC region", [allow("kinesis:*")], REGIONAL, lambda c: c.cli("put", "orders", "--random-key", stdin='{"n": 1}\n')),
    Row("trigger, stream", TRIGGERS, READING, Caller.trigger),
    Row("trigger, consumer", TRIGGERS, deny("kinesis:Get* kinesis:SubscribeToShard", ORDERS), lambda c: c.trigger(c.consumer())),
    Row("trigger, function", TRIGGERS, deny("lambda:InvokeFunction"), Caller.trigger),
    Row("trigger, failure bucket", TRIGGERS, LEDGER, lambda c: c.trigger(DestinationConfig={"OnFailure": {"Destination": S3 + "ledger"}})),
    Row("SQL source", SQL, READING, lambda c: c.application(Inputs=[source(c.arn("kinesis", "stream/orders"))])),
    Row("SQL discovery", SQL, READING, lambda c: c.kinesisanalytics.discover_input_schema(
        ResourceARN=c.arn("kinesis", "stream/orders"), RoleARN=ROLE, InputStartingPositionConfiguration={"InputStartingPosition": "TRIM_HORIZON"})),
    Row("SQL output", SQL, WRITING, lambda c: c.application(Outputs=[output(c.arn("kinesis", "stream/orders"))])),
    Row("SQL output, delivery", SQL, deny("firehose:PutRecordBatch"), lambda c: c.application(Outputs=[output(c.arn("firehose", "deliverystream/kept"))])),
    Row("SQL function", SQL, deny("lambda:*", "arn:aws:lambda:*:*:function:collect"),
        lambda c: c.application(Outputs=[output(c.arn("lambda", "function:collect:$LATEST"))])),
    Row("SQL reference data", SQL, LEDGER, lambda c: c.kinesisanalytics.add_application_reference_data_source(
        ApplicationName="joined", CurrentApplicationVersionId=1, ReferenceDataSource=reference("ledger"))),
    Row("gRPC SQL query", SQL, READING, lambda c: c.cli("sql", "--from", "horizon", "--no-follow", "SELECT STREAM * FROM orders")),

    # Functions
    Row("trigger, failure queue", TRIGGERS + FUNCTIONS, SENDING, lambda c: c.trigger(DestinationConfig={"OnFailure": {"Destination": c.arn("sqs", "q")}})),
    Row("event destination, bucket", FUNCTIONS, LEDGER, lambda c: c.on_failure(S3 + "ledger")),
    Row("event destination, queue", FUNCTIONS, SENDING, lambda c: c.on_failure(c.arn("sqs", "q"))),
    Row("event destination, alias", FUNCTIONS, LIVE, lambda c: c.on_failure(c.arn("lambda", "function:uploaded:live"))),
    Row("processor, alias", FIREHOSE + FUNCTIONS, LIVE,
        lambda c: c.deliver(ProcessingConfiguration=processing("Lambda", LambdaArn=c.arn("lambda", "function:uploaded:live")))),
    Row("dead-letter queue", FUNCTIONS, SENDING, lambda c: c.configure(DeadLetterConfig={"TargetArn": c.arn("sqs", "q")})),
    Row("function's log group", FUNCTIONS, deny("logs:PutLogEvents", "arn:aws:logs:*:*:log-group:audit:*"), lambda c: c.configure(LoggingConfig={"LogGroup": "audit"})),
    Row("function's log group, short ARN", FUNCTIONS, deny("logs:*", "arn:aws:logs:*:*:log-group:pay"), lambda c: c.configure(LoggingConfig={"LogGroup": "pay"})),
    Row("layer", FUNCTIONS, deny("lambda:GetLayerVersion"), lambda c: c.configure(Layers=[c.arn("lambda", "layer:tools:1")])),
    Row("layer from a bucket", FUNCTIONS, LEDGER, lambda c: c.lambda_.publish_layer_version(LayerName="copy", Content={"S3Bucket": "ledger", "S3Key": "code"})),
]


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    secrets = tmp_path_factory.mktemp("secrets")
    (secrets / "token").write_text('{"api_key": "any"}')
    flags = *Functions(tmp_path_factory.mktemp("deny")).flags, "--delivery-secrets", str(secrets)
    # No record is put into a delivery stream here, and no function runs, so the Iceberg catalog and SQS only need an address.
    with socket.create_server(("127.0.0.1", 0)) as unused:
        catalog = f"http://127.0.0.1:{unused.getsockname()[1]}/"
        with running("--auth", "strict", "--quotas", "off", "--function-uploads", "--iceberg-catalog", catalog, "--sqs-endpoint", catalog, *flags) as node:
            yield node


@pytest.fixture(scope="module", params=REGIONS)
def owner(server: Node, request: pytest.FixtureRequest) -> Caller:
    """Creates what the rows use, in one region."""
    c = Caller(server, request.param, *EVERYTHING)
    if request.param == REGIONS[0]:  # all regions share the buckets
        for name in "open", "ledger":
            c.s3.create_bucket(Bucket=name)
        c.s3.put_object(Bucket="ledger", Key="pay/1", Body=b'{"n": 4711}')
        c.s3.put_object(Bucket="ledger", Key="prices", Body=b"tea,2\n")
    for name in "staff", "shop", "old1", "old2":
        c.glue.create_database(DatabaseInput={"Name": name})
    for database, name in ("staff", "pay"), ("staff", "old1"), ("staff", "old2"), ("old1", "t"), ("old2", "t"):
        c.glue.create_table(DatabaseName=database, TableInput=table(name))
    c.glue.create_table(DatabaseName="staff", TableInput=table("days", "days", PartitionKeys=[{"Name": "day", "Type": "string"}]))
    c.query("CREATE VIEW shop.everyone AS SELECT n FROM staff.pay")
    for registry, name in ("r", "salaries"), ("old", "s"):
        c.glue.create_registry(RegistryName=registry)
        c.glue.create_schema(RegistryId={"RegistryName": registry}, SchemaName=name, DataFormat="JSON", SchemaDefinition='{"type": "object"}')
    for name in "orders", "copy", "first":
        c.kinesis.create_stream(StreamName=name, StreamModeDetails={"StreamMode": "ON_DEMAND"})
        active(c.kinesis, name)
    c.kinesis.register_stream_consumer(StreamARN=c.arn("kinesis", "stream/orders"), ConsumerName="fan")
    c.cli("queue", "create", "jobs", "--stream", "orders")
    c.kinesis.put_record(StreamName="orders", PartitionKey="k", Data=b'{"n": 1}')
    c.firehose.create_delivery_stream(DeliveryStreamName="moved", ExtendedS3DestinationConfiguration=bucket("open"))
    c.firehose.create_delivery_stream(DeliveryStreamName="kept", ExtendedS3DestinationConfiguration=bucket("ledger"))
    c.channel("first", "ledger")
    key = [{"AttributeName": "id", "KeyType": "HASH"}]
    c.dynamodb.create_table(TableName="people", KeySchema=key, AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}], BillingMode="PAY_PER_REQUEST",
                            GlobalSecondaryIndexes=[{"IndexName": "again", "KeySchema": key, "Projection": {"ProjectionType": "ALL"}}])
    with zipfile.ZipFile(code := io.BytesIO(), "w") as archive:
        archive.writestr("main.py", "def handler(event, context): pass")
    c.lambda_.create_function(FunctionName="uploaded", Runtime="python3.12", Handler="main.handler", Role=ROLE, Code={"ZipFile": code.getvalue()})
    c.lambda_.create_alias(FunctionName="uploaded", Name="live", FunctionVersion="$LATEST")
    c.lambda_.publish_layer_version(LayerName="tools", Content={"ZipFile": code.getvalue()})
    c.s3.put_object(Bucket="ledger", Key="code", Body=code.getvalue())
    c.kinesisanalytics.create_application(ApplicationName="joined", ApplicationCode=COPY, Inputs=[source(c.arn("kinesis", "stream/copy"))])
    return c


@functools.cache
def caller_with(node: Node, region: str, statements: str) -> Caller:
    return Caller(node, region, *json.loads(statements))


@pytest.mark.own_nodes
@pytest.mark.parametrize("row", ROWS, ids=[row.name for row in ROWS])
def test_deny_holds(owner: Caller, row: Row) -> None:
    with pytest.raises((ClientError, Refused), match=EXPLICIT):
        row.do(caller_with(owner.node, owner.region, json.dumps([*row.allowed, row.denied])))
    row.do(caller_with(owner.node, owner.region, json.dumps([*row.allowed, NEIGHBOURS, NEIGHBOUR_TABLES])))
