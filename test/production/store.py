"""The replicated SeaweedFS, as docs/operations/seaweedfs.md sets it up."""

import json
import re

import boto3
from botocore.config import Config
from hosts import DOWNLOADS, NODES, STATE, Host, eventually

FOLDER = STATE / "store"


def install(host: Host) -> None:
    host.run("systemctl", "mask", "etcd")
    host.install("etcd-server", "etcd-client")
    host.run("install", host.copy(DOWNLOADS / "seaweedfs/bin/weed"), "/usr/local/bin/weed")
    host.run(host.copy(FOLDER / host.address) + "/install")


def gateway(**config):
    """Returns a client of the S3 gateway on the host of the calling thread."""
    key = dict(line.split("=") for line in (FOLDER / "runnel.env").read_text().split())
    return boto3.Session(key["AWS_ACCESS_KEY_ID"], key["AWS_SECRET_ACCESS_KEY"], region_name="us-east-1").client(
        "s3", endpoint_url="http://127.0.0.1:8333", config=Config(retries={"total_max_attempts": 1}, **config))


def shell(host: Host, commands: str) -> str:
    return host.run("weed", "shell", input=commands + "\n")


def await_ready(host: Host) -> None:
    eventually(lambda: host.run("systemctl", "show", "--value", "--property=ActiveState", "seaweedfs-bucket").strip() == "inactive")
    eventually(lambda: host.run("curl", "--silent", "--fail", "--write-out", "ok", "http://127.0.0.1:8333/healthz"))


def leader(host: Host) -> Host:
    """Returns the host of the leading master."""
    tls = ["--cacert", "/etc/seaweedfs/ca.crt", "--cert", "/etc/seaweedfs/host.crt", "--key", "/etc/seaweedfs/host.key"]
    status = json.loads(host.run("curl", "--silent", *tls, "https://localhost:9333/cluster/status"))
    return next(node for node in NODES if status["Leader"].startswith(node.address + ":"))


def restore_copies(host: Host) -> None:
    """Does at once what the master does every ten minutes, and checks that every volume has two copies."""
    shell(host, "lock; volume.fix.replication -apply; unlock")
    volumes = re.findall(r"volume Id:(\d+),", shell(host, "volume.list"), re.IGNORECASE)
    assert volumes and all(volumes.count(volume) == 2 for volume in volumes), volumes
