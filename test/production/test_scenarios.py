"""The examples and their tests, with the cluster in place of each example's own node."""

import contextlib
import sys
import uuid

import pytest
from hosts import NODES, ROOT, STATE, run_suite

from cluster import OTHER_ACCOUNT, application, client, install_spark, runnel

DEPLOYER = ("--rights", "deploy")
# No value of --rights allows queries in a warehouse.
ANALYST = ("--policy", f"{ROOT}/test/deploy/deployer-policy.json,{ROOT}/test/production/analyst-policy.json")


def run_example(python, test, *key_flags):
    env = STATE / f"{uuid.uuid4()}.env"
    runnel("env", "create", "example", "--out", env, *key_flags)
    run_suite(python, "-m", "pytest", "--tb=short", "-p", "no:cacheprovider", test, env={
        "EXAMPLE_SERVERS": ROOT / "test/production/servers.sh", "EXAMPLE_ENV": env,
        "RUNNEL_AWS_PYTHON": ROOT / "bin/clients/programs/bin/python",
    })


@pytest.mark.parametrize("example", ["shop_metrics", "heart_rates", "large_orders", "cameras"])
def test_example(example):
    run_example(sys.executable, f"test/clients/test_examples.py::test_{example}", *DEPLOYER)


def test_sensors():
    run_example(sys.executable, "test/clients/test_examples.py::test_sensors", *ANALYST)


def test_json_to_parquet():
    # It uses the same names as nightly-lake.
    run_example(sys.executable, "test/clients/test_examples.py::test_json_to_parquet", "--for-account", OTHER_ACCOUNT)


def test_nightly_lake():
    glue = client(application("cleaner", *DEPLOYER), "glue")
    with contextlib.suppress(glue.exceptions.EntityNotFoundException):
        glue.delete_database(Name="shop")  # the boto3 suite leaves one with another table "orders"
    for node in NODES:
        install_spark(node)
    run_example(ROOT / "bin/real/spark-python/bin/python", "test/real/jobs/test_example.py", *ANALYST)
