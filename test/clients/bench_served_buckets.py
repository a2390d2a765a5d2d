"""Moves 1 GiB directly to SeaweedFS and through a node with strict auth, each without TLS and with it. See docs/reference/benchmarks.md."""

import pathlib
import random
import re
import statistics
import subprocess
import time

import boto3
import pytest
from botocore.config import Config
from nodes import free_ports, running
from seaweedfs import seaweedfs
from test_buckets import MIB, client, new_key
from test_served_buckets import tls  # noqa: F401

ROUNDS = 5


@pytest.fixture
def store(tls):  # noqa: F811
    port = free_ports("https")["https"]
    with seaweedfs("shared", "-volume.max=500", f"-s3.port.https={port}", f"-s3.cert.file={tls.flags[1]}", f"-s3.key.file={tls.flags[3]}") as s3:
        s3.parameters, s3.with_tls = f"?region=us-east-1&endpoint={s3.meta.endpoint_url}", f"https://127.0.0.1:{port}"
        yield s3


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
        ways = {way: (boto3.client("s3", endpoint_url=url, config=Config(signature_version="s3v4")), "shared")
                for way, url in [("direct", store.meta.endpoint_url), ("direct with TLS", store.with_tls)]}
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
            for base in ("direct", "direct with TLS") if way == "with TLS" else ("direct",):
                ratios = [a / b for a, b in zip(seconds[operation, base], times, strict=True)]
                print(f"{operation}, {way}: {1024 / statistics.median(times):.0f} MiB/s, {statistics.median(ratios):.2f} of {base} ({min(ratios):.2f} to {max(ratios):.2f})")
        print(f"peak memory of the node with TLS: {before:.0f} MiB before, {memory_mib(secured, 'VmHWM'):.0f} MiB after")
