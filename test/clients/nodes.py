"""Runs `runnel` for tests, and says where it serves the AWS API."""

import contextlib
import itertools
import json
import os
import queue
import random
import re
import signal
import socket
import subprocess
import tempfile
import threading
import time
import urllib.parse
import weakref

import boto3
from botocore.config import Config

NODES = (1, 2, 3)
# Whether the tests use a secured cluster that is already running. run.sh lists the variables that describe it.
EXTERNAL = bool(os.environ.get("RUNNEL_EXTERNAL"))
# The access key of clients that name no other.
DEFAULT_KEY = {"id": "AKIAEXAMPLE", "secret": "any"}
if EXTERNAL:
    DEFAULT_KEY = {"id": os.environ["AWS_ACCESS_KEY_ID"], "secret": os.environ["AWS_SECRET_ACCESS_KEY"]}
# The node that last served the AWS API on each port.
NODE_ON_PORT = weakref.WeakValueDictionary()

# The variables with which the CLI verifies the external cluster.
TRUST = {"RUNNEL_TLS_CA": os.environ["RUNNEL_TLS_CA"]} if EXTERNAL else {}


class Node:
    """A runnel process with a data directory of its own: a node, or with --nodes a cluster."""

    command = "dev"

    def __init__(self, directory, *flags):
        self.directory = directory
        self.flags = flags
        self.log = open(os.path.join(directory, "log"), "ab")
        self.start()

    def start(self):
        self.launch()
        self.await_ready()

    def addresses(self):
        return ["--http", "127.0.0.1:0", "--grpc", "127.0.0.1:0", "--admin", "127.0.0.1:0"]

    def launch(self):
        assert not EXTERNAL, "a test that starts nodes needs the marker own_nodes"
        self.process = subprocess.Popen(
            [os.environ["RUNNEL"], self.command, "--data-dir", os.path.join(self.directory, "data"), *self.addresses(), *self.flags],
            stdout=subprocess.PIPE, stderr=self.log, text=True)
        self.lines = queue.Queue()
        threading.Thread(target=self._drain, args=(self.process.stdout, self.lines), daemon=True).start()
        self.endpoints = []
        self.grpcs = []

    def await_ready(self):
        deadline = time.monotonic() + 60
        while True:
            try:
                line = self.lines.get(timeout=max(0.0, deadline - time.monotonic()))
            except queue.Empty:
                self.process.kill()
                raise RuntimeError(f"node is not ready:\n{self.said()}") from None
            if line is None:
                raise RuntimeError(f"node ended with {self.process.wait()}:\n{self.said()}")
            if line.startswith("ready"):
                return
            if found := re.search(r"(?:gRPC|https?://[0-9.:]+) +([0-9.]+:[0-9]+)", line):
                self.grpcs.append(found.group(1))
            # A node alone says `AWS` before its address; of several, each has a line, and AWS comes first.
            if (found := re.search(r"https?://[0-9.:]+", line)) and not line.strip().startswith("admin"):
                self.endpoints.append(found.group())
                NODE_ON_PORT[urllib.parse.urlsplit(found.group()).port] = self

    @staticmethod
    def _drain(pipe, lines):
        for line in pipe:
            lines.put(line)
        lines.put(None)

    def said(self):
        with open(self.log.name) as log:
            return log.read()

    @property
    def endpoint(self):
        return self.endpoints[0]

    @property
    def grpc(self):
        return self.grpcs[0]

    def key_of(self, account):
        """Returns an access key of an account, for nodes that verify no signatures."""
        return {"id": account, "secret": "any"}

    def kill(self):
        self.process.send_signal(signal.SIGKILL)
        self.process.wait()

    def stop(self):
        self.process.terminate()
        try:
            code = self.process.wait(timeout=120)
        except subprocess.TimeoutExpired:
            self.process.kill()
            raise
        assert code == 0, f"node ended with {code}: {self.said()}"

    def client(self, service="kinesis", **config):
        """A client that tries once and checks nothing, so that each error is the node's.

        Of several nodes, each call goes to the one after that of the call before."""
        config.setdefault("retries", {"total_max_attempts": 1})
        config.setdefault("parameter_validation", False)
        client = connect(self.endpoint, service, **config)
        if len(self.endpoints) > 1:
            turns = itertools.cycle(self.endpoints)
            client.meta.events.register(f"before-sign.{service}", lambda request, **_: redirect(request, next(turns)))
        return client


class External(Node):
    """The running cluster. Its logs, files and processes are out of reach; directory is only for the test's own files."""

    def __init__(self, directory):
        self.directory = directory
        self.endpoints = os.environ["RUNNEL_ENDPOINTS"].split(",")
        self.grpcs = os.environ["RUNNEL_ENDPOINT"].split(",")

    def key_of(self, account):
        command = [os.environ["RUNNEL"], "key", "create", "--for-account", account, "--output", "json"]
        return json.loads(subprocess.check_output(command))


def host(number):
    return f"127.0.0.{number}"


class Member(Node):
    """A node of a cluster, each at an address of the loopback net of its own."""

    command = "server"

    def __init__(self, directory, number, ports, *flags):
        self.number, self.ports = number, ports
        self.directory = os.path.join(directory, str(number))
        os.mkdir(self.directory)
        self.log = open(os.path.join(self.directory, "log"), "ab")
        peers = ",".join(f"{host(n)}:{ports['peer']}" for n in NODES)
        self.flags = ("--peer", f"{host(number)}:{ports['peer']}", "--join", peers,
                      "--bootstrap-expect", str(len(NODES)), "--quotas", "off", "--config", "/dev/null", *flags)

    def addresses(self):
        at = host(self.number)
        return ["--http", f"{at}:{self.ports['http']}", "--grpc", f"{at}:0", "--admin", f"{at}:0"]


def connect(endpoint, service="kinesis", **config):
    return boto3.session.Session().client(
        service, endpoint_url=endpoint, region_name="us-east-1",
        aws_access_key_id=DEFAULT_KEY["id"], aws_secret_access_key=DEFAULT_KEY["secret"], config=Config(**config))


def free_ports(*names, hosts=("127.0.0.1",)):
    """Ports by name that are free at each of the hosts. They lie below those that the
    system gives to connections, or one of these could have a port while its server is down."""
    ports = {}
    for port in random.sample(range(12000, 32000), 1000):
        try:
            for host in hosts:
                socket.create_server((host, port)).close()
        except OSError:
            continue
        ports[names[len(ports)]] = port
        if len(ports) == len(names):
            return ports
    raise RuntimeError("no free ports")


def redirect(request, endpoint):
    request.url = urllib.parse.urlsplit(request.url)._replace(netloc=urllib.parse.urlsplit(endpoint).netloc).geturl()


@contextlib.contextmanager
def running(*flags):
    with tempfile.TemporaryDirectory(prefix="runnel-clients-") as directory:
        node = Node(directory, *flags)
        try:
            yield node
        finally:
            node.stop()
            node.log.close()


@contextlib.contextmanager
def shared(*flags):
    """Yields the external cluster if there is one, and otherwise nodes with these flags."""
    if EXTERNAL:
        with tempfile.TemporaryDirectory(prefix="runnel-clients-") as directory:
            yield External(directory)
    else:
        with running(*flags) as node:
            yield node


@contextlib.contextmanager
def cluster(*flags):
    """Runs three nodes as separate processes, so that a test can stop or kill each."""
    ports = free_ports("http", "peer", hosts=[host(n) for n in NODES])
    with tempfile.TemporaryDirectory(prefix="runnel-clients-") as directory:
        found = [Member(directory, n, ports, *flags) for n in NODES]
        try:
            for m in found:
                m.launch()
            for m in found:
                m.await_ready()
            yield found
        finally:
            for m in found:
                m.kill()
                m.log.close()
