"""What the tests of the Athena API share."""

import json
import os
import shutil

import pytest
from analytics import User, check_response
from conftest import already_applied, new_name, until
from nodes import EXTERNAL

needs_duckdb = pytest.mark.skipif(not (shutil.which("duckdb") or os.environ.get("CI") or EXTERNAL), reason="duckdb is not on PATH")

ENDLESS = "SELECT sum(hash(a.range + b.range)) FROM range(1000000000) a, range(1000000) b"
ORDERS = {"2026-01-01": [{"Item": "tea", "n": 2}, {"Item": "jam", "n": 1}], "2026-01-02": [{"Item": "tea", "n": 5}]}
TOTALS = "SELECT item, sum(n) AS total FROM orders GROUP BY item ORDER BY item"
TOTAL_ROWS = [["item", "total"], ["jam", "1"], ["tea", "7"]]
INVALID = "InvalidRequestException"


class Analyst(User):
    def __init__(self, node, **who):
        super().__init__(node, **who)
        self.athena, self.s3 = self.client("athena"), self.client("s3")
        self.athena.meta.events.register("after-call", check_response)

    def submit(self, sql, database=None, output=None, **more):
        if database:
            more["QueryExecutionContext"] = {"Database": database}
        if output:
            more["ResultConfiguration"] = {"OutputLocation": output}
        return self.athena.start_query_execution(QueryString=sql, **more)["QueryExecutionId"]

    def execution(self, query):
        return self.athena.get_query_execution(QueryExecutionId=query)["QueryExecution"]

    def state(self, query):
        return self.execution(query)["Status"]["State"]

    def outcome(self, query):
        until(lambda: self.state(query) not in ("QUEUED", "RUNNING"))
        return self.execution(query)["Status"]

    def run(self, sql, *args, **more):
        """Returns the ID of a query that succeeded. A query can fail during an election, and is then repeated."""
        for _ in range(5):
            query = self.submit(sql, *args, **more)
            status = self.outcome(query)
            if not status.get("AthenaError", {}).get("Retryable"):
                break
        assert status["State"] == "SUCCEEDED", status
        return query

    def failure(self, sql, *args, **more):
        status = self.outcome(self.submit(sql, *args, **more))
        assert status["State"] == "FAILED", status
        return status["StateChangeReason"]

    def result(self, query, **more):
        pages = self.athena.get_paginator("get_query_results").paginate(QueryExecutionId=query, **more)
        return [[value.get("VarCharValue") for value in row["Data"]] for page in pages for row in page["ResultSet"]["Rows"]]

    def read(self, url):
        bucket, key = url.removeprefix("s3://").split("/", 1)
        return self.s3.get_object(Bucket=bucket, Key=key)["Body"].read().decode()

    def workgroup(self, **configuration):
        name = new_name("group")
        with already_applied(INVALID):
            self.athena.create_work_group(Name=name, Configuration=configuration)
        return name

    def shop(self, database="shop"):
        """Creates a bucket and a database of the same name, with the partitioned table orders."""
        with already_applied("BucketAlreadyOwnedByYou"):
            self.s3.create_bucket(Bucket=database)
        for day, records in ORDERS.items():
            self.s3.put_object(Bucket=database, Key=f"orders/day={day}/part", Body="".join(map(json.dumps, records)))
        self.run(f"CREATE DATABASE IF NOT EXISTS {database}")
        self.run("CREATE EXTERNAL TABLE IF NOT EXISTS orders (item string, n int) PARTITIONED BY (day string) "
                 f"ROW FORMAT SERDE 'org.openx.data.jsonserde.JsonSerDe' LOCATION 's3://{database}/orders/'", database)
        self.run("MSCK REPAIR TABLE orders", database)
        return self
