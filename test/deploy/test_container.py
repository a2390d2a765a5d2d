"""Greedy child processes in a real control group: the node kills them before the kernel kills anything."""

import contextlib
import os
import pathlib
import re
import shlex
import subprocess
import tempfile
import threading
import time
import urllib.request
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest
from nodes import Node, free_ports, running

LIMIT_MIB = 1024
FULL = "stopped because the node's container is nearly out of memory"
OWN_LIMIT = "MemorySize|--job-memory|--query-memory|--function-memory"
THROTTLED = "no capacity for another invocation"  # on a slow machine, a function waits too long for the others

GREEDY = """
import ctypes, mmap, os, threading

def heap():
    held = []
    while True:
        held.append(b"x" * (16 << 20))

def forks():
    os.fork(), os.fork()
    heap()

def one_call():  # which a stop signal does not interrupt
    held = mmap.mmap(-1, 2 << 30, flags=mmap.MAP_PRIVATE | mmap.MAP_POPULATE)
    threading.Event().wait()

def huge_pages():
    held = mmap.mmap(-1, 2 << 30, flags=mmap.MAP_PRIVATE)
    held.madvise(mmap.MADV_HUGEPAGE)
    for offset in range(0, len(held), 4096):
        held[offset] = 1
    threading.Event().wait()

def memory_file():
    file = ctypes.CDLL(None).memfd_create(b"greedy", 0)  # conda-forge builds Python without os.memfd_create
    while True:
        os.write(file, bytes(1 << 20))

def handler(event, context):
    return globals()[event]() if event else "fine"
"""
QUERY = "SELECT cardinality(array_agg(range)) FROM range(1000000000)"


class Container:
    """A control group with a memory limit. With version 2, the kernel kills all of it, as under Kubernetes."""

    def __init__(self) -> None:
        root, name = pathlib.Path("/sys/fs/cgroup"), f"runnel-test-{os.getpid()}"
        version1 = re.search(r":memory:/(.*)", pathlib.Path("/proc/self/cgroup").read_text())
        self.path = root / "memory" / version1[1] / name if version1 else root / name
        self.events = self.path / ("memory.oom_control" if version1 else "memory.events")
        try:
            self.path.mkdir()
        except OSError as error:
            pytest.skip(f"cannot create a control group: {error}")
        limit = LIMIT_MIB << 20
        settings = {"memory.limit_in_bytes": limit, "memory.swappiness": 0} if version1 else {"memory.max": limit, "memory.oom.group": 1}
        if (self.path / "memory.swap.max").exists():
            settings["memory.swap.max"] = 0
        for file, value in settings.items():
            (self.path / file).write_text(str(value))

    def script(self, command: str) -> str:
        return f"#!/bin/sh\necho $$ >{shlex.quote(str(self.path))}/cgroup.procs && exec {command}\n"

    def kernel_kills(self) -> int:
        return int(re.search(r"^oom_kill (\d+)", self.events.read_text(), re.MULTILINE)[1])

    def remove(self) -> None:
        deadline = time.monotonic() + 30
        while (self.path / "cgroup.procs").read_text() and time.monotonic() < deadline:
            time.sleep(0.1)
        self.path.rmdir()


@pytest.fixture
def container() -> Iterator[Container]:
    group = Container()
    yield group
    group.remove()


@contextlib.contextmanager
def putting(node: Node) -> Iterator[None]:
    """Puts records meanwhile, without retries, and fails if a put does."""
    kinesis, done = node.client(), threading.Event()
    kinesis.create_stream(StreamName="orders", ShardCount=1)

    def put() -> None:
        while not done.wait(0.02):
            kinesis.put_record(StreamName="orders", PartitionKey="k", Data=bytes(4096))

    with ThreadPoolExecutor(1) as pool:
        puts = pool.submit(put)
        try:
            yield
        finally:
            done.set()
        puts.result()


def test_children_stay_within_the_container(container: Container, tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch) -> None:
    binary, wrapper = os.environ["RUNNEL"], tmp_path / "runnel"
    wrapper.write_text(container.script(f'{shlex.quote(binary)} "$@"'))
    wrapper.chmod(0o755)
    monkeypatch.setenv("RUNNEL", str(wrapper))
    admin = f"127.0.0.1:{free_ports('admin')['admin']}"
    ways = ["heap", "forks", "one_call", "huge_pages", "memory_file"]
    (tmp_path / "greedy.py").write_text(GREEDY)
    for way in ways:
        (tmp_path / f"{way}.py").write_text(f"{GREEDY}\n{way}()\n")

    with running("--function-uploads", "--job-memory", "512MiB", "--admin", admin) as node, putting(node), ThreadPoolExecutor(16) as pool:

        def runnel(*args: object) -> subprocess.CompletedProcess[str]:
            command = [binary, *map(str, args), "--endpoint", node.grpc]
            return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=300, check=False)

        def expect_failures(commands: list[tuple[object, ...]], reason: str) -> None:
            results = list(pool.map(lambda args: runnel(*args), commands))
            assert container.kernel_kills() == 0
            for result in results:
                assert result.returncode != 0 and re.search(reason, result.stdout), result

        def expect_small_work_to_succeed() -> None:
            assert runnel("query", "SELECT 6 * 7").stdout.split()[-1] == "42"
            assert '"fine"' in runnel("function", "invoke", "heap", '""').stdout

        for way in ways:
            runnel("function", "deploy", way, tmp_path / "greedy.py", "--timeout", "120s").check_returncode()
        expect_small_work_to_succeed()
        queries = [("query", QUERY)] * 2
        functions = [("function", "invoke", way, f'"{way}"') for way in ways if way != "memory_file"]
        jobs = [("job", "run", tmp_path / f"{way}.py") for way in ways]
        for _ in range(3):
            expect_failures(queries + functions + jobs, f"{FULL}|{OWN_LIMIT}|{THROTTLED}")

        # A file in a tmpfs now leaves less than any child's own limit.
        with tempfile.NamedTemporaryFile(dir="/dev/shm") as ballast:
            status = pathlib.Path(f"/proc/{node.process.pid}/status").read_text()
            fill_mib = LIMIT_MIB - 128 - 64 - (int(re.search(r"RssAnon:\s*(\d+)", status)[1]) >> 10)
            subprocess.run(["sh", "-c", container.script(f"head -c {fill_mib}M /dev/zero")], stdout=ballast, check=True)
            for command in queries[0], functions[0], jobs[0]:
                expect_failures([command], FULL)
            expect_failures(queries + functions + jobs, f"{FULL}|{THROTTLED}")
        expect_small_work_to_succeed()

        with urllib.request.urlopen(f"http://{admin}/metrics") as response:
            counts = dict(re.findall(r'^runnel_memory_child_kills_total\{kind="(\w+)"\} (\d+)', response.read().decode(), re.MULTILINE))
        for kind in "query", "function", "job":
            assert int(counts[kind]) == len(re.findall(f"killed the largest child process.*kind={kind}", node.said())) > 0
    assert container.kernel_kills() == 0
