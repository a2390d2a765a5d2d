"""The SeaweedFS of the Compose profile. Its script runs on the host "services", and a node stands for another container."""

import os
import re
import signal
import subprocess

import pytest
from hosts import DOWNLOADS, NODES, ROOT, SERVICES, eventually, run

BUCKET = f"http://{SERVICES.address}:8333/runnel"
SIGNED = ["--aws-sigv4", "aws:amz:us-east-1:s3", "--user", "runnel:secret", "--header", "x-amz-content-sha256: UNSIGNED-PAYLOAD"]


def curl(*arguments, **options) -> str:
    return NODES[0].run("curl", "--silent", "--show-error", *arguments, **options)


@pytest.fixture
def server(tmp_path):
    env = {"PATH": f"{DOWNLOADS}/seaweedfs/bin:{os.environ['PATH']}", "AWS_ACCESS_KEY_ID": "runnel", "AWS_SECRET_ACCESS_KEY": "secret"}
    with subprocess.Popen(["sh", ROOT / "deploy/compose/seaweedfs.sh", tmp_path], env=env, start_new_session=True) as process:
        try:
            eventually(lambda: curl("--fail", *SIGNED, BUCKET), timeout=60)
            yield process
        finally:
            os.killpg(process.pid, signal.SIGKILL)


def test_other_containers_need_the_key(server):
    curl("--fail", *SIGNED, "--request", "PUT", "--data-binary", "text", BUCKET + "/k")
    assert curl("--fail", *SIGNED, BUCKET + "/k") == "text"
    assert "AccessDenied" in curl(BUCKET + "/k")

    listening = re.findall(rf"(\S+):(\d+) .*pid={server.pid},", run("ss", "-Hltnp"))
    assert {port for address, port in listening if address != "127.0.0.1"} == {"8333", "18333"}
    empty_message = "\0" * 5
    response = curl("--include", "--http2-prior-knowledge", "--header", "content-type: application/grpc", "--data-binary", "@-",
                    f"http://{SERVICES.address}:18333/messaging_pb.SeaweedS3IamCache/PutIdentity", input=empty_message)
    assert re.search(r"grpc-status: (7|16)\b", response), response  # PermissionDenied or Unauthenticated
