"""Schemas with boto3's glue client: every operation that there is, and its paginators."""

import datetime
import json

import pytest

from conftest import ACCOUNT, new_name, refused


@pytest.fixture(scope="session")
def glue(node):
    return node.client("glue")


@pytest.fixture
def database(glue):
    name = new_name("db").replace("-", "_")
    glue.create_database(DatabaseInput={"Name": name, "Description": "for a test"})
    yield name
    glue.delete_database(Name=name)
    with refused("EntityNotFoundException"):
        glue.get_database(Name=name)


def clicks(*columns):
    return {
        "Name": "clicks", "TableType": "EXTERNAL_TABLE", "Parameters": {"classification": "parquet"},
        "PartitionKeys": [{"Name": "year", "Type": "int"}, {"Name": "month", "Type": "string"}],
        "StorageDescriptor": {
            "Columns": [{"Name": c, "Type": "bigint"} for c in columns], "Location": "s3://lake/clicks/", "Compressed": False, "NumberOfBuckets": -1,
            "SerdeInfo": {"SerializationLibrary": "org.apache.hadoop.hive.ql.io.parquet.serde.ParquetHiveSerDe", "Parameters": {"serialization.format": "1"}},
        },
    }


def pages(client, operation, member, **request):
    return [item for page in client.get_paginator(operation).paginate(**request) for item in page[member]]


def test_database(glue, database):
    found = glue.get_database(Name=database)["Database"]
    assert found["Name"] == database and found["Description"] == "for a test" and isinstance(found["CreateTime"], datetime.datetime)
    assert database in [d["Name"] for d in pages(glue, "get_databases", "DatabaseList", PaginationConfig={"PageSize": 1})]
    with refused("AlreadyExistsException"):
        glue.create_database(DatabaseInput={"Name": database})


def test_table(glue, database):
    glue.create_table(DatabaseName=database, TableInput=clicks("id"), CatalogId=ACCOUNT)
    with refused("AlreadyExistsException"):
        glue.create_table(DatabaseName=database, TableInput=clicks("id"))
    glue.update_table(DatabaseName=database, TableInput=clicks("id", "price"), VersionId="0")
    with refused("ConcurrentModificationException"):
        glue.update_table(DatabaseName=database, TableInput=clicks("id"), VersionId="0")
    found = glue.get_table(DatabaseName=database, Name="clicks")["Table"]
    assert found.pop("StorageDescriptor").items() >= clicks("id", "price").pop("StorageDescriptor").items()
    assert found.items() >= {k: v for k, v in clicks().items() if k != "StorageDescriptor"}.items()
    assert found["VersionId"] == "1" and found["DatabaseName"] == database and found["CreateTime"] <= found["UpdateTime"]
    versions = pages(glue, "get_table_versions", "TableVersions", DatabaseName=database, TableName="clicks", PaginationConfig={"PageSize": 1})
    assert [(v["VersionId"], len(v["Table"]["StorageDescriptor"]["Columns"])) for v in versions] == [("1", 2), ("0", 1)]
    glue.create_table(DatabaseName=database, TableInput={"Name": "other"})
    assert [t["Name"] for t in pages(glue, "get_tables", "TableList", DatabaseName=database, PaginationConfig={"PageSize": 1})] == ["clicks", "other"]
    assert [t["Name"] for t in glue.get_tables(DatabaseName=database, Expression="cl.*")["TableList"]] == ["clicks"]
    glue.delete_table(DatabaseName=database, Name="clicks")
    with refused("EntityNotFoundException"):
        glue.get_table(DatabaseName=database, Name="clicks")


def test_partitions(glue, database):
    glue.create_table(DatabaseName=database, TableInput=clicks("id"))
    about = {"DatabaseName": database, "TableName": "clicks"}
    year = [{"Values": ["2026", f"{month:02}"], "StorageDescriptor": {"Location": f"s3://lake/clicks/2026/{month:02}/"}} for month in range(1, 13)]
    glue.create_partition(PartitionInput=year[0], **about)
    with refused("AlreadyExistsException"):
        glue.create_partition(PartitionInput=year[0], **about)
    errors = glue.batch_create_partition(PartitionInputList=year, **about)["Errors"]
    assert [(e["PartitionValues"], e["ErrorDetail"]["ErrorCode"]) for e in errors] == [(["2026", "01"], "AlreadyExistsException")]
    every = pages(glue, "get_partitions", "Partitions", PaginationConfig={"PageSize": 5}, **about)
    assert [p["Values"] for p in every] == [p["Values"] for p in year]
    assert every[4]["StorageDescriptor"]["Location"] == "s3://lake/clicks/2026/05/" and every[4]["StorageDescriptor"]["Columns"] == [{"Name": "id", "Type": "bigint"}]
    late = pages(glue, "get_partitions", "Partitions", Expression="year = '2026' AND month >= '11'", **about)
    assert [p["Values"][1] for p in late] == ["11", "12"]
    with refused("InvalidInputException"):
        glue.get_partitions(Expression="year = '2026' XOR year = '2027'", **about)
    glue.delete_partition(PartitionValues=["2026", "01"], **about)
    errors = glue.batch_delete_partition(PartitionsToDelete=[{"Values": ["2026", "01"]}, {"Values": ["2026", "02"]}], **about)["Errors"]
    assert [(e["PartitionValues"], e["ErrorDetail"]["ErrorCode"]) for e in errors] == [(["2026", "01"], "EntityNotFoundException")]
    assert len(glue.get_partitions(**about)["Partitions"]) == 10


def order(**properties):
    return json.dumps({"type": "object", "properties": {name: {"type": kind} for name, kind in properties.items()}})


def test_registry(glue):
    registry = {"RegistryName": new_name("registry")}
    made = glue.create_registry(**registry, Description="for a test", Tags={"a": "b"})
    assert glue.get_registry(RegistryId={"RegistryArn": made["RegistryArn"]}).items() >= {"Description": "for a test", "Status": "AVAILABLE"}.items()
    assert registry["RegistryName"] in [r["RegistryName"] for r in pages(glue, "list_registries", "Registries", PaginationConfig={"PageSize": 1})]
    first = glue.create_schema(RegistryId=registry, SchemaName="orders", DataFormat="JSON", Compatibility="BACKWARD", SchemaDefinition=order(id="integer"))
    orders = {"SchemaId": {"SchemaName": "orders", **registry}}
    with refused("AlreadyExistsException"):
        glue.create_schema(RegistryId=registry, SchemaName="orders", DataFormat="JSON")
    with refused("InvalidInputException"):
        glue.create_schema(RegistryId=registry, SchemaName="other", DataFormat="PROTOBUF")
    second = glue.register_schema_version(**orders, SchemaDefinition=order(id="integer", note="string"))
    assert second["VersionNumber"] == 2 and second["Status"] == "AVAILABLE"
    assert glue.register_schema_version(**orders, SchemaDefinition=order(id="integer"))["SchemaVersionId"] == first["SchemaVersionId"]
    with refused("InvalidInputException"):
        glue.register_schema_version(**orders, SchemaDefinition=order(id="string"))
    assert glue.get_schema(**orders).items() >= {"LatestSchemaVersion": 2, "NextSchemaVersion": 3, "Compatibility": "BACKWARD", "DataFormat": "JSON"}.items()
    latest = glue.get_schema_version(**orders, SchemaVersionNumber={"LatestVersion": True})
    assert latest["SchemaVersionId"] == second["SchemaVersionId"] and latest["SchemaDefinition"] == order(id="integer", note="string")
    assert glue.get_schema_version(SchemaVersionId=first["SchemaVersionId"])["VersionNumber"] == 1
    assert glue.get_schema_by_definition(**orders, SchemaDefinition=order(id="integer"))["SchemaVersionId"] == first["SchemaVersionId"]
    versions = pages(glue, "list_schema_versions", "Schemas", **orders, PaginationConfig={"PageSize": 1})
    assert [v["VersionNumber"] for v in versions] == [1, 2]
    assert [s["SchemaName"] for s in pages(glue, "list_schemas", "Schemas", RegistryId=registry)] == ["orders"]
    assert glue.check_schema_version_validity(DataFormat="AVRO", SchemaDefinition='"string"')["Valid"]
    assert glue.check_schema_version_validity(DataFormat="JSON", SchemaDefinition='{"type": 1}')["Error"]
    assert glue.delete_schema(**orders)["Status"] == "DELETING"
    with refused("EntityNotFoundException"):
        glue.get_schema_version(SchemaVersionId=first["SchemaVersionId"])
    glue.delete_registry(RegistryId=registry)
    with refused("EntityNotFoundException"):
        glue.get_registry(RegistryId=registry)


def test_more_partitions_than_fit_in_metadata(glue, database):
    """Their 18 MiB exceed both an account's metadata and one response."""
    glue.create_table(DatabaseName=database, TableInput=clicks("id"))
    table = {"DatabaseName": database, "TableName": "clicks"}
    values = [[str(year), f"{month:02}"] for year in range(1950, 2050) for month in range(1, 13)]
    for at in range(0, len(values), 100):
        batch = [{"Values": v, "Parameters": {"note": "x" * 16_000}} for v in values[at:at + 100]]
        assert glue.batch_create_partition(**table, PartitionInputList=batch)["Errors"] == []

    def find(**request):
        return [p["Values"] for p in pages(glue, "get_partitions", "Partitions", **table, **request)]

    assert find(Expression="year = 2026 AND month = '03'") == [["2026", "03"]]
    assert find(Expression="month = '03'") == values[2::12]
    assert sorted(v for n in range(3) for v in find(Segment={"SegmentNumber": n, "TotalSegments": 3})) == values
    assert len(glue.get_partitions(**table)["Partitions"]) < 300
    some = glue.batch_get_partition(**table, PartitionsToGet=[{"Values": v} for v in values[:1000]])
    assert some["UnprocessedKeys"] and [p["Values"] for p in some["Partitions"] + some["UnprocessedKeys"]] == values[:1000]
    glue.delete_table(DatabaseName=database, Name="clicks")
    glue.create_table(DatabaseName=database, TableInput=clicks("id"))
    assert find() == []
