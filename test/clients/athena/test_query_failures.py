"""Queries on three nodes, across a kill and a restore, and without DuckDB."""

import contextlib
import pathlib

from analytics import runnel
from conftest import refused, until
from nodes import Node, cluster, running
from queries import ENDLESS, INVALID, Analyst, needs_duckdb
from test_analytics_cluster import back_up


def processes_in(directory):
    """Returns the processes that work in a directory, as DuckDB does in its scratch directory."""
    found = []
    for link in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if (link / "cwd").readlink().is_relative_to(directory):
                found.append(link.name)
    return found


def start_endless(user):
    query = user.submit(ENDLESS)
    until(lambda: processes_in(user.node.directory))
    return query


@needs_duckdb
def test_three_nodes_a_kill_and_a_restore(tmp_path):
    rows = [["n"]] + [[str(n)] for n in range(1500)]
    with cluster() as members:
        first, second, third = (Analyst(m, region="eu-west-1") for m in members)
        group = second.workgroup()
        finished = first.run("SELECT range AS n FROM range(1500) ORDER BY n", WorkGroup=group)
        assert third.result(finished) == rows

        stopped = start_endless(first)
        assert second.state(stopped) == "RUNNING"
        third.athena.stop_query_execution(QueryExecutionId=stopped)
        assert second.state(stopped) == "CANCELLED"
        until(lambda: not processes_in(first.node.directory))

        killed = start_endless(first)
        until(lambda: back_up(second.node, tmp_path / "backup"))
        first.node.kill()
        until(lambda: not processes_in(first.node.directory))
        first.node.start()
        assert second.outcome(killed)["AthenaError"]["Retryable"]
        assert third.result(finished) == rows
        assert [f.name for f in pathlib.Path(first.node.directory, "data/query").glob("*/*")] == [finished]

    runnel("restore", tmp_path / "backup", "--data-dir", tmp_path / "data")
    node = Node(str(tmp_path))
    try:
        user = Analyst(node, region="eu-west-1")
        assert [user.state(query) for query in (finished, stopped, killed)] == ["SUCCEEDED", "CANCELLED", "FAILED"]
        with refused(INVALID) as caught:
            user.result(finished)
        assert "no longer stored" in str(caught.value)
        assert user.result(user.run("SELECT 1 AS n", WorkGroup=group)) == [["n"], ["1"]]
        start_endless(user)
    finally:
        node.stop()
        node.log.close()
    until(lambda: not processes_in(tmp_path))


def test_without_duckdb(tmp_path):
    with running("--duckdb", tmp_path / "absent") as node:
        user = Analyst(node).shop()
        assert "install" in user.failure("SELECT * FROM orders", "shop").lower()
