"""Moves 1 GiB through a node with TLS and strict auth, and directly to its SeaweedFS without TLS. See docs/benchmarks.md."""

import pathlib
import random
import re
import statistics
import subprocess
import time

import boto3
from botocore.config import Config
from nodes import running
from test_buckets import MIB, client, new_key
from test_served_buckets import store, tls  # noqa: F401

ROUNDS = 5


def memory_mib(node, field):
    return int(re.search(field + r":\s+(\d+)", pathlib.Path(f"/proc/{node.process.pid}/status").read_text()).group(1)) / 1024


def test_rates(store, tls, tmp_path):  # noqa: F811
    source, draw = tmp_path / "source", random.Random(1)
    with source.open("wb") as file:
        file.writelines(draw.randbytes(MIB) for _ in range(1024))

    def curl(s3, operation, at, *flags):
        url = s3.generate_presigned_url(operation, at)
        size = subprocess.run(["curl", "-sSf", "--http1.1", "--cacert", tls.ca, "-o", "/dev/null", "-w", "%{size_upload} %{size_download}", *flags, url],
                              check=True, capture_output=True, text=True).stdout
        assert str(1024 * MIB) in size.split()

    work = {
        "PUT": lambda s3, at: curl(s3, "put_object", at, "-T", source),
        "GET": lambda s3, at: curl(s3, "get_object", at),
        "boto3 upload_file": lambda s3, at: s3.upload_file(source, *at.values()),
        "boto3 download_file": lambda s3, at: s3.download_file(*at.values(), tmp_path / "target"),
    }
    with running("--auth", "strict", "--serve-buckets", "--delivery-to", "s3://shared/lake" + store.parameters, *tls.flags) as node:
        through = client(node.endpoint, new_key(node), verify=tls.ca, signature_version="s3v4")
        through.create_bucket(Bucket="bench")
        direct = boto3.client("s3", endpoint_url=store.meta.endpoint_url, config=Config(signature_version="s3v4"))
        ways = [("direct", direct, {"Bucket": "shared", "Key": "direct"}), ("node", through, {"Bucket": "bench", "Key": "k"})]
        seconds, before = {}, memory_mib(node, "VmHWM")
        for number in range(ROUNDS):
            for name, move in work.items():
                for way, s3, at in ways[::-1] if number % 2 else ways:
                    begun = time.monotonic()
                    move(s3, at)
                    seconds.setdefault((name, way), []).append(time.monotonic() - begun)
        for name in work:
            ratios = [a / b for a, b in zip(seconds[name, "direct"], seconds[name, "node"], strict=True)]
            print(f"{name}: {1024 / statistics.median(seconds[name, 'node']):.0f} MiB/s, {statistics.median(ratios):.2f} of direct ({min(ratios):.2f} to {max(ratios):.2f})")
        print(f"peak memory of the node: {before:.0f} MiB before, {memory_mib(node, 'VmHWM'):.0f} MiB after")
