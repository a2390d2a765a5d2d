"""A recording plays unchanged after a restore, a disabled key and a full cap, on three strict nodes in a second region."""

import itertools

import pytest
from analytics import runnel
from conftest import until
from nodes import Node, running
from test_bucket_settings import REGION
from test_buckets import client, new_key
from test_video_playback import START, between
from video import encode, frames, persisted, put_media

pytestmark = pytest.mark.own_nodes


class Door:
    """The video stream "door" of a cluster."""

    def __init__(self, node, key):
        self.node, self.key = node, key
        self.starts = itertools.count(START, 3600)
        self.stored = []

    def client(self, service):
        return client(self.node.endpoints[-1], self.key, service, REGION)

    def upload(self):
        """Uploads a recording an hour after the previous one, and returns its ErrorId or None."""
        acks = put_media(self.node.endpoint, "door", encode(audio=True), next(self.starts), key=(self.key["id"], self.key["secret"]), region=REGION)
        self.stored += persisted(acks)
        return acks[-1].get("ErrorId")

    def check(self):
        """Checks that exactly the PERSISTED fragments are listed, and that the first recording plays."""
        archive, first = self.client("kinesis-video-archived-media"), between(end=START + 60)
        pages = archive.get_paginator("list_fragments").paginate(StreamName="door", FragmentSelector=between(end=next(self.starts)))
        assert list(pages.search("Fragments[].FragmentNumber")) == self.stored
        clip = archive.get_clip(StreamName="door", ClipFragmentSelector=first)["Payload"].read()
        session = archive.get_hls_streaming_session_url(StreamName="door", PlaybackMode="ON_DEMAND", HLSFragmentSelector=first)
        for output, track in itertools.product((clip, session["HLSStreamingSessionURL"]), "va"):
            assert frames(output, track) == frames(encode(audio=True), track)


@pytest.fixture
def ring(tmp_path):
    runnel("keyring", "create", "--keyring", tmp_path / "ring", "--alias", "cameras")
    return ("--keyring", str(tmp_path / "ring"))


@pytest.fixture
def door(ring):
    with running("--nodes", "3", "--auth", "strict", *ring) as node:
        door = Door(node, new_key(node, action="*"))
        door.client("kinesisvideo").create_stream(StreamName="door", DataRetentionInHours=1, KmsKeyId="alias/cameras")
        assert door.upload() is None
        yield door


def test_restore(door, ring, tmp_path):
    runnel("backup", tmp_path / "backup", "--endpoint", door.node.grpc)
    runnel("restore", tmp_path / "backup", "--data-dir", tmp_path / "data")
    door.node = Node(tmp_path, "--auth", "strict", *ring)
    try:
        door.key = new_key(door.node, action="*")  # backups have no access keys
        door.check()
        assert door.upload() is None
        door.check()
    finally:
        door.node.stop()


def test_disabled_key(door, ring):
    runnel("keyring", "disable", "alias/cameras", *ring)
    assert until(door.upload) == 4501  # nodes take up to 30 seconds to notice
    runnel("keyring", "enable", "alias/cameras", *ring)
    until(lambda: door.upload() is None)
    door.check()


def test_full_cap(door, monkeypatch):
    # The operator has no key. With --region, a key would have to be valid, because it selects the account.
    monkeypatch.delenv("AWS_ACCESS_KEY_ID", raising=False)
    monkeypatch.delenv("AWS_SECRET_ACCESS_KEY", raising=False)
    cap = ("cap", "stream", "video:door", "--region", REGION, "--endpoint", door.node.grpc, "--size")
    runnel(*cap, "1MiB")
    assert until(door.upload) == 5001
    door.check()
    runnel(*cap, "none")
    assert door.upload() is None
    door.check()
