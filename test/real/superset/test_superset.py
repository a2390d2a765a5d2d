"""The recipe of docs/services/query/superset.md, through the API that Superset's pages call."""

import collections
import datetime
import os
import secrets
import subprocess
import urllib.parse

import pytest
import requests
from lake import DAYS, ORDER_COLUMNS, Account, orders, server
from nodes import free_ports


class Superset:
    def __init__(self, url, password):
        self.url, self.session = url, requests.Session()
        token = self.call("security/login", username="admin", password=password, provider="db")["access_token"]
        self.session.headers["Authorization"] = f"Bearer {token}"
        self.session.headers["X-CSRFToken"] = self.call("security/csrf_token/")["result"]

    def call(self, path, **body):
        response = self.session.request("POST" if body else "GET", f"{self.url}/api/v1/{path}", json=body or None, timeout=600)
        if not response.ok:
            raise RuntimeError(f"{path}: {response.status_code} {response.text}")
        return response.json()


@pytest.fixture(scope="module")
def superset(account, tmp_path_factory):
    home, password, port = tmp_path_factory.mktemp("superset"), secrets.token_hex(), free_ports("http")["http"]
    (home / "config.py").write_text("SQLLAB_TIMEOUT = 600\n")  # for slow machines
    environment = os.environ | {
        "SUPERSET_HOME": str(home), "SUPERSET_CONFIG_PATH": str(home / "config.py"), "SUPERSET_SECRET_KEY": secrets.token_hex()}
    admin = f"--username admin --password {password} --firstname A --lastname B --email admin@example.com"
    for step in ("db upgrade", f"fab create-admin {admin}", "init"):
        subprocess.run(["superset", *step.split()], check=True, env=environment, cwd=home)
    with server(["superset", "run", "--host", "127.0.0.1", "--port", str(port)], home / "log", "Running on", env=environment, cwd=home):
        yield Superset(f"http://127.0.0.1:{port}", password)


@pytest.fixture(scope="module")
def database(superset, shop, tmp_path_factory):
    policy = tmp_path_factory.mktemp("policy") / "policy"
    policy.write_text(shop.recipe("superset.md", "json"))
    reader = Account(shop.node, policy)
    uri = shop.recipe("superset.md", "text").strip().replace("KEY:SECRET", f"{reader.key}:{urllib.parse.quote(reader.secret, safe='')}")
    return superset.call("database/", database_name="Runnel", sqlalchemy_uri=uri, allow_dml=True)["id"]


@pytest.fixture(scope="module")
def dataset(superset, database):
    return superset.call("dataset/", database=database, schema="shop", table_name="orders")["id"]


def chart(superset, dataset, **query):
    total = {"expressionType": "SIMPLE", "aggregate": "SUM", "column": {"column_name": "quantity"}, "label": "Total"}
    response = superset.call("chart/data", datasource={"id": dataset, "type": "table"}, queries=[{"metrics": [total]} | query])
    return response["result"][0]["data"]


def totals(key, rows):
    sums = collections.Counter()
    for order in rows:
        sums[key(order)] += order["quantity"]
    return sums


def test_catalog(superset, database, dataset):
    assert "shop" in superset.call(f"database/{database}/schemas/")["result"]
    tables = superset.call(f"database/{database}/tables/?q=(schema_name:shop)")["result"]
    assert [table["value"] for table in tables] == ["customers", "orders", "orders_json"]
    columns = superset.call(f"dataset/{dataset}")["result"]["columns"]
    assert {c["column_name"]: c["is_dttm"] for c in columns} == {name: name == "placed" for name in [*ORDER_COLUMNS, "day"]}


def test_sql_lab(superset, database):
    def run(sql):
        return superset.call("sqllab/execute/", database_id=database, schema="shop", sql=sql, queryLimit=1000)["data"]

    got = run("SELECT * FROM orders_json ORDER BY id")
    assert [(row["id"], row["note"], row["gift"]) for row in got] == [(o["id"], o["note"], o["gift"]) for o in orders()]
    preview = superset.call(f"database/{database}/table_metadata/?name=orders&schema=shop")["selectStar"]
    assert sorted(run(preview), key=lambda row: row["id"]) == got  # Superset replaces the preview's LIMIT with queryLimit
    with pytest.raises(RuntimeError, match="misspelled"):
        run("SELECT misspelled FROM orders")
    with pytest.raises(RuntimeError, match="glue:DeleteTable"):
        run("DROP TABLE customers")


@pytest.mark.parametrize(("grain", "truncate"), [
    ("PT1H", lambda hour: hour),
    ("P1M", lambda hour: hour.replace(day=1, hour=0)),
    ("1969-12-28T00:00:00Z/P1W", lambda hour: hour.replace(hour=0) - datetime.timedelta(days=hour.isoweekday() % 7)),  # from Sunday
])
def test_time_series(superset, dataset, grain, truncate):
    got = chart(
        superset, dataset,
        columns=[{"columnType": "BASE_AXIS", "expressionType": "SQL", "sqlExpression": "placed", "label": "placed", "timeGrain": grain}],
        filters=[{"col": "placed", "op": "TEMPORAL_RANGE", "val": f"{DAYS[1]} : 2026-04-01"}, {"col": "day", "op": "IN", "val": DAYS[:3]}])
    assert {row["placed"] / 1000: row["Total"] for row in got} == totals(
        lambda o: truncate(datetime.datetime.fromisoformat(o["placed"][:13])).timestamp(), [o for o in orders() if o["day"] in DAYS[1:3]])


def test_query_as_dataset(superset, database):
    sql = "SELECT address.city AS city, quantity FROM orders_json"
    dataset = superset.call("dataset/", database=database, schema="shop", table_name="cities", sql=sql)["id"]
    got = chart(superset, dataset, columns=["city"])
    assert {row["city"]: row["Total"] for row in got} == totals(lambda o: o["address"]["City"], orders())
