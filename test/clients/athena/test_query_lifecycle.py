"""DDL, writes, a crawler and `runnel query` together, on three nodes with a remote bucket, and after a restore."""

import gzip
import os
import shutil

import pytest
from analytics import runnel
from conftest import already_applied, until
from nodes import Node, running
from queries import Analyst, needs_duckdb
from seaweedfs import seaweedfs
from test_analytics_cluster import back_up

REGION = "eu-west-1"


def crawl(user):
    glue = user.client("glue")
    with already_applied("CrawlerRunningException"):
        glue.start_crawler(Name="raw")
    until(lambda: glue.get_crawler(Name="raw")["Crawler"]["State"] == "READY")
    last = glue.get_crawler(Name="raw")["Crawler"]["LastCrawl"]
    assert last["Status"] == "SUCCEEDED", last


def query(endpoint, sql):
    return runnel("query", "--endpoint", endpoint, "--region", REGION, "--database", "shop", "--output", "csv", sql).splitlines()[1:]


# An election can leave the outcome of an INSERT unknown, so this test needs a machine that is not overloaded.
@pytest.mark.skipif(not os.environ.get("RUNNEL_FULL") or not shutil.which("weed"), reason="needs RUNNEL_FULL and SeaweedFS")
@needs_duckdb
def test_remote_tables_on_three_nodes_and_after_a_restore(tmp_path, monkeypatch):
    totals = "SELECT * FROM totals ORDER BY item"
    with seaweedfs("lake") as s3:
        monkeypatch.setenv("GOMEMLIMIT", "200MiB")
        flags = "--delivery-to", f"s3://?region=us-east-1&endpoint={s3.meta.endpoint_url}", "--query-memory", "128MiB"
        # The items become folder names, so they need escaping.
        s3.put_object(Bucket="lake", Key="raw/day=1/a", Body='{"Item":"a/b+c 5%","n":1}{"item":"thé","n":2}')
        s3.put_object(Bucket="lake", Key="raw/day=2/a", Body=gzip.compress('{"item":"thé","n":4}{"n":8}'.encode()))
        with running("--nodes", "3", *flags) as cluster:
            user = Analyst(cluster, region=REGION)
            first, second, third = cluster.grpcs
            user.client("glue").create_crawler(Name="raw", Role="any", DatabaseName="shop", Targets={"S3Targets": [{"Path": "s3://lake/raw/"}]})
            crawl(user)
            query(first, "CREATE TABLE orders WITH (external_location = 's3://lake/orders/', partitioned_by = ARRAY['item']) "
                         "AS SELECT n, item FROM raw WHERE day = '1'")
            query(second, "INSERT INTO orders SELECT n, item FROM raw WHERE day = '2'")
            query(third, "CREATE VIEW totals AS SELECT item, sum(n) AS n FROM orders GROUP BY item")
            assert query(first, totals) == ["a/b+c 5%,1", "thé,6", ",8"]
            stored = user.run("SELECT n FROM totals WHERE item = 'thé'", "shop", "s3://lake/results/")
            until(lambda: back_up(cluster, tmp_path / "backup"))

        runnel("restore", tmp_path / "backup", "--data-dir", tmp_path / "data")
        node = Node(str(tmp_path), *flags)
        try:
            user = Analyst(node, region=REGION)
            assert user.result(stored) == [["n"], ["6"]]
            s3.put_object(Bucket="lake", Key="raw/day=3/a", Body='{"item":"a/b+c 5%","n":16}')
            crawl(user)
            query(node.grpc, "INSERT INTO orders SELECT n, item FROM raw WHERE day = '3'")
            query(node.grpc, "ALTER TABLE orders DROP PARTITION (item = 'a/b+c 5%'); MSCK REPAIR TABLE orders")
            assert query(node.grpc, totals) == ["a/b+c 5%,17", "thé,6", ",8"]
        finally:
            node.stop()
            node.log.close()
