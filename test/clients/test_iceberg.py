"""Delivery appends to Iceberg tables in the node's own catalog, with the rights of its role."""

import pytest
from conftest import ACCOUNT, new_name, refused, until
from nodes import shared
from test_bucket_settings import World
from test_buckets import keys
from test_execution_roles import user
from test_roles import statement


@pytest.fixture(scope="module")
def w():
    with shared("--auth", "strict", "--quotas", "off") as node:
        world = World(node)
        world.glue.create_database(DatabaseInput={"Name": "ice"})
        yield world


def create_table(w, bucket, database="ice", kind="int", version="2", **more):
    w.glue.create_table(
        DatabaseName=database, OpenTableFormatInput={"IcebergInput": {"MetadataOperation": "CREATE", "Version": version}},
        TableInput={"Name": (name := new_name("t").replace("-", "_")),
                    "StorageDescriptor": {"Location": f"s3://{bucket}/t/", "Columns": [{"Name": "n", "Type": kind}]}}, **more)
    return name


def deliver(w, bucket, table, role, by=None, **catalog):
    (by or w.firehose).create_delivery_stream(DeliveryStreamName=table, IcebergDestinationConfiguration={
        "RoleARN": role, "CatalogConfiguration": catalog, "BufferingHints": {"IntervalInSeconds": 0, "SizeInMBs": 1},
        "DestinationTableConfigurationList": [{"DestinationDatabaseName": "ice", "DestinationTableName": table}],
        "S3Configuration": {"RoleARN": role, "BucketARN": f"arn:aws:s3:::{bucket}", "Prefix": "failed/"}})
    w.put(table, b'{"n": 1}')


def test_rejected_tables_leave_no_objects(w):
    bucket = w.bucket()
    for code, wrong in ("EntityNotFound", {"database": "none"}), ("InvalidInput", {"kind": "tinyint"}), ("InvalidInput", {"version": "3"}):
        with refused(code + "Exception"):
            create_table(w, bucket, **wrong)
    with refused("InvalidInputException"):
        create_table(w, bucket, PartitionIndexes=[{"IndexName": "i", "Keys": ["n"]}])
    w.bucket_policy(bucket, "s3:PutObject")
    with refused("AccessDeniedException"):
        create_table(w, bucket)
    assert keys(w.s3, bucket) == []


def test_the_role_needs_the_objects(w):
    bucket, role = w.bucket(), w.role("firehose")
    w.allow(role, "glue:GetTable", "glue:UpdateTable", "s3:GetObject")
    deliver(w, bucket, table := create_table(w, bucket), role)
    w.await_log(f"/aws/kinesisfirehose/{table}", f"s3:PutObject on resource: arn:aws:s3:::{bucket}/t/data/")
    w.allow(role, "glue:GetTable", "glue:UpdateTable", "s3:GetObject", "s3:PutObject")
    until(lambda: "/00001-" in w.glue.get_table(DatabaseName="ice", Name=table)["Table"]["Parameters"]["metadata_location"], timeout=60)


def test_without_a_role_it_stays_in_the_warehouse(w):
    bucket, absent = w.bucket(), f"arn:aws:iam::{ACCOUNT}:role/any"
    table = create_table(w, bucket)
    with refused("InvalidArgumentException"):
        deliver(w, bucket, table, absent)
    with refused("AccessDeniedException"):
        deliver(w, bucket, table, absent, user(w, "firehose", statement("*"), statement("s3:DeleteObject", "Deny")), WarehouseLocation=f"s3://{bucket}")
    with refused("InvalidInputException"):  # the location is taken
        create_table(w, bucket)
    deliver(w, bucket, table, absent, WarehouseLocation=f"s3://{bucket}/other")
    w.await_log(f"/aws/kinesisfirehose/{table}", "outside the WarehouseLocation")
    assert len(keys(w.s3, bucket)) == 1


def test_crawlers_skip_tables_with_their_own_metadata(w):
    bucket = w.bucket()
    create_table(w, bucket)
    for key in "t/data/a", "delta/a", "delta/_delta_log/0.json", "plain/a":
        w.s3.put_object(Bucket=bucket, Key=key, Body=b'{"n": 1}\n')
    w.glue.create_database(DatabaseInput={"Name": "crawled"})
    w.glue.create_crawler(Name="c", Role="any", DatabaseName="crawled", Targets={"S3Targets": [{"Path": f"s3://{bucket}/{f}/"} for f in ("t", "delta", "plain")]})
    w.glue.start_crawler(Name="c")
    until(lambda: w.glue.get_crawler(Name="c")["Crawler"].get("LastCrawl"), timeout=60)
    assert [t["Name"] for t in w.glue.get_tables(DatabaseName="crawled")["TableList"]] == ["plain"]
