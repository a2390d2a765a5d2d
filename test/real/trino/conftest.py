"""A Trino server with the catalog file of docs/query/trino.md, and Runnel's own engine beside it."""

import os

import pyathena
import pytest
import trino as trino_client
from lake import DELIMITED, JSON, QUOTED_CSV, ROOT, create_table, deliver, server
from nodes import free_ports

INSTALLED = ROOT / "bin/real/trino"


@pytest.fixture(scope="session")
def trino(shop, tmp_path_factory):
    """A function that returns the rows of a statement in Trino."""
    home, work = INSTALLED / "server", tmp_path_factory.mktemp("trino")
    port = free_ports("http")["http"]
    (work / "plugin").symlink_to(home / "plugin")
    (work / "etc/catalog").mkdir(parents=True)
    (work / "etc/catalog/runnel.properties").write_text(shop.recipe("trino.md", "properties"))
    (work / "etc/config.properties").write_text(f"""
        node.environment=test
        node.bind-ip=127.0.0.1
        node.internal-address=127.0.0.1
        http-server.http.port={port}
        http-server.log.enabled=false
        discovery.uri=http://127.0.0.1:{port}
        web-ui.enabled=false
    """)
    command = [
        INSTALLED / "jdk/bin/java", "-cp", home / "lib/*", "-Xmx2g", "-XX:TieredStopAtLevel=1", "-XX:ReservedCodeCacheSize=256m",
        "-XX:-UsePerfData", "-Djdk.attach.allowAttachSelf=true", "-Dfile.encoding=UTF-8", f"-Djava.io.tmpdir={work}",
        "-Dconfig=etc/config.properties", "io.trino.server.TrinoServer"]
    with server(command, work / "log", "SERVER STARTED", cwd=work, env=os.environ | shop.environment()):
        connection = trino_client.dbapi.connect(
            "127.0.0.1", port, user="test", catalog="runnel", schema="shop", timezone="UTC", request_timeout=300)
        yield lambda sql: connection.cursor().execute(sql).fetchall()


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
        ("joined", {"n": "int"}, JSON, ['{"n": 1}', '{"n": 2}', '{"n": 3}']),
        ("ragged", {"n": "int", "s": "string"}, DELIMITED, ["1\n", "2,b,extra\n", '3,"c"\n', ",\n"]),
        ("mistyped", {"n": "int"}, DELIMITED, ["1\n", "one\n"]),
        ("quoted", {"a": "string", "b": "string"}, QUOTED_CSV, ['"x,y",z\n', '"say ""hi""",""\n', "plain,text\n"]),
    ]:
        create_table(shop, name, columns, storage)
        deliver(shop, name, records)
    create_table(shop, "vacant", {"n": "int"}, JSON)
