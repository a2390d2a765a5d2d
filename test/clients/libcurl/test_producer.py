"""Requests that are signed as AWS's C producer and kvssink sign them, sent by libcurl to a node with TLS and strict auth.

The producer signs `connection` and `transfer-encoding`, leaves the port out of `host`, and lets libcurl choose the protocol.
"""

import contextlib
import hashlib
import hmac
import json
import os
import socket
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path
from typing import IO

import pytest
from conftest import new_name, until
from nodes import free_ports, running
from test_strict import key

# The arguments of HAProxy's mode, bind and server lines. {tls} and {ca} stand for the certificates.
BALANCERS = {
    "tcp": ("tcp", "", ""),
    "http-to-http1": ("http", "{tls}", "{ca} alpn http/1.1"),
    "http-to-http2": ("http", "{tls}", "{ca} alpn h2"),
    "http-closing": ("http\n option http-server-close", "{tls}", "{ca} alpn http/1.1"),
}


class Site:
    """A strict node, and the ports that lead to it by name."""

    def __init__(self, certs: Path, credentials: dict[str, str], ports: dict[str, int]):
        self.ca, self.credentials, self.ports = certs / "ca.crt", credentials, ports

    def curl(self, url: str, protocol: str, signed: dict[str, str], body: bytes = b"", secret: str | None = None) -> list[str]:
        """Returns a command that posts to url. Without a body, it uploads its standard input as it arrives."""
        now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        headers = dict(sorted({"host": "127.0.0.1", "user-agent": "AWS-SDK-KVS-CPP-CLIENT/3.5.0", "x-amz-date": now, **signed}.items()))
        names, scope = ";".join(headers), f"{now[:8]}/us-east-1/kinesisvideo/aws4_request"
        lines = [f"{name}:{value}" for name, value in headers.items()]
        request = "\n".join(["POST", url[url.rindex("/"):], "", *lines, "", names, hashlib.sha256(body).hexdigest()])
        signature = ("AWS4" + (secret or self.credentials["secret"])).encode()
        for part in *scope.split("/"), "\n".join(["AWS4-HMAC-SHA256", now, scope, hashlib.sha256(request.encode()).hexdigest()]):
            signature = hmac.digest(signature, part.encode(), "sha256")
        lines += ["content-type:application/json",
                  f"authorization:AWS4-HMAC-SHA256 Credential={self.credentials['id']}/{scope}, SignedHeaders={names}, Signature={signature.hex()}"]
        data = ["--data-binary", body.decode()] if body else ["--request", "POST", "--upload-file", "."]
        # With --max-time, curl would stop reading the response while it waits for input.
        return ["timeout", "20", "curl", "--silent", "--show-error", "--no-buffer", "--cacert", str(self.ca), f"--http{protocol}",
                *(f"-H{line}" for line in lines), *data, url]

    def call(self, route: str, protocol: str, operation: str, signed: dict[str, str] | None = None, **members: object) -> dict:
        body = json.dumps(members).encode()
        fields = {name: value.format(length=len(body)) for name, value in (signed or {}).items()}
        command = self.curl(f"https://127.0.0.1:{self.ports[route]}/{operation}", protocol, fields, body)
        response, version = subprocess.check_output([*command, "--write-out", "\n%{http_version}"], text=True).rsplit("\n", 1)
        assert version == protocol
        return json.loads(response)


def listens(port: int) -> bool:
    with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)):
        return True
    return False


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    certs = tmp_path_factory.mktemp("certs")
    subprocess.run([os.environ["RUNNEL"], "cert", "cluster", "127.0.0.1", "--cert-dir", certs], check=True, capture_output=True)
    cert, private, both = (certs / f"server-127.0.0.1.{kind}" for kind in ("crt", "key", "pem"))
    both.write_text(cert.read_text() + private.read_text())
    with running("--auth", "strict", "--quotas", "off", "--http-tls-cert", str(cert), "--http-tls-key", str(private)) as node:
        ports = free_ports(*BALANCERS) | {"direct": int(node.endpoint.rsplit(":", 1)[1])}
        config = "defaults\n timeout connect 5s\n timeout client 1m\n timeout server 1m\n"
        for name, (mode, bind, server) in BALANCERS.items():
            config += f"listen {name}\n mode {mode}\n bind 127.0.0.1:{ports[name]} {bind}\n server one 127.0.0.1:{ports['direct']} {server}\n"
        (certs / "haproxy.cfg").write_text(config.format(tls=f"ssl crt {both} alpn h2,http/1.1", ca=f"ssl ca-file {certs}/ca.crt"))
        with subprocess.Popen(["haproxy", "-db", "-f", certs / "haproxy.cfg"]) as balancer:
            try:
                until(lambda: all(map(listens, ports.values())), timeout=20)
                yield Site(certs, key(node, "create", "--output", "json"), ports)
            finally:
                balancer.terminate()


def element(kind: str, *parts: bytes) -> bytes:
    content = b"".join(parts)
    return bytes.fromhex(kind) + (0x4000 | len(content)).to_bytes(2, "big") + content


# A Matroska header whose segment has no size, with one track.
HEADER = (element("1a45dfa3", element("4282", b"matroska")) + bytes.fromhex("18538067ff")
          + element("1549a966", element("2ad7b1", (10**6).to_bytes(3, "big")))
          + element("1654ae6b", element("ae", element("d7", b"\1"), element("83", b"\1"), element("86", b"V_MJPEG"))))


def fragment(ms: int) -> bytes:
    return element("1f43b675", element("e7", ms.to_bytes(2, "big")), element("a3", b"\x81\0\0\x80picture"))


def media_headers(name: str) -> dict[str, str]:
    return {"connection": "keep-alive", "transfer-encoding": "chunked", "x-amzn-stream-name": name, "x-amzn-fragment-acknowledgment-required": "1",
            "x-amzn-fragment-timecode-type": "RELATIVE", "x-amzn-producer-start-timestamp": f"{time.time():.3f}"}


def next_ack(response: IO[bytes]) -> dict:
    text = b""
    while not text.endswith(b"}"):
        byte = response.read(1)
        assert byte, f"the response ended after {text!r}"
        text += byte
    return json.loads(text)


every_path = pytest.mark.parametrize(("route", "protocol"), [(r, p) for r in ("direct", *BALANCERS) for p in ("1.1", "2")])


@every_path
def test_fragments_are_acknowledged_while_the_upload_lasts(site, route, protocol):
    name = new_name("camera")
    assert "StreamARN" in site.call(route, protocol, "createStream", StreamName=name, DataRetentionInHours=1)
    command = site.curl(f"https://127.0.0.1:{site.ports[route]}/putMedia", protocol, media_headers(name))
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as curl:
        curl.stdin.write(HEADER)
        for ms in 0, 1000, 2000:
            curl.stdin.write(fragment(ms))
            for event in "BUFFERING", "RECEIVED", "PERSISTED":
                ack = next_ack(curl.stdout)
                assert (ack.get("EventType"), ack.get("FragmentTimecode")) == (event, ms), ack
        curl.communicate()
    assert curl.returncode == 0
    assert len(site.call(route, protocol, "listFragments", StreamName=name)["Fragments"]) == 3


@every_path
def test_a_wrong_secret_is_rejected(site, route, protocol):
    command = site.curl(f"https://127.0.0.1:{site.ports[route]}/putMedia", protocol, media_headers("door"), secret="mistyped")
    assert b"InvalidSignatureException" in subprocess.run(command, input=HEADER + fragment(0), capture_output=True, check=False).stdout


@every_path
@pytest.mark.parametrize("signed", [
    {"expect": "100-continue", "content-length": "{length}"},
    {"connection": "close", "te": "trailers", "proxy-connection": "keep-alive"},
    {"connection": "Keep-Alive", "transfer-encoding": "chunked"},
], ids=";".join)
def test_other_signed_headers_of_one_hop(site, route, protocol, signed):
    assert "StreamInfoList" in site.call(route, protocol, "listStreams", signed)
