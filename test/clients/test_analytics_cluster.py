"""SQL applications on three nodes, and in a cluster that is restored from their backup."""

import itertools
import shutil
import subprocess

import pytest
from analytics import (
    JOIN,
    TOTALS,
    Functions,
    User,
    output,
    processor,
    reference,
    runnel,
    source,
)
from conftest import refused, until
from nodes import Node, running


def back_up(node, to):
    try:
        runnel("backup", to, "--endpoint", node.grpc)
    except subprocess.CalledProcessError:  # a key-value group changed its leader
        return False
    return True


def check_totals(user, orders, results):
    """Derives the expected rows from the source, because a put that was retried may be stored twice."""
    items, counts = zip(*user.rows(orders))
    assert user.rows(results, len(items)) == list(zip(items, itertools.accumulate(counts)))


@pytest.mark.own_nodes
def test_three_nodes_and_a_restore(tmp_path):
    functions, realm = Functions(tmp_path), {"region": "eu-west-1", "account": "222222222222"}
    flags = "--quotas", "off", "--delivery-to", str(tmp_path / "objects"), *functions.flags
    with running("--nodes", "3", *flags) as cluster:
        user, home = User(cluster, **realm), User(cluster, 2)  # only the cluster's own account can use functions
        orders, texts, results = user.stream(), home.stream(), user.stream()
        totals = user.start(user.create(TOTALS, [source(orders)], [output(results)], Tags=[{"Key": "team", "Value": "shop"}]))
        caller = home.start(home.create(
            JOIN, [source(texts, **processor(home.arn("lambda", "parse")))], [output(home.arn("lambda", "collect"), kind="CSV")],
            reference(home.bucket(prices="tea,10\n"))))
        user.put(orders, {"item": "a", "n": 1})
        home.put(texts, "tea=1")
        for _ in cluster.endpoints:
            assert user.discover(ResourceARN=orders)["ParsedInputRecords"][0] == ["a", "1"]
        user.update(totals, "-- a comment\n" + TOTALS)
        user.stop(totals)
        user.put(orders, {"item": "b", "n": 2})
        user.start(totals, "LAST_STOPPED_POINT")
        check_totals(user, orders, results)
        until(lambda: functions.collected(caller) == {"tea,10\n"})
        described = user.describe(totals)
        until(lambda: back_up(cluster, tmp_path / "backup"))
        user.delete(totals)

    runnel("restore", tmp_path / "backup", "--data-dir", tmp_path / "data")
    functions.events.write_text("")
    node = Node(str(tmp_path), *flags)
    try:
        user, home = User(node, **realm), User(node)
        assert user.describe(totals) == described
        assert user.api.list_tags_for_resource(ResourceARN=described["ApplicationARN"])["Tags"] == [{"Key": "team", "Value": "shop"}]
        home.put(texts, "tea=2")
        user.put(orders, {"item": "c", "n": 4})
        check_totals(user, orders, results)

        home.wait(caller, "READY")
        with refused("ResourceInUseException") as caught:
            home.stop(caller)
        assert "restored from a backup" in str(caught.value)
        assert functions.events.read_text() == ""
        home.start(caller, "LAST_STOPPED_POINT")
        until(lambda: "tea,20\n" in functions.collected(caller))
    finally:
        node.stop()
        node.log.close()
        shutil.rmtree(tmp_path / "data")
