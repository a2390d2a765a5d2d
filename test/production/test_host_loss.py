"""Destroys a host with its disk while clients write, and replaces it."""

import time

import store
from hosts import NODES, eventually
from ledger import Ledger

import cluster


def run_queries(app):
    """Runs a query on each node, and returns the queries' IDs with their answers."""
    answers = {}
    for url in cluster.URLS:
        athena = cluster.client(app, "athena", url)
        query = athena.start_query_execution(QueryString=f"SELECT '{url}' AS node")["QueryExecutionId"]
        eventually(lambda a=athena, q=query: a.get_query_execution(QueryExecutionId=q)["QueryExecution"]["Status"]["State"] == "SUCCEEDED")
        answers[query] = url
    return answers


def test_lose_and_replace_hosts(app):
    ledger, answers, athena = Ledger(app), run_queries(app), cluster.client(app, "athena")
    first = store.leader(NODES[0])
    second, survivor = (node for node in NODES if node is not first)

    def lose(host):
        begun = time.monotonic()
        host.destroy()
        ledger.await_progress()
        print(f"{host.name} is destroyed; writes went on within {time.monotonic() - begun:.0f} s")
        ledger.check()
        for query, answer in answers.items():
            assert athena.get_query_results(QueryExecutionId=query)["ResultSet"]["Rows"][1]["Data"] == [{"VarCharValue": answer}]

    def replace(host):
        cluster.set_up_node(host)
        cluster.runnel("cluster", "replace", f"{host.address}:7072", timeout=900)
        cluster.await_ready(host)
        store.restore_copies(survivor)
        ledger.await_progress()

    with ledger.writing():
        ledger.await_progress()
        lose(first)
        replace(first)
        # Only the loss of another host shows that the new one has taken the place of the old.
        lose(second)
        replace(second)
    ledger.check()
    cluster.runnel("cluster", "verify")
