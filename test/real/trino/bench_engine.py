"""Compares queries through Runnel with the same sent straight to Trino. Run it with `make bench-trino`."""

import functools
import http.client
import pathlib
import re
import statistics
import time

import pytest

WARM_UPS, ROUNDS = 10, 5
ROWS = "SELECT x * 1000 + y AS id, y AS k, CAST(uuid() AS varchar) AS s, random() AS v FROM UNNEST(sequence(0, {})) a(x), UNNEST(sequence(0, 999)) b(y)"


@pytest.fixture(scope="session")
def jvm_options():
    """Trino keeps its optimizing compiler, as in production."""
    return []


@pytest.fixture(scope="module", autouse=True)
def tables(engine):
    engine("CREATE TABLE columns WITH (write_compression = 'SNAPPY') AS " + ROWS.format(1999))
    engine("CREATE TABLE lines WITH (format = 'JSON') AS " + ROWS.format(299))


def direct(url, catalog, sql):
    """Fetches all pages without parsing their rows, so that the time is Trino's and not Python's."""
    connection = http.client.HTTPConnection(url.removeprefix("http://"))
    headers = {"X-Trino-User": "test", "X-Trino-Catalog": catalog, "X-Trino-Schema": "shop"}
    connection.request("POST", "/v1/statement", sql, headers)
    while following := re.search(rb'"nextUri":"http://[^/]+([^"]+)', page := connection.getresponse().read()):
        connection.request("GET", following.group(1).decode(), headers=headers)
    connection.close()
    assert b'"state":"FINISHED"' in page, page[:2000]


def seconds(run, sql):
    began = time.monotonic()
    run(sql)
    return time.monotonic() - began


@pytest.mark.parametrize("sql", [
    "SELECT 1",
    "SELECT country, sum(price) FROM orders JOIN customers c ON customer = c.id GROUP BY 1",
    "SELECT k, max(s), avg(v) FROM columns GROUP BY k",
    "SELECT k, max(s), avg(v) FROM lines GROUP BY k",
    "SELECT * FROM columns WHERE k < 500",
])
def test_time(engine, trino_url, direct_catalog, sql):
    alone = functools.partial(direct, trino_url, direct_catalog)
    rounds = [(seconds(alone, sql), seconds(engine.run, sql)) for _ in range(WARM_UPS + ROUNDS)][WARM_UPS:]
    own, through = (statistics.median(times) for times in zip(*rounds, strict=True))
    print(f"\nTrino {own:6.3f} s, through Runnel {through:6.3f} s, allowed {1.1 * own + 0.2:6.3f} s: {sql}")
    assert through <= 1.1 * own + 0.2


def test_memory(engine, shop):
    process = pathlib.Path(f"/proc/{shop.node.process.pid}")

    def peak_mib(megabytes):
        (process / "clear_refs").write_text("5")  # resets the peak
        engine.run(f"SELECT rpad(s, 997, 'x') FROM ({ROWS.format(megabytes - 1)})")
        peak = int((process / "status").read_text().split("VmHWM:")[1].split()[0]) >> 10
        print(f"\na result of {megabytes} MB: the three nodes hold at most {peak} MiB")
        return peak

    small = peak_mib(100)
    assert peak_mib(800) <= small + 64
