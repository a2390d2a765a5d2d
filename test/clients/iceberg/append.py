"""Delivery streams append to a table of Iceberg's own REST catalog, or of pyiceberg's in PostgreSQL, in turns with pyiceberg, which reads it.

Usage: append.py NODES rest|sql. Run by ../run.sh, which has put the catalog's jars into bin/clients/iceberg-catalog/jars."""

import contextlib
import datetime
import decimal
import json
import os
import pathlib
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request

import pyarrow
from pyiceberg.catalog import load_catalog
from pyiceberg.transforms import parse_transform

sys.path.append(str(pathlib.Path(__file__).parents[1]))
from nodes import running  # noqa: E402
from server import postgres  # noqa: E402

JARS = pathlib.Path(__file__).parents[3] / "bin/clients/iceberg-catalog/jars"
ROLE = "arn:aws:iam::000000000000:role/any"
COLUMNS = pyarrow.schema([
    pyarrow.field("id", pyarrow.int64(), nullable=False),
    pyarrow.field("page", pyarrow.string()),
    pyarrow.field("at", pyarrow.timestamp("us", tz="UTC")),
    pyarrow.field("local", pyarrow.timestamp("us")),
    pyarrow.field("day", pyarrow.date32()),
    pyarrow.field("price", pyarrow.decimal128(10, 2)),
    pyarrow.field("small", pyarrow.int32()),
    pyarrow.field("ratio", pyarrow.float32()),
    pyarrow.field("exact", pyarrow.float64()),
    pyarrow.field("new", pyarrow.bool_()),
    pyarrow.field("raw", pyarrow.large_binary()),
    pyarrow.field("tags", pyarrow.list_(pyarrow.string())),
    pyarrow.field("counts", pyarrow.map_(pyarrow.string(), pyarrow.int32())),
    pyarrow.field("by", pyarrow.struct([pyarrow.field("name", pyarrow.string(), nullable=False), pyarrow.field("age", pyarrow.int32())])),
])
SENT = {
    "id": 1, "page": "é 漢字", "at": "2026-01-02T03:04:05.678901Z", "local": "2026-01-02 03:04:05", "day": "2026-01-02", "price": 12.34, "small": -5, "ratio": 1.5,
    "exact": 0.1, "new": True, "raw": "AAH/", "tags": ["a", None], "counts": {"x": 1, "y": None}, "by": {"name": "Ann", "age": 7}, "unknown": 1,
}
READ = {
    "id": 1, "page": "é 漢字", "at": datetime.datetime(2026, 1, 2, 3, 4, 5, 678901, datetime.timezone.utc), "local": datetime.datetime(2026, 1, 2, 3, 4, 5),
    "day": datetime.date(2026, 1, 2), "price": decimal.Decimal("12.34"), "small": -5, "ratio": 1.5, "exact": 0.1, "new": True, "raw": b"\x00\x01\xff",
    "tags": ["a", None], "counts": [("x", 1), ("y", None)], "by": {"name": "Ann", "age": 7},
}


def until(what, condition):
    deadline = time.monotonic() + 90
    while not (found := condition()):
        assert time.monotonic() < deadline, f"not within 90 s: {what}"
        time.sleep(0.2)
    return found


@contextlib.contextmanager
def rest(directory):
    """Runs a REST catalog. Gives the flags that lead nodes to it, and it."""
    with socket.socket() as s:
        s.bind(("127.0.0.1", 0))
        port = s.getsockname()[1]
    url = f"http://127.0.0.1:{port}"
    settings = {
        "CATALOG_WAREHOUSE": f"file://{directory}/warehouse", "CATALOG_URI": f"jdbc:sqlite:{directory}/catalog.db", "CATALOG_REST_PORT": str(port),
        "CATALOG_IO__IMPL": "org.apache.iceberg.hadoop.HadoopFileIO",
    }
    with open(f"{directory}/catalog.log", "wb") as log:
        server = subprocess.Popen(
            ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{JARS}/*", "org.apache.iceberg.rest.RESTCatalogServer"],
            env={**os.environ, **settings}, stdout=log, stderr=log)

    def answers():
        assert server.poll() is None, pathlib.Path(directory, "catalog.log").read_text()
        with contextlib.suppress(OSError):
            return urllib.request.urlopen(f"{url}/v1/config", timeout=5).status == 200

    try:
        until("the catalog answers", answers)
        yield ["--iceberg-catalog", url], load_catalog("rest", type="rest", uri=url)
    finally:
        server.kill()
        server.wait()


@contextlib.contextmanager
def sql(directory):
    """Runs a PostgreSQL with a catalog, as rest does."""
    with postgres() as (address, user, password):
        secret = pathlib.Path(directory, "password")
        secret.write_text(password)
        tables = load_catalog("main", type="sql", uri=f"postgresql+psycopg2://{user}:{password}@{address}/postgres", warehouse=f"file://{directory}/warehouse")
        yield ["--iceberg-catalog", f"postgresql://{user}@{address}/postgres", "--iceberg-token", str(secret)], tables


PARTITIONS = [  # of three tables, as pyiceberg writes none with two of a column
    {"id": "bucket[4]", "page": "identity", "at": "day", "local": "hour", "day": "month", "price": "bucket[9]", "small": "truncate[3]", "ratio": "identity", "new": "identity"},
    {"id": "truncate[2]", "page": "truncate[1]", "at": "hour", "local": "year", "day": "identity", "price": "truncate[100]", "small": "bucket[5]", "exact": "identity"},
    {"page": "bucket[5]", "at": "bucket[6]", "local": "month", "day": "year", "price": "identity", "raw": "bucket[3]"},
]


def partitioned(tables, deliver, number, spec):
    """Compares the partitions of what is delivered with those of the same rows that pyiceberg writes."""
    ours, theirs = (tables.create_table(f"shop.{name}{number}", schema=COLUMNS) for name in ("ours", "theirs"))
    for table in (ours, theirs):
        with table.update_spec() as change:
            for column, transform in spec.items():
                change.add_field(column, parse_transform(transform), f"{column} {transform}")
    sent = [SENT, {"id": 2}, {"id": -3, "page": "b", "at": "1969-12-31T23:59:59Z", "local": "1969-12-31 23:59:59", "day": "1969-12-31", "price": -0.01, "small": -1}, {**SENT, "id": 5}]
    deliver(f"ours{number}", sent)
    until("the partitions are there", lambda: len(ours.refresh().scan().to_arrow()) == len(sent))
    rows = ours.scan().to_arrow()
    theirs.append(rows.cast(theirs.schema().as_arrow()))

    def partitions(table):
        return sorted((str(p["partition"]), p["record_count"], p["file_count"]) for p in table.inspect.partitions().to_pylist())

    assert partitions(ours) == partitions(theirs), (partitions(ours), partitions(theirs))
    for filter, want in {"page is null": [2], "day < '1970-01-01'": [-3], "page = 'é 漢字'": [1, 5]}.items():
        found = ours.scan(row_filter=filter)
        assert sorted(found.to_arrow()["id"].to_pylist()) == want and len(list(found.plan_files())) < len(sent), filter


def main(nodes, kind):
    catalog = {"rest": rest, "sql": sql}[kind]
    with tempfile.TemporaryDirectory(prefix="runnel-iceberg-") as directory, catalog(directory) as (flags, tables), \
            running("--nodes", nodes, "--delivery-to", directory, *flags) as node:
        tables.create_namespace("shop")
        table = tables.create_table("shop.clicks", schema=COLUMNS)
        client = node.client("firehose")

        def create(name):
            client.create_delivery_stream(DeliveryStreamName=name, IcebergDestinationConfiguration={
                "RoleARN": ROLE, "CatalogConfiguration": {}, "AppendOnly": True, "BufferingHints": {"SizeInMBs": 1, "IntervalInSeconds": 0},
                "DestinationTableConfigurationList": [{"DestinationDatabaseName": "shop", "DestinationTableName": name}],
                "S3Configuration": {"RoleARN": ROLE, "BucketARN": "arn:aws:s3:::aside", "BufferingHints": {"SizeInMBs": 1, "IntervalInSeconds": 0}},
            })
            until("the delivery stream is ACTIVE", lambda: client.describe_delivery_stream(
                DeliveryStreamName=name)["DeliveryStreamDescription"]["DeliveryStreamStatus"] == "ACTIVE")

        def put(*records, to="clicks"):
            answer = client.put_record_batch(DeliveryStreamName=to, Records=[{"Data": json.dumps(r).encode()} for r in records])
            assert answer["FailedPutCount"] == 0, answer

        def deliver(name, records):
            create(name)
            put(*records, to=name)

        create("clicks")

        def ids():
            return sorted(table.refresh().scan(selected_fields=("id",)).to_arrow()["id"].to_pylist())

        put(SENT, {"page": "no id"})
        until("the first record is there", lambda: ids() == [1])
        assert table.scan().to_arrow().to_pylist() == [READ], table.scan().to_arrow().to_pylist()
        table.append(pyarrow.Table.from_pylist([{"id": 2}], COLUMNS))
        put({"id": 3}, {"id": 4, "at": 1767323045678901})
        until("what both have written is there", lambda: ids() == [1, 2, 3, 4])
        with table.update_schema() as change:
            change.rename_column("page", "title")
        put({"id": 5, "title": "new"})
        until("the table has changed", lambda: ids() == [1, 2, 3, 4, 5])
        titles = table.scan(selected_fields=("id", "title")).to_arrow().to_pylist()
        assert sorted((r["id"], r["title"]) for r in titles if r["title"]) == [(1, "é 漢字"), (5, "new")], titles
        assert int(table.current_snapshot().summary["total-records"]) == 5
        aside = until("the record without an id is set aside", lambda: [p for p in pathlib.Path(directory, "aside").rglob("*") if p.is_file()])
        assert "iceberg-failed" in str(aside[0]) and "id: it must have a value" in aside[0].read_text(), aside
        for number, spec in enumerate(PARTITIONS):
            partitioned(tables, deliver, number, spec)


if __name__ == "__main__":
    main(*sys.argv[1:])
