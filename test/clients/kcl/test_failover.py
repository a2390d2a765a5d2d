"""Two KCL 3 workers on three nodes, through a split, a merge, killed Raft leaders and a frozen worker."""

import concurrent.futures
import contextlib
import json
import os
import signal
import subprocess
import threading

from balancer import balancer
from conftest import active, already_applied, read
from nodes import cluster
from workers import Application

HISTORY = "lease-history"


def holder(lease):
    """Returns the worker that may use a lease. During a graceful handoff, that is still the previous owner."""
    return lease.get("checkpointOwner", lease.get("leaseOwner", {})).get("S")


def holders(app):
    return {holder(lease) for lease in app.leases().values() if lease["checkpoint"]["S"] != "SHARD_END"}


def capture_leases(app):
    """Creates the lease table ahead of the library, so that a stream receives all of its changes."""
    with already_applied("ResourceInUseException"):
        app.kinesis.create_stream(StreamName=HISTORY, ShardCount=1)
    with already_applied("ResourceInUseException"):
        app.tables.create_table(TableName=app.name, BillingMode="PAY_PER_REQUEST", KeySchema=[{"AttributeName": "leaseKey", "KeyType": "HASH"}],
                                AttributeDefinitions=[{"AttributeName": "leaseKey", "AttributeType": "S"}])
    app.tables.get_waiter("table_exists").wait(TableName=app.name, WaiterConfig={"Delay": 1})
    with already_applied("ValidationException"):
        app.tables.enable_kinesis_streaming_destination(TableName=app.name, StreamArn=active(app.kinesis, HISTORY)["StreamARN"])
    app.wait("change capture", lambda: app.tables.describe_kinesis_streaming_destination(
        TableName=app.name)["KinesisDataStreamDestinations"][0]["DestinationStatus"] == "ACTIVE")


def holders_by_counter(app):
    """Returns the holder of each lease at each counter that has been superseded. The history must not fork, repeat or skip."""
    latest, found = {}, {}
    for record in read(app.kinesis, HISTORY):
        change = json.loads(record["Data"])["dynamodb"]
        key, old, new = change["Keys"]["leaseKey"]["S"], change.get("OldImage", {}), change.get("NewImage", {})
        assert old == latest.get(key, {}), f"a change of {key} does not follow the previous one"
        latest[key] = new
        if "leaseCounter" in old and old["leaseCounter"] != new["leaseCounter"]:
            assert int(new["leaseCounter"]["N"]) == int(old["leaseCounter"]["N"]) + 1, change
            found[key, old["leaseCounter"]["N"]] = holder(old)
    return found


def check_single_owner(app):
    """Every renewal and checkpoint that a worker saw succeed must be the only one at its counter, and come from the holder."""
    claims = [((shard, counter), worker.name) for worker in app.workers for shard, counter in worker.events("held")]
    claimed = dict(claims)
    assert len(claimed) == len(claims), "two writes succeeded at the same lease counter"
    app.wait("the history of the leases", lambda: claimed.keys() <= holders_by_counter(app).keys())
    history = holders_by_counter(app)
    assert claimed == {at: history[at] for at in claimed}
    first, second = ({shard for shard, _ in worker.events("held")} for worker in app.workers)
    assert first & second, "no lease changed hands"
    print(f"{len(app.acknowledged)} records, {len(app.events('record'))} deliveries, {len(claims)} lease writes")


def leaders(members):
    """Returns the member that leads each Raft group, or None while a group has no leader."""
    command = [os.environ["RUNNEL"], "cluster", "status", "--output", "json", "--endpoint", members[0].grpc]
    status = json.loads(subprocess.run(command, check=True, capture_output=True).stdout)
    by_id = {n["id"]: m for n in status["nodes"] for m in members if m.endpoint.endswith(n["http"])}
    found = {group["id"]: by_id.get(group["leader"]) for group in status["groups"]}
    return found if all(found.values()) else None


def kill_every_leader(app, members):
    """Kills and restarts nodes until every group, of shards or of tables, has lost a leader. The workers must keep up meanwhile."""
    remaining = set(app.wait("leaders", lambda: leaders(members)))
    while remaining:
        current = app.wait("leaders", lambda: leaders(members))
        victim = current[min(remaining)]
        victim.kill()
        remaining -= {group for group, leader in current.items() if leader is victim}
        await_progress(app)
        victim.start()


def await_progress(app):
    goal = len(app.acknowledged) + 200
    app.wait("the producer", lambda: len(app.acknowledged) >= goal)
    app.await_records()


@contextlib.contextmanager
def producing(app):
    done = threading.Event()

    def produce():
        while not done.wait(0.25):
            app.put(20)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        producer = pool.submit(produce)
        try:
            yield
        finally:
            done.set()
            producer.result()


def test_two_workers(tmp_path):
    with cluster() as members, balancer([m.endpoint for m in members]) as endpoint, Application(endpoint, "failover", tmp_path, shards=4) as app:
        capture_leases(app)
        workers = [app.start("v3", "a", "POLLING")]
        # In KCL 3.5.1, a worker that loses the race to initialize a new application never starts.
        app.wait("the first leases", app.leases)
        workers.append(app.start("v3", "b", "FANOUT"))
        with producing(app):
            app.wait("both workers to hold leases", lambda: all(w.events("held") for w in workers))
            app.reshard(8)
            kill_every_leader(app, members)

            # A worker that resumes after a long pause still believes that it has its leases.
            app.wait("both workers to hold leases", lambda: holders(app) == {"a", "b"})
            workers[0].process.send_signal(signal.SIGSTOP)
            app.wait("the takeover", lambda: holders(app) == {"b"})
            await_progress(app)
            workers[0].process.send_signal(signal.SIGCONT)

            app.reshard(4)
            await_progress(app)
        app.await_records()
        app.await_checkpoints()
        app.check_order()
        check_single_owner(app)
