"""Operators encrypt, measure and cap video as they do other streams."""

import json
import secrets

import pytest
import video
from analytics import User, runnel
from conftest import ACCOUNT
from nodes import running
from test_encryption import found_in

REGION = "eu-west-1"


@pytest.mark.own_nodes
def test_a_kms_alias_and_a_cap_in_another_region(tmp_path):
    marks = {name: secrets.token_hex(16) for name in ("plain", "secret")}
    runnel("keyring", "create", "--keyring", tmp_path / "ring")
    with running("--keyring", str(tmp_path / "ring")) as node:
        user = User(node, region=REGION)
        kms, control = user.client("kms"), user.client("kinesisvideo")
        kms.create_alias(AliasName="alias/cameras", TargetKeyId=kms.create_key()["KeyMetadata"]["KeyId"])
        control.create_stream(StreamName="plain", DataRetentionInHours=1)
        control.create_stream(StreamName="secret", DataRetentionInHours=1, KmsKeyId="alias/cameras")
        header, clusters = video.split(video.encode())
        for name, mark in marks.items():
            media = header + clusters[0][: -len(mark)] + mark.encode()
            assert video.persisted(video.put_media(node.endpoint, name, media, region=REGION))
        assert found_in(node.directory, marks) == {"plain"}

        runnel("cap", "stream", "video:secret", "--size", "1MiB", "--region", REGION, "--endpoint", node.grpc)
        listed = runnel("cap", "list", "--output", "json", "--endpoint", node.grpc)
        rows = {row["name"]: row for row in json.loads(listed)}
        assert rows[f"{ACCOUNT}/{REGION}/video:secret"]["cap"]["bytes"] == 1 << 20
        assert rows[f"{ACCOUNT}/{REGION}/video:plain"]["storedBytes"] > len(clusters[0])
