"""The promises of docs/operations/seaweedfs.md that hold while all hosts are up.

One conditional write wins across gateways, writes are synchronous, and every port needs credentials. This stage also runs the
tests of served buckets, which CI runs against an older SeaweedFS."""

import contextlib
import http.client
import re
import socket
import ssl
import sys
import uuid

import pytest
import store
from botocore.exceptions import ClientError
from hosts import DOWNLOADS, NODES, ROOT, run_suite

import cluster


@pytest.fixture
def gateways():
    """Yields a function that calls the gateway of each host at once, and returns the results."""
    with contextlib.ExitStack() as stack:
        hosts = [(stack.enter_context(node.threads()), store.gateway()) for node in NODES]
        yield lambda call: [future.result() for future in [thread.submit(call, s3) for thread, s3 in hosts]]


def new_object():
    return {"Bucket": "runnel", "Key": f"store-test/{uuid.uuid4()}"}


def put(s3, at, **condition):
    """Writes new content, and returns it with its ETag, or None if the condition has failed."""
    body = uuid.uuid4().bytes
    try:
        return body, s3.put_object(**at, Body=body, **condition)["ETag"]
    except ClientError as error:
        assert error.response["Error"]["Code"] in ("PreconditionFailed", "ConditionalRequestConflict")
        return None


def test_one_conditional_write_wins_and_every_gateway_reads_it(gateways):
    def race(at, **condition):
        [(body, etag)] = filter(None, gateways(lambda s3: put(s3, at, **condition)))
        assert gateways(lambda s3: s3.get_object(**at)["Body"].read()) == [body] * 3
        assert gateways(lambda s3: [o["ETag"] for o in s3.list_objects_v2(Bucket="runnel", Prefix=at["Key"])["Contents"]]) == [[etag]] * 3
        return etag

    for _ in range(4):
        at = new_object()
        race(at, IfMatch=race(at, IfNoneMatch="*"))


def status_of(connection):
    with contextlib.closing(connection):
        connection.request("GET", "/runnel")
        return connection.getresponse().status


def admits_without_certificate(port):
    context = ssl.create_default_context(cafile=store.FOLDER / "ca.crt")
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    context.set_alpn_protocols(["h2", "http/1.1"])
    # A port without TLS raises another error, which fails the test.
    with socket.create_connection(("127.0.0.1", port), 30) as plain, context.wrap_socket(plain, server_hostname="localhost") as tls:
        try:
            tls.recv(1)  # TLS 1.3 rejects a client after its handshake
        except ssl.SSLError as error:
            return not re.search("CERTIFICATE_REQUIRED|BAD_CERTIFICATE", error.reason)
    return True


def test_every_port_needs_credentials():
    node = NODES[0]
    listening = re.findall(r"(\S+):(\d+) .*\"(?:weed|etcd)\"", node.run("ss", "-Hltnp"))
    assert {address for address, port in listening if port == "8333"} == {"127.0.0.1"}
    others = {int(port) for _, port in listening} - {8333}
    assert others == {8888, 9333, 9340, 9379, 9380, 18333, 18888, 19333, 19340}
    with node.threads() as thread:
        assert thread.submit(status_of, http.client.HTTPConnection("127.0.0.1", 8333, timeout=30)).result() == 403
        assert [port for port in others if thread.submit(admits_without_certificate, port).result()] == []


def test_volumes_are_written_synchronously(gateways):
    gateways(lambda s3: put(s3, new_object()))
    files = [line for node in NODES for line in node.run("lsattr", "/var/lib/seaweedfs/volume").splitlines()]
    assert any(line.endswith(".dat") for line in files) and all("S" in line.split()[0] for line in files)


def test_an_object_that_asks_for_encryption_is_readable(app):
    s3, at = cluster.client(app, "s3"), {"Bucket": f"encrypted-{uuid.uuid4()}", "Key": "k"}
    s3.create_bucket(Bucket=at["Bucket"])
    s3.put_object(**at, Body=b"0123456789", ServerSideEncryption="AES256")
    assert s3.get_object(**at, Range="bytes=2-4")["Body"].read() == b"234"


def test_the_s3_api_over_this_release():
    """CI runs these tests against an older release."""
    run_suite(ROOT / ".ci/isolated", sys.executable, "-m", "pytest", "--tb=short", "-p", "no:cacheprovider", "test/clients/test_served_buckets.py",
              path=[DOWNLOADS / "seaweedfs/bin", ROOT / "bin/clients/programs/bin", DOWNLOADS / "pip/bin"],
              env={"AWS_ACCESS_KEY_ID": "AKIAEXAMPLE", "AWS_SECRET_ACCESS_KEY": "any", "AWS_DEFAULT_REGION": "us-east-1"})


def test_an_object_never_becomes_a_folder(app):
    s3, bucket = cluster.client(app, "s3"), f"folders-{uuid.uuid4()}"
    s3.create_bucket(Bucket=bucket)
    keys = ["a/", "a/b", "a/c/d"]
    for key in keys:
        s3.put_object(Bucket=bucket, Key=key)
    for key in "a/b/", "a/b/c/d", "a/c":
        at = {"Bucket": bucket, "Key": key}
        with pytest.raises(ClientError, match="KeyConflict"):
            s3.put_object(**at)
        if not key.endswith("/"):
            at["UploadId"] = s3.create_multipart_upload(**at)["UploadId"]
            part = {"PartNumber": 1, "ETag": s3.upload_part(**at, PartNumber=1, Body=b"x")["ETag"]}
            with pytest.raises(ClientError, match="KeyConflict"):
                s3.complete_multipart_upload(**at, MultipartUpload={"Parts": [part]})
    assert [entry["Key"] for entry in s3.list_objects_v2(Bucket=bucket)["Contents"]] == keys
