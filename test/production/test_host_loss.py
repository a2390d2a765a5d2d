"""Destroys two hosts in turn with their disks while clients write, and replaces them. Then restores the whole cluster.

Every acknowledged record and object must remain, and be delivered once. Of concurrent conditional writes, one must win. The
restore runs with a heap limit of 200 MiB."""

import io
import re
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
import store
from botocore.exceptions import ClientError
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


@pytest.fixture(scope="module")
def ledger(app):
    return Ledger(app)


def test_lose_and_replace_hosts(app, ledger):
    answers, athena = run_queries(app), cluster.client(app, "athena")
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


def test_restore_the_cluster_with_little_memory(ledger):
    """The backup is in another bucket of the store. The restored cluster serves the old buckets to their owners."""
    location, at = f"s3://{ledger.name}-backups/cluster?endpoint=http://127.0.0.1:8333&region=us-east-1", {"Bucket": f"{ledger.name}-abroad", "Key": "k"}

    def guest():
        return cluster.client(cluster.application("guest", "--for-account", cluster.OTHER_ACCOUNT, "--rights", "deploy") | {"AWS_REGION": "eu-west-1"}, "s3")

    def with_store(host, *command):
        return host.run("sh", "-ec", 'set -a; . /etc/runnel/environment; exec "$@"', "sh", *command)

    with ledger.writing():
        ledger.await_progress()
    ledger.check()
    # A restored cluster repeats what the old one has delivered after the backup.
    cluster.runnel("delivery", "pause", ledger.name)
    s3 = guest()
    s3.create_bucket(Bucket=at["Bucket"], CreateBucketConfiguration={"LocationConstraint": "eu-west-1"})
    s3.put_object(**at, Body=b"theirs")
    store.shell(NODES[0], f"s3.bucket.create -name {ledger.name}-backups")
    with_store(NODES[0], "runnel", "backup", location)

    for node in NODES:
        node.run("systemctl", "stop", "runnel")
    for part, node in enumerate(NODES, 1):
        node.run("find", "/var/lib/runnel", "-mindepth", "1", "-delete")
        with_store(node, "runuser", "-u", "runnel", "--", "runnel", "restore", location, "--data-dir", "/var/lib/runnel", "--part", f"{part}/3")
        node.run("systemctl", "set-environment", "GOMEMLIMIT=200MiB")
    with ThreadPoolExecutor() as threads:
        list(threads.map(lambda node: cluster.install_bundle(node, "--keep-data", "--bootstrap"), NODES))
    for node in NODES:
        cluster.await_ready(node)
    (cluster.FOLDER / "operator.json").unlink(missing_ok=True)
    cluster.runnel("delivery", "resume", ledger.name)

    ledger.connect(cluster.application("shop"))
    ledger.check()
    s3 = guest()
    assert s3.get_bucket_location(Bucket=at["Bucket"])["LocationConstraint"] == "eu-west-1"
    assert s3.get_object(**at)["Body"].read() == b"theirs"
    with pytest.raises(ClientError, match="AccessDenied"):
        ledger.s3.get_object(**at)

    def transfer(number):
        body, key = bytes([number]) * (24 << 20), f"large/{number}"
        s3.upload_fileobj(io.BytesIO(body), at["Bucket"], key)
        assert s3.get_object(Bucket=at["Bucket"], Key=key)["Body"].read() == body

    with ledger.writing(), ThreadPoolExecutor(32) as threads:
        list(threads.map(transfer, range(32)))
        ledger.await_progress()
    ledger.check()
    for node in NODES:
        pid = node.run("systemctl", "show", "--value", "--property=MainPID", "runnel").strip()
        peak_mib = int(re.search(r"VmHWM:\s+(\d+)", node.run("cat", f"/proc/{pid}/status")).group(1)) >> 10
        print(f"{node.name} used at most {peak_mib} MiB")
        assert peak_mib < 300  # the heap's limit, and the program's own pages
