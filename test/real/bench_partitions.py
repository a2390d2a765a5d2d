"""Times the catalog with a table of a million partitions, on a node with a heap limit of 256 MiB.

Run it with `make figures NAMES=million_partitions`, which gives the node's default ports a network namespace.
"""

import datetime
import os
import statistics
import subprocess
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import boto3
from botocore.config import Config

RUNNEL = os.environ["RUNNEL_BINARY"]
CUSTOMERS = [f"c{number:02}" for number in range(100)]
DAYS = [str(datetime.date(2000, 1, 1) + datetime.timedelta(number)) for number in range(10_000)]
DAY = "2010-01-01"
TABLE = {"DatabaseName": "d", "TableName": "t"}

session = boto3.Session("test", "test", region_name="us-east-1")
glue, s3, athena = (
    session.client(name, endpoint_url="http://127.0.0.1:4567", config=Config(parameter_validation=False))
    for name in ("glue", "s3", "athena")
)


def query(sql):
    """Returns the first value below the result's first row, if there is one."""
    execution = {"QueryExecutionId": athena.start_query_execution(QueryString=sql)["QueryExecutionId"]}
    while (status := athena.get_query_execution(**execution)["QueryExecution"]["Status"])["State"] in ("QUEUED", "RUNNING"):
        time.sleep(0.02)
    assert status["State"] == "SUCCEEDED", status
    rows = athena.get_query_results(**execution, MaxResults=2)["ResultSet"]["Rows"]
    return rows[1]["Data"][0]["VarCharValue"] if len(rows) > 1 else None


def count_partitions(expression):
    pages = glue.get_paginator("get_partitions").paginate(**TABLE, Expression=expression)
    return sum(len(page["Partitions"]) for page in pages)


def add_day(storage, day):
    partitions = [
        {"Values": [customer, day], "StorageDescriptor": {**storage, "Location": f"s3://lake/t/customer={customer}/dt={day}/"}}
        for customer in CUSTOMERS
    ]
    errors = glue.batch_create_partition(**TABLE, PartitionInputList=partitions).get("Errors")
    assert not errors, errors


def load():
    s3.create_bucket(Bucket="lake")
    query("CREATE DATABASE d")
    query("""CREATE EXTERNAL TABLE d.t (n int) PARTITIONED BY (customer string, dt string)
        ROW FORMAT SERDE 'org.openx.data.jsonserde.JsonSerDe' LOCATION 's3://lake/t/'""")
    storage = glue.get_table(DatabaseName="d", Name="t")["Table"]["StorageDescriptor"]
    with ThreadPoolExecutor(2) as pool:
        list(pool.map(partial(add_day, storage), DAYS))
    for customer in CUSTOMERS:
        s3.put_object(Bucket="lake", Key=f"t/customer={customer}/dt={DAY}/a", Body=b'{"n":1}\n')


def report(operation, argument, want, rounds=3):
    seconds = []
    for _ in range(rounds):
        began = time.perf_counter()
        got = operation(argument)
        seconds.append(time.perf_counter() - began)
        assert got == want, (argument, got)
    print(f"{statistics.median(seconds):8.3f} s  {argument}", flush=True)


def measure(backup):
    report(count_partitions, f"customer = 'c50' AND dt = '{DAY}'", 1)
    report(count_partitions, f"dt = '{DAY}'", 100)
    report(query, f"SELECT sum(n) FROM d.t WHERE dt = '{DAY}'", "100")
    report(query, "SELECT sum(n) FROM d.t WHERE replace(dt, '-', '') = '20100101'", "100")
    report(query, "SHOW PARTITIONS d.t", f"customer=c00/dt={DAYS[1]}")
    report(query, 'SELECT count(*) FROM d."t$partitions"', "1000000")
    report(subprocess.call, [RUNNEL, "backup", backup], 0, rounds=1)
    report(query, "DROP TABLE d.t", None, rounds=1)


def main():
    limited = {**os.environ, "GOMEMLIMIT": "256MiB"}
    with (
        tempfile.TemporaryDirectory() as folder,
        subprocess.Popen([RUNNEL, "dev", "--data-dir", f"{folder}/data"], env=limited, stdout=subprocess.DEVNULL) as node,
    ):
        try:
            retries = ["--retry", "30", "--retry-delay", "1", "--retry-all-errors"]
            subprocess.check_call(["curl", "-fs", "--noproxy", "*", *retries, "http://127.0.0.1:7071/readyz"])
            load()
            measure(f"{folder}/backup")
            subprocess.check_call(["grep", "VmHWM", f"/proc/{node.pid}/status"])
        finally:
            node.terminate()


if __name__ == "__main__":
    main()
