"""Delivery and a mirror across the network, the backup unit with a restored stream, and the doctor."""

import base64
import contextlib
import functools
import http.server
import json
import re
import ssl
import threading
import uuid

from hosts import NODES, SERVICES, STATE, eventually, run
from ledger import ROLE, create_stream, read_stream

import cluster
from cluster import runnel

RECORDS = [b"record %d" % n for n in range(200)]


def new_name(prefix):
    return f"{prefix}-{uuid.uuid4().hex[:8]}"


def put_records(kinesis, stream):
    response = kinesis.put_records(StreamName=stream, Records=[{"Data": data, "PartitionKey": data.decode()} for data in RECORDS])
    assert response["FailedRecordCount"] == 0


@contextlib.contextmanager
def http_destination():
    """Yields the URL of an HTTPS endpoint for delivery streams, and the set of records that it has received."""
    received = set()

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            received.update(base64.b64decode(record["data"]) for record in request.pop("records"))
            body = json.dumps(request).encode()
            self.send_response(200)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(STATE / "certs/server-destination.crt", STATE / "certs/server-destination.key")
    with http.server.ThreadingHTTPServer((SERVICES.address, 443), Handler) as server:
        server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"https://{SERVICES.address}/", received
        finally:
            server.shutdown()


def test_delivery_to_another_host(app):
    name, kinesis, firehose = new_name("http"), cluster.client(app, "kinesis"), cluster.client(app, "firehose")
    with http_destination() as (url, received):
        firehose.create_delivery_stream(
            DeliveryStreamName=name, DeliveryStreamType="KinesisStreamAsSource",
            KinesisStreamSourceConfiguration={"KinesisStreamARN": create_stream(kinesis, name, 3), "RoleARN": ROLE},
            HttpEndpointDestinationConfiguration={
                "EndpointConfiguration": {"Url": url}, "BufferingHints": {"SizeInMBs": 1, "IntervalInSeconds": 0},
                "S3Configuration": {"RoleARN": ROLE, "BucketARN": f"arn:aws:s3:::{name}"}})
        eventually(lambda: firehose.describe_delivery_stream(DeliveryStreamName=name)["DeliveryStreamDescription"]["DeliveryStreamStatus"] == "ACTIVE")
        put_records(kinesis, name)
        eventually(lambda: received == set(RECORDS))


def test_mirror(app):
    """The source is a secured cluster of one node. Its key reaches the nodes in new bundles."""
    name, secrets = new_name("mirrored"), STATE / "secrets"
    run("runnel", "cluster", "init", SERVICES.address, "--cluster-dir", "east", "--set", "http=:4600")
    cluster.install_package(SERVICES)
    SERVICES.run("runnel", "cluster", "install", SERVICES.copy(STATE / f"east/bundles/{SERVICES.address}.tar"))
    east = functools.partial(run, "runnel", env={"RUNNEL_CONFIG": "east/runnel.conf"})
    source, copy = cluster.client(json.loads(east("env", "create", "shop", "--syntax", "json")), "kinesis"), cluster.client(app, "kinesis")
    create_stream(source, name, 2)
    put_records(source, name)

    secrets.mkdir(0o700)
    (secrets / "east").write_text(east("key", "create", "--operator", "--output", "json"))
    (secrets / "east-ca").write_text(json.dumps({"ca": (STATE / "east/ca.crt").read_text()}))
    runnel("cluster", "bundle", "--set", "delivery-secrets=secrets")
    for node in NODES:
        cluster.install_bundle(node)

    runnel("mirror", "create", name, "--from", f"grpcs://{SERVICES.address}:7070", "--stream", name, "--secret", "east", "--tls-secret", "east-ca")
    put_records(source, name)
    runnel("mirror", "status", name, "--wait")
    runnel("mirror", "verify", name)
    runnel("mirror", "promote", name)
    put_records(copy, name)
    assert sorted(read_stream(copy, name)) == sorted(RECORDS * 3)
    runnel("mirror", "delete", name)
    SERVICES.run("systemctl", "stop", "runnel")


def test_backup_and_restore(app):
    name, kinesis, node = new_name("saved"), cluster.client(app, "kinesis"), NODES[0]
    create_stream(kinesis, name, 3)
    put_records(kinesis, name)
    node.run("install", "-d", "-o", "runnel", "/srv/backups")
    node.run("sed", "-i", "s|^#BACKUP_TO=.*|BACKUP_TO=/srv/backups|", "/etc/runnel/backup.conf")
    node.run("systemctl", "start", "runnel-backup")
    node.run("runnel", "backup", "verify", "/srv/backups")

    runnel("stream", "restore", name, node.path("/srv/backups"), "--as", f"{name}-restored")
    assert sorted(read_stream(kinesis, f"{name}-restored")) == sorted(RECORDS)


def test_doctor():
    node = NODES[1]
    for report in runnel("doctor"), node.run("runnel", "doctor"), node.run("runnel", "doctor", "--config", "/etc/runnel/runnel.conf"):
        assert "all 3 nodes respond" in report and " 0 failures" in report, report
        assert not re.search(r"^warn +(buckets|objects +(?! |the object store lacks encryption))", report, re.MULTILINE), report
