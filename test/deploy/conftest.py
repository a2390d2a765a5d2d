"""The nodes to which the tools deploy."""

import contextlib
import itertools
import json
import os
import pathlib
import subprocess
import sys

import pytest
from nodes import NODES, Member, Node, free_ports, host

ACCOUNT, REGION = "111122223333", "eu-west-1"
# Functions run on this Python, which has boto3.
FUNCTIONS = ("--function-uploads", "--function-read-path", f"{sys.prefix},{sys.base_prefix}")


def runnel(*args):
    return subprocess.check_output([os.environ["RUNNEL"], *args], text=True)


def dev(directory, cleanup):
    node = Node(directory, *FUNCTIONS)
    cleanup.callback(node.stop)
    return [("--http", node.endpoint)]


def strict(directory, cleanup):
    """Three processes with strict auth and TLS. The tools use a second account and a second region."""
    hosts = [host(n) for n in NODES]
    ca, ring, key = directory / "ca.crt", directory / "keyring.json", directory / "key.json"
    runnel("cert", "cluster", *hosts, "--cert-dir", directory, "--hosts", f"{ACCOUNT}.localhost")
    runnel("keyring", "create", "--keyring", ring)
    ports = free_ports("http", "peer", hosts=hosts)
    members = [Member(directory, n, ports) for n in NODES]
    for member, name in zip(members, hosts, strict=True):
        member.flags += (
            *FUNCTIONS, "--function-accounts", ACCOUNT, "--auth", "strict", "--keyring", ring,
            "--delivery-to", directory / "buckets", "--accept-unkept", "bucket-encryption,bucket-versioning",
            "--peer-ca", directory / "node-ca.crt",
            "--peer-cert", directory / f"node-{name}.crt", "--peer-key", directory / f"node-{name}.key",
            "--http-tls-cert", directory / f"server-{name}.crt", "--http-tls-key", directory / f"server-{name}.key",
        )
        member.launch()
        cleanup.callback(member.kill)
    for member in members:
        member.await_ready()
    policy = pathlib.Path(__file__).with_name("deployer-policy.json")
    key.write_text(runnel(
        "key", "create", "--for-account", ACCOUNT, "--policy", policy, "--output", "json", "--endpoint", members[0].grpc))
    return [("--http", f"{name}:{ports['http']}", "--tls-ca", ca, "--key", key, "--region", REGION) for name in hosts]


def external(directory, cleanup):
    """The running cluster of test/production, which passes the flags of `runnel env` for each node."""
    return json.loads(os.environ["RUNNEL_DEPLOY_TARGETS"])


@pytest.fixture(scope="session", params=[external] if "RUNNEL_DEPLOY_TARGETS" in os.environ else [dev, strict])
def environments(request, tmp_path_factory):
    """Yields the variables of `runnel env` for each node in turn."""
    with contextlib.ExitStack() as cleanup:
        nodes = request.param(tmp_path_factory.mktemp("nodes"), cleanup)
        yield itertools.cycle([json.loads(runnel("env", "--syntax", "json", *flags)) for flags in nodes])
