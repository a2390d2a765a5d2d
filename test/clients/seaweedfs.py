"""A server of S3 that checks signatures: SeaweedFS, whose program is `weed`."""

import contextlib
import json
import os
import pathlib
import subprocess
import tempfile

import boto3
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError

from conftest import until
from nodes import free_ports


@contextlib.contextmanager
def seaweedfs(bucket, *flags):
    """Runs it with one bucket, for the key of the environment, and gives a client."""
    key = {"accessKey": os.environ["AWS_ACCESS_KEY_ID"], "secretKey": os.environ["AWS_SECRET_ACCESS_KEY"]}
    ports = free_ports(*(f"{part}.{port}" for part in ("master", "volume", "filer", "s3") for port in ("port", "port.grpc")))
    s3 = boto3.client("s3", endpoint_url=f"http://127.0.0.1:{ports['s3.port']}", config=Config(retries={"mode": "standard"}))
    with tempfile.TemporaryDirectory(prefix="runnel-seaweedfs-") as directory:
        identities = pathlib.Path(directory, "identities.json")
        identities.write_text(json.dumps({"identities": [{"name": "test", "credentials": [key], "actions": ["Admin", "Read", "List", "Write"]}]}))
        server = subprocess.Popen(
            ["weed", "server", "-dir", directory, "-ip", "127.0.0.1", "-s3", "-s3.config", identities, "-s3.port.iceberg", "0",
             "-master.volumeSizeLimitMB", "64", "-volume.max", "200", "-master.telemetry=false", *flags,
             *(f"-{name}={port}" for name, port in ports.items())], cwd=directory, env={**os.environ, "TMPDIR": directory, "WEED_S3_SSE_KEY": "test"})

        def stores():
            assert server.poll() is None, "SeaweedFS has ended"
            with contextlib.suppress(BotoCoreError, ClientError):
                with contextlib.suppress(ClientError):  # an earlier try may have made it
                    s3.create_bucket(Bucket=bucket)
                return s3.put_object(Bucket=bucket, Key="ready", Body=b"x")

        try:
            until(stores, timeout=300)
            yield s3
        finally:
            server.kill()
            server.wait()
