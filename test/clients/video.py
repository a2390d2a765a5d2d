"""Test media from ffmpeg, frame checksums, and a client for PutMedia, which boto3 lacks."""

import contextlib
import functools
import http.client
import json
import ssl
import subprocess
import tempfile
import urllib.parse
from collections.abc import Iterator
from typing import Any

from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from nodes import DEFAULT_KEY

FRAME_RATE = 10
SEGMENT, CLUSTER, TAGS, TAG, SIMPLE_TAG, TAG_NAME, TAG_STRING = 0x18538067, 0x1F43B675, 0x1254C367, 0x7373, 0x67C8, 0x45A3, 0x4487

Ack = dict[str, Any]


def ffmpeg(*arguments: str) -> bytes:
    result = subprocess.run(["ffmpeg", "-nostdin", "-v", "error", *arguments], capture_output=True, timeout=120, check=False)
    assert result.returncode == 0, result.stderr.decode()
    return result.stdout


@functools.cache
def encode(seconds: int = 4, codec: str = "h264", audio: bool = False, b_frames: int = 2) -> bytes:
    """Returns Matroska with one cluster per second, each starting with a key frame. codec is h264 or h265."""
    # ffmpeg starts a cluster at a key frame only after 4 KiB, which the noise ensures.
    inputs = ["-f", "lavfi", "-i", f"testsrc2=size=96x64:rate={FRAME_RATE}:duration={seconds},noise=alls=20:allf=t"]
    if audio:
        inputs += ["-f", "lavfi", "-i", f"sine=sample_rate=48000:duration={seconds}", "-c:a", "aac", "-b:a", "32k"]
    encoder = {"h264": "x264", "h265": "x265"}[codec]
    settings = f"keyint={FRAME_RATE}:scenecut=0:open-gop=0:bframes={b_frames}:b-adapt=0:qp=24"
    return ffmpeg(*inputs, "-c:v", f"lib{encoder}", "-preset", "ultrafast", f"-{encoder}-params", settings, "-pix_fmt", "yuv420p",
                  "-threads", "1", "-cluster_size_limit", "50M", "-cluster_time_limit", "9000", "-f", "matroska", "-")


def frames(source: bytes | str, track: str = "v", limit: int | None = None) -> list[str]:
    """Returns checksums of the decoded pictures (track "v") or audio packets ("a") in media, a file or a URL."""
    if isinstance(source, bytes):
        with tempfile.NamedTemporaryFile() as file:  # MP4 needs an input that can seek
            file.write(source)
            file.flush()
            return frames(file.name, track, limit)
    # Decoded audio depends on where decoding began, so packets are compared instead.
    options = ["-fps_mode", "passthrough"] if track == "v" else ["-c", "copy", "-bsf:a", "aac_adtstoasc"]
    if limit:
        options += ["-frames", str(limit)]
    lines = ffmpeg("-threads", "1", "-i", source, "-map", f"0:{track}:0", *options, "-f", "framemd5", "-").decode().splitlines()
    return [line.split(",")[5].strip() for line in lines if not line.startswith("#")]


def elements(media: bytes, enter: tuple[int, ...] = (SEGMENT,)) -> Iterator[tuple[int, int, int, int]]:
    """Yields each element's ID, start, start of content and end. It descends into `enter` and into unknown sizes."""
    start = 0
    while start < len(media):
        size_at = start + 9 - media[start].bit_length()
        content = size_at + 9 - media[size_at].bit_length()
        unknown = (1 << 7 * (content - size_at)) - 1
        kind, size = int.from_bytes(media[start:size_at], "big"), int.from_bytes(media[size_at:content], "big") & unknown
        end = content if kind in enter or size == unknown else content + size
        yield kind, start, content, end
        start = end


def split(media: bytes) -> tuple[bytes, list[bytes]]:
    """Returns the header and the clusters of what encode() made."""
    spans = [(start, end) for kind, start, _, end in elements(media) if kind == CLUSTER]
    return media[:spans[0][0]], [media[start:end] for start, end in spans]


def tags(media: bytes, name: str) -> list[str]:
    """Returns the values of the tags with this name, such as AWS_KINESISVIDEO_FRAGMENT_NUMBER."""
    values, current = [], None
    for kind, _, content, end in elements(media, (SEGMENT, TAGS, TAG, SIMPLE_TAG)):
        if kind == TAG_NAME:
            current = media[content:end].decode()
        elif kind == TAG_STRING and current == name:
            values.append(media[content:end].decode())
    return values


class Rejected(Exception):
    """PutMedia answered with a status other than 200."""

    def __init__(self, status: int, code: str, body: str):
        super().__init__(status, code, body)
        self.status, self.code, self.body = status, code, body


class Upload(contextlib.AbstractContextManager):
    """One PutMedia request, to a stream's name or ARN.

    With `start` in epoch seconds, timecodes are RELATIVE to it; otherwise they are ABSOLUTE.
    """

    def __init__(self, endpoint: str, stream: str, start: float | None = None, *, key: tuple[str, ...] = (DEFAULT_KEY["id"], DEFAULT_KEY["secret"]),
                 region: str = "us-east-1", headers: dict[str, str] | None = None, ca: str | None = None):
        fields = {
            "x-amzn-stream-arn" if stream.startswith("arn:") else "x-amzn-stream-name": stream,
            "x-amzn-fragment-timecode-type": "ABSOLUTE" if start is None else "RELATIVE",
            "x-amz-content-sha256": "UNSIGNED-PAYLOAD",
            "transfer-encoding": "chunked",
        }
        if start is not None:
            fields["x-amzn-producer-start-timestamp"] = f"{start:.3f}"
        request = AWSRequest("POST", endpoint + "/putMedia", fields | (headers or {}))
        SigV4Auth(Credentials(*key), "kinesisvideo", region).add_auth(request)

        url = urllib.parse.urlsplit(endpoint)
        if url.scheme == "https":
            self.connection = http.client.HTTPSConnection(url.netloc, timeout=60, context=ssl.create_default_context(cafile=ca))
        else:
            self.connection = http.client.HTTPConnection(url.netloc, timeout=60)
        self.connection.putrequest("POST", "/putMedia")
        for name, value in request.headers.items():
            self.connection.putheader(name, value)
        self.connection.endheaders()

        # getresponse() would close the socket for writing if the response had "Connection: close".
        self.response = http.client.HTTPResponse(self.connection.sock)
        self.response.begin()
        if self.response.status != 200:
            with self:
                raise Rejected(self.response.status, self.response.getheader("x-amzn-ErrorType", ""), self.response.read().decode())
        self.acks: list[Ack] = []
        self.unparsed = b""

    def __exit__(self, *_: object) -> None:
        self.response.close()
        self.connection.close()

    def send(self, data: bytes) -> None:
        """Sends one chunk. An empty one ends the request."""
        with contextlib.suppress(ConnectionError):  # the acknowledgements say why the server stopped reading
            self.connection.send(b"%x\r\n%b\r\n" % (len(data), data))

    def next_ack(self) -> Ack | None:
        """Returns the next acknowledgement, or None at the end of the response."""
        while b"}" not in self.unparsed:
            if not (data := self.response.read1()):
                return None
            self.unparsed += data
        text, _, self.unparsed = self.unparsed.partition(b"}")
        self.acks.append(json.loads(text + b"}"))
        return self.acks[-1]

    def wait(self, event: str = "PERSISTED") -> Ack:
        """Returns the next acknowledgement of this type."""
        while ack := self.next_ack():
            if ack["EventType"] == event:
                return ack
        raise AssertionError(f"the response ended without {event}: {self.acks}")

    def finish(self) -> list[Ack]:
        """Ends the request and returns all of its acknowledgements."""
        self.send(b"")
        while self.next_ack():
            pass
        return self.acks


def put_media(endpoint: str, stream: str, media: bytes, start: float | None = None, **options: Any) -> list[Ack]:
    """Uploads media and returns the acknowledgements. The options are those of Upload."""
    with Upload(endpoint, stream, start, **options) as upload:
        if media:
            upload.send(media)
        return upload.finish()


def persisted(acks: list[Ack]) -> list[str]:
    """Returns the numbers of the PERSISTED fragments."""
    return [ack["FragmentNumber"] for ack in acks if ack["EventType"] == "PERSISTED"]
