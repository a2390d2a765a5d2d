"""A rolling restart of a cluster under boto3, with botocore's standard retries and no others."""

import random
import socket
import threading
import time

import pytest

from conftest import active, read, shards_of
from nodes import NODES, cluster, connect, host

STREAM = "rolling"


@pytest.fixture
def members():
    with cluster() as found:
        yield found


@pytest.fixture
def endpoints(members, monkeypatch):
    """An endpoint for each node: a name that has the addresses of all of them, that node's first."""
    names = {f"node-{n}.test": NODES[i:] + NODES[:i] for i, n in enumerate(NODES)}
    resolve = socket.getaddrinfo

    def getaddrinfo(name, *args, **kwargs):
        if name not in names:
            return resolve(name, *args, **kwargs)
        return [a for n in names[name] for a in resolve(host(n), *args, **kwargs)]

    monkeypatch.setattr(socket, "getaddrinfo", getaddrinfo)
    return [f"http://{name}:{members[0].ports['http']}" for name in names]


class Caller(threading.Thread):
    """Puts through one client after the other until it is told to stop, or a call fails."""

    def __init__(self, name, clients, batch):
        super().__init__(name=name, daemon=True)
        self.clients, self.batch = clients, batch
        self.stored = {}  # (shard, sequence number) -> data
        self.calls = self.retries = 0
        self.refused = []
        self.failed = None
        self.ended = threading.Event()
        self.start()

    def run(self):
        while not self.ended.wait(random.uniform(0, 0.02)):
            try:
                self.call(self.clients[self.calls % len(self.clients)])
            except Exception as e:  # whatever it is, it must not be
                self.failed = e
                return
            self.calls += 1

    def call(self, client):
        names = [f"{self.name}-{self.calls}-{i}" for i in range(self.batch or 1)]
        if self.batch:
            answer = client.put_records(StreamName=STREAM, Records=[{"Data": n.encode(), "PartitionKey": n} for n in names])
            results = answer["Records"]
        else:
            answer = client.put_record(StreamName=STREAM, Data=names[0].encode(), PartitionKey=names[0])
            results = [answer]
        self.retries += answer["ResponseMetadata"]["RetryAttempts"]
        for name, result in zip(names, results, strict=True):
            if "ErrorCode" in result:
                self.refused.append(result)
            else:
                self.stored[result["ShardId"], result["SequenceNumber"]] = name.encode()

    def goes_on(self, since, timeout=120):
        """Waits until a call has been answered that was begun after another one was."""
        deadline = time.monotonic() + timeout
        while self.failed is None and self.calls < since + 2:
            assert time.monotonic() < deadline, f"{self.name} gets no answer"
            self.ended.wait(0.01)


@pytest.mark.own_nodes
def test_rolling_restart(members, endpoints):
    plain = [connect(e) for e in endpoints]
    plain[0].create_stream(StreamName=STREAM, ShardCount=6)
    active(plain[0], STREAM)
    standard = [connect(e, retries={"mode": "standard"}) for e in endpoints]
    callers = [Caller(f"one-{i}", standard[i:] + standard[:i], 0) for i in range(3)]
    callers += [Caller(f"ten-{i}", standard[i:] + standard[:i], 10) for i in range(3)]

    for m in members:
        m.stop()
        for c in callers:
            c.goes_on(c.calls)
        m.start()
        for c in callers:
            c.goes_on(c.calls)
    for c in callers:
        c.ended.set()
    for c in callers:
        c.join()

    assert [c.failed for c in callers if c.failed] == []
    assert [r for c in callers for r in c.refused] == []
    stored = {}
    for c in callers:
        stored |= c.stored
    calls, retries = sum(c.calls for c in callers), sum(c.retries for c in callers)
    print(f"MEASURED rolling restart: {calls} calls of boto3 with {retries} retries of botocore, none failed, {len(stored)} records")
    assert len(stored) == sum(c.calls * (c.batch or 1) for c in callers)
    for client in plain:
        served = {(s["ShardId"], r["SequenceNumber"]): r["Data"] for s in shards_of(client, STREAM) for r in read(client, STREAM, s["ShardId"])}
        assert {at: served.get(at) for at in stored} == stored
    for m in members:
        m.stop()
