"""Moves 1 GiB directly to SeaweedFS, and through a node with strict auth, without TLS and with it. See docs/benchmarks.md."""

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

ROUNDS = 3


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

    flags = "--auth", "strict", "--serve-buckets", "--delivery-to"
    with running(*flags, "s3://shared/plain" + store.parameters) as plain, running(*flags, "s3://shared/tls" + store.parameters, *tls.flags) as secured:
        nodes = {"without TLS": plain, "with TLS": secured}
        ways = {"direct": (boto3.client("s3", endpoint_url=store.meta.endpoint_url, config=Config(signature_version="s3v4")), "shared")}
        for way, node in nodes.items():
            ways[way] = client(node.endpoint, new_key(node), verify=tls.ca, signature_version="s3v4"), "bench"
            ways[way][0].create_bucket(Bucket="bench")
        seconds, before = {}, memory_mib(secured, "VmHWM")
        for number in range(ROUNDS):
            for operation, more in ("put_object", ("-T", source)), ("get_object", ()):
                for way in reversed(ways) if number % 2 else ways:
                    begun = time.monotonic()
                    curl(ways[way][0], operation, {"Bucket": ways[way][1], "Key": "k"}, *more)
                    seconds.setdefault((operation, way), []).append(time.monotonic() - begun)
        for (operation, way), times in seconds.items():
            ratios = [a / b for a, b in zip(seconds[operation, "direct"], times, strict=True)]
            print(f"{operation}, {way}: {1024 / statistics.median(times):.0f} MiB/s, {statistics.median(ratios):.2f} of direct ({min(ratios):.2f} to {max(ratios):.2f})")
        print(f"peak memory of the node with TLS: {before:.0f} MiB before, {memory_mib(secured, 'VmHWM'):.0f} MiB after")
