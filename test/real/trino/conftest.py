"""A Trino server, both as Runnel's engine and with the catalog of docs/services/query/trino.md. TRINO_URL names one that is already running."""

import os
import uuid

import pyathena
import pytest
import trino as trino_client
from engine import WorkGroup
from lake import DELIMITED, JSON, QUOTED_CSV, ROOT, create_table, deliver, server
from nodes import free_ports


@pytest.fixture(scope="session")
def jvm_options():
    """Trino starts and runs short tests sooner without the optimizing compiler."""
    return ["-XX:TieredStopAtLevel=1"]


@pytest.fixture(scope="session")
def trino_url(tmp_path_factory, jvm_options):
    if "TRINO_URL" in os.environ:
        yield os.environ["TRINO_URL"]
        return
    work, port = tmp_path_factory.mktemp("trino"), free_ports("http")["http"]
    command = [ROOT / "deploy/trino/start.sh", str(port), *jvm_options]
    with server(command, work / "log", "SERVER STARTED", env=os.environ | {"TRINO_DIR": str(work)}):
        yield f"http://127.0.0.1:{port}"


@pytest.fixture(scope="session")
def node_flags(trino_url):
    return "--trino", trino_url


@pytest.fixture(scope="session")
def direct_catalog(shop, trino_url):
    """The name of a catalog that reaches Runnel with an access key."""
    recipe = shop.recipe("trino.md", "properties").replace("${ENV:AWS_ACCESS_KEY_ID}", shop.key).replace("${ENV:AWS_SECRET_ACCESS_KEY}", shop.secret)
    properties = dict(line.split("=", 1) for line in recipe.split())
    name, connector = f"direct_{uuid.uuid4().hex}", properties.pop("connector.name")
    cursor = trino_client.dbapi.connect(trino_url, user="test", request_timeout=300).cursor()
    listed = ", ".join(f"\"{key}\" = '{value}'" for key, value in properties.items())
    cursor.execute(f"CREATE CATALOG {name} USING {connector} WITH ({listed})").fetchall()
    yield name
    cursor.execute(f"DROP CATALOG {name}").fetchall()


@pytest.fixture(scope="session")
def trino(trino_url, direct_catalog):
    """A function that returns the rows of a statement that is sent straight to Trino."""
    connection = trino_client.dbapi.connect(trino_url, user="test", catalog=direct_catalog, schema="shop", timezone="UTC", request_timeout=300)
    return lambda sql: connection.cursor().execute(sql).fetchall()


@pytest.fixture(scope="session")
def engine(shop):
    """The workgroup `trino`."""
    return WorkGroup(shop, "trino").create("Trino")


@pytest.fixture(scope="session")
def default(shop):
    """A workgroup on the default engine, with Athena's text."""
    return WorkGroup(shop, "athena3").create("Athena engine version 3")


@pytest.fixture(scope="session")
def athena(shop):
    """A function that returns the rows of a statement in Runnel."""
    connection = pyathena.connect(
        session=shop.session, endpoint_url=shop.node.endpoint, schema_name="shop", work_group="primary", poll_interval=0.05)
    return lambda sql: [list(row) for row in connection.cursor().execute(sql).fetchall()]


@pytest.fixture(scope="session")
def irregular_tables(shop):
    create_irregular_tables(shop)


def create_irregular_tables(shop):
    """Creates tables whose files do not match their columns exactly."""
    for name, columns, storage, records in [
        ("loose", {"n": "int", "s": "string", "b": "boolean", "d": "double"}, JSON,
         ['{"n": "1", "s": 2, "b": "true", "d": "1.5"}\n', '{"N": 2, "S": {"a": [1]}, "extra": 1}\n', '{"n": 3.7, "s": true, "d": 1e3}\n', "{}\n"]),
        ("times", {"t": "timestamp", "d": "date"}, JSON,
         ['{"t": "2026-03-01T10:00:00Z", "d": "2026-03-01"}\n', '{"t": "2026-03-01 11:00:00.5"}\n', '{"t": 1772366400}\n']),
        ("ragged", {"n": "int", "s": "string"}, DELIMITED, ["1\n", "2,b,extra\n", '3,"c"\n', ",\n"]),
        ("mistyped", {"n": "int"}, DELIMITED, ["1\n", "one\n"]),
        ("quoted", {"a": "string", "b": "string"}, QUOTED_CSV, ['"x,y",z\n', '"say ""hi""",""\n', "plain,text\n"]),
    ]:
        create_table(shop, name, columns, storage)
        deliver(shop, name, records)
    create_table(shop, "vacant", {"n": "int"}, JSON)
