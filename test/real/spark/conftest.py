"""A Spark session with the settings of docs/services/query/spark.md. Spark finds the installed data source by itself."""

import pytest
from etl import Site
from lake import ROOT
from pyspark.sql import SparkSession
from streams import Feed


@pytest.fixture(scope="session")
def spark(account, tmp_path_factory):
    work = tmp_path_factory.mktemp("spark")
    settings = dict(line.split() for line in account.recipe("spark.md", "properties").splitlines())
    del settings["spark.jars.packages"]  # install.sh has fetched them
    settings |= {
        "spark.master": "local[2]", "spark.ui.enabled": "false", "spark.ui.showConsoleProgress": "false",
        "spark.driver.host": "127.0.0.1", "spark.driver.bindAddress": "127.0.0.1",
        "spark.driver.extraClassPath": f"{ROOT}/bin/real/spark-s3a/*",
        "spark.driver.extraJavaOptions": f"-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData -Djava.io.tmpdir={work}",
        "spark.sql.warehouse.dir": f"{work}/warehouse", "spark.hadoop.hadoop.tmp.dir": str(work), "spark.sql.shuffle.partitions": "1",
    }
    with pytest.MonkeyPatch.context() as patch:
        for name, value in (account.environment() | {"SPARK_LOCAL_IP": "127.0.0.1", "SPARK_LOCAL_HOSTNAME": "localhost"}).items():
            patch.setenv(name, value)
        session = SparkSession.builder.config(map=settings).getOrCreate()
    yield session
    session.stop()


@pytest.fixture
def feed(account):
    return Feed(account)


@pytest.fixture
def site(account, spark, tmp_path):
    site = Site(account, spark, tmp_path / "bookmark")
    with pytest.MonkeyPatch.context() as patch:
        for name, value in (account.environment() | {"RUNNEL_BOOKMARK_FILE": str(site.bookmark)}).items():
            patch.setenv(name, value)
        yield site
    site.start("disable")
    spark.conf.unset("spark.sql.ansi.enabled")
