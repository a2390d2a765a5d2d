"""Runs workers of the Kinesis Client Library, and checks what they processed.

An application's stream, lease table and metrics namespace have the same name. Its workers write one event per line:

    start PROCESSOR SHARD CHECKPOINT    a record processor began after this checkpoint
    record PROCESSOR DATA               it was given a record
    held SHARD COUNTER                  the table accepted a renewal or checkpoint at this lease counter (KCL 2 and 3)
"""

import contextlib
import itertools
import os
import signal
import subprocess
import sys
import time

from conftest import active, already_applied, is_open, read, shards_of
from nodes import connect
from walkthrough import ROOT, blocks

INSTALLED = ROOT / "bin/clients"
JAVA = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx256m"]


def daemon_properties(endpoint, application, mode, events):
    """Returns the properties in docs/streams/kcl.md, with this test's names and shorter timers."""
    [documented] = [text for language, text in blocks("docs/streams/kcl.md") if language == "properties"]
    # Without these lines, the daemon would call AWS and the EC2 metadata address.
    for name in ("kinesisEndpoint", "dynamoDBEndpoint", "cloudWatchClient.endpointOverride"):
        assert f"{name} = http://127.0.0.1:4567" in documented.splitlines()
    assert "disableWorkerMetrics = true" in documented.splitlines()
    return documented.replace("http://127.0.0.1:4567", endpoint) + f"""
        executableName = {sys.executable} {ROOT}/test/clients/kcl/multilang/processor.py {events}
        applicationName = {application}
        streamName = {application}
        retrievalMode = {mode}
        initialPositionInStream = TRIM_HORIZON
        callProcessRecordsEvenForEmptyRecordList = true
        failoverTimeMillis = 5000
        shardSyncIntervalMillis = 1000
        parentShardPollIntervalMillis = 500
        metricsBufferTimeMillis = 2000
    """


class Worker:
    def __init__(self, application, library, name, mode):
        self.name = name
        self.output, self.log = (application.directory / f"{application.name}-{name}.{kind}" for kind in ("events", "log"))
        installed = INSTALLED / f"kcl-{library}"
        with self.output.open("a") as output, self.log.open("a") as log:
            main = ["Main", application.endpoint, application.name, name, mode]
            if library == "multilang":
                properties = self.log.with_suffix(".properties")
                properties.write_text(daemon_properties(application.endpoint, application.name, mode, self.output))
                main = ["software.amazon.kinesis.multilang.MultiLangDaemon", "--properties-file", properties]
            self.process = subprocess.Popen(
                [*JAVA, "-cp", f"{installed}/classes:{installed}/jars/*", *main], env={**os.environ, "PYTHONPATH": str(installed)},
                stdin=subprocess.PIPE, stdout=log if library == "multilang" else output, stderr=log, start_new_session=True)

    def events(self, kind):
        *lines, _unfinished = self.output.read_text().split("\n")
        return [line.split()[1:] for line in lines if line.startswith(kind + " ")]

    def shut_down(self):
        self.process.stdin.close()
        assert self.process.wait(timeout=180) == 0

    def kill(self):
        if self.process.returncode is None:
            os.killpg(self.process.pid, signal.SIGKILL)  # with the daemon's children
            self.process.wait()


class Application(contextlib.AbstractContextManager):
    """A stream of numbered records, and the workers that read it."""

    def __init__(self, endpoint, name, directory, shards):
        self.endpoint, self.name, self.directory = endpoint, name, directory
        self.kinesis, self.tables, self.cloudwatch = (
            connect(endpoint, service, retries={"mode": "standard", "max_attempts": 10}) for service in ("kinesis", "dynamodb", "cloudwatch"))
        self.workers, self.numbers, self.acknowledged = [], itertools.count(), set()
        with already_applied("ResourceInUseException"):
            self.kinesis.create_stream(StreamName=name, ShardCount=shards)
        active(self.kinesis, name)

    def __exit__(self, failure, *_):
        for worker in self.workers:
            worker.kill()
            if failure:
                print(f"--- {worker.log}\n{worker.log.read_text()[-8000:]}")

    def start(self, library, name, mode):
        self.workers.append(Worker(self, library, name, mode))
        return self.workers[-1]

    def wait(self, description, condition):
        deadline = time.monotonic() + 300
        while not (result := condition()):
            assert not any(w.process.poll() for w in self.workers), f"{self.name}: a worker crashed"
            assert time.monotonic() < deadline, f"{self.name}: timed out waiting for {description}"
            time.sleep(0.25)
        return result

    def put(self, count):
        """Puts this many new records. A record that fails is replaced by another."""
        goal = len(self.acknowledged) + count

        def attempt():
            numbers = itertools.islice(self.numbers, goal - len(self.acknowledged))
            records = [{"PartitionKey": str(n), "Data": str(n)} for n in numbers]
            results = self.kinesis.put_records(StreamName=self.name, Records=records)["Records"]
            self.acknowledged |= {record["Data"] for record, result in zip(records, results) if "ErrorCode" not in result}
            return len(self.acknowledged) == goal

        self.wait("a put", attempt)

    def reshard(self, count):
        with already_applied("ResourceInUseException"):
            self.kinesis.update_shard_count(StreamName=self.name, TargetShardCount=count, ScalingType="UNIFORM_SCALING")
        active(self.kinesis, self.name)

    def events(self, kind):
        return [event for worker in self.workers for event in worker.events(kind)]

    def leases(self):
        items = self.tables.scan(TableName=self.name, ConsistentRead=True)["Items"]
        return {item["leaseKey"]["S"]: item for item in items if "checkpoint" in item}

    def await_records(self):
        """Waits until every record acknowledged so far has been processed."""
        wanted = self.acknowledged.copy()
        self.wait("the records", lambda: wanted <= {data for _, data in self.events("record")})

    def await_checkpoints(self):
        """Waits until every shard's checkpoint is at its end. The library may delete the lease of a finished shard."""
        ends = {s["ShardId"]: read(self.kinesis, self.name, s["ShardId"])[-1]["SequenceNumber"]
                for s in shards_of(self.kinesis, self.name) if is_open(s)}
        self.wait("the checkpoints", lambda: ends == {
            shard: lease["checkpoint"]["S"] for shard, lease in self.leases().items() if lease["checkpoint"]["S"] != "SHARD_END"})

    def check_order(self):
        """Each processor must get exactly the records after its checkpoint, in order. Only a new processor may repeat any."""
        records = self.events("record")
        for processor, shard, checkpoint in self.events("start"):
            after = {"TRIM_HORIZON": -1, "SHARD_END": float("inf")}.get(checkpoint) or int(checkpoint)
            stored = [r["Data"].decode() for r in read(self.kinesis, self.name, shard) if int(r["SequenceNumber"]) > after]
            given = [data for by, data in records if by == processor]
            assert given == stored[:len(given)], f"{self.name}: {shard} after {checkpoint}"
