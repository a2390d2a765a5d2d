"""Uploads a week of orders as JSON, crawls them, and converts them to Parquet. Usage: pipeline.py ENDPOINT"""

import json
import pathlib
import random
import sys
import time
from decimal import Decimal

import boto3  # type: ignore[import-untyped]

s3, glue, athena = (boto3.client(name, endpoint_url=sys.argv[1]) for name in ("s3", "glue", "athena"))


def upload() -> dict[str, Decimal]:
    """Writes one object for each day, and returns the days' revenue."""
    s3.create_bucket(Bucket="lake")
    generator = random.Random(1)
    revenue = {}
    for number in range(1, 8):
        day = f"2026-03-{number:02}"
        cents = [generator.randrange(500, 20_000) for _ in range(generator.randrange(1000, 3000))]
        lines = []
        for i, amount in enumerate(cents):
            order = {
                "orderId": number * 10_000 + i,
                "placedAt": f"{day} {i * 24 // len(cents):02}:{i % 60:02}:00",
                "customer": {"id": generator.randrange(500), "country": generator.choice(["DE", "US", "US"])},
                "total": amount / 100,
            }
            if number > 4 and i % 10 == 0:  # the schema changes during the week
                order["coupon"] = "SPRING"
            lines.append(json.dumps(order))
        s3.put_object(Bucket="lake", Key=f"json/orders/{day.replace('-', '/')}/orders.json", Body="\n".join(lines))
        revenue[day] = Decimal(sum(cents)) / 100
    return revenue


def crawl() -> None:
    targets = {"S3Targets": [{"Path": "s3://lake/json/orders/"}]}
    glue.create_crawler(Name="orders", Role="unused", DatabaseName="shop", TablePrefix="raw_", Targets=targets)
    glue.start_crawler(Name="orders")
    while (crawler := glue.get_crawler(Name="orders")["Crawler"])["State"] != "READY":
        time.sleep(0.1)
    if crawler["LastCrawl"]["Status"] != "SUCCEEDED":
        sys.exit(f"The crawl failed: {crawler['LastCrawl']}")
    table = glue.get_table(DatabaseName="shop", Name="raw_orders")["Table"]
    for column in table["StorageDescriptor"]["Columns"] + table["PartitionKeys"]:
        print(f"{column['Name']:12} {column['Type']}")


def query(sql: str) -> list[list[str]]:
    """Runs a statement, and returns its first page of rows without the header."""
    execution = athena.start_query_execution(QueryString=sql)["QueryExecutionId"]
    while (status := athena.get_query_execution(QueryExecutionId=execution)["QueryExecution"]["Status"])["State"] in ("QUEUED", "RUNNING"):
        time.sleep(0.1)
    if status["State"] != "SUCCEEDED":
        sys.exit(f"The query failed: {status}")
    rows = athena.get_query_results(QueryExecutionId=execution)["ResultSet"]["Rows"]
    return [[cell["VarCharValue"] for cell in row["Data"]] for row in rows[1:]]


def show(prefix: str) -> None:
    for item in s3.list_objects_v2(Bucket="lake", Prefix=prefix)["Contents"]:
        print(f"{item['Size'] // 1024:4} KiB  {item['Key']}")


def main() -> None:
    print("\n== Upload a week of orders")
    expected = upload()
    show("json/")
    print("\n== Crawl them into shop.raw_orders")
    crawl()
    print("\n== Write shop.orders as Parquet")
    query(pathlib.Path(__file__).with_name("convert.sql").read_text())
    show("parquet/")
    found = {day: Decimal(total) for day, total in query("SELECT day, sum(total) FROM shop.orders GROUP BY day")}
    if found != expected:
        sys.exit(f"The Parquet files hold the revenue {found}, but the orders add up to {expected}.")


if __name__ == "__main__":
    main()
