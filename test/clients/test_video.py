"""The Kinesis Video Streams API through boto3."""

import contextlib
import json
import subprocess
import time

import boto3
import pytest
import video
from botocore import xform_name
from botocore.exceptions import ResponseStreamingError
from conftest import ACCOUNT, new_name, refused
from nodes import running
from test_strict import key

START = 1_700_000_000
NUMBER, TOKEN = "AWS_KINESISVIDEO_FRAGMENT_NUMBER", "AWS_KINESISVIDEO_CONTINUATION_TOKEN"


@pytest.fixture(scope="module")
def control(node):
    return node.client("kinesisvideo")


@pytest.fixture(scope="module")
def live(node):
    return node.client("kinesis-video-media")


@pytest.fixture(scope="module")
def archive(node):
    return node.client("kinesis-video-archived-media")


def create(control, hours=1, **more):
    name = new_name("video")
    return name, control.create_stream(StreamName=name, DataRetentionInHours=hours, **more)["StreamARN"]


@pytest.fixture(scope="module")
def recorded(node, control):
    """A stream with four fragments from START, and then four from a minute earlier."""
    name, arn = create(control)
    acks = video.put_media(node.endpoint, name, video.encode(), START) + video.put_media(node.endpoints[-1], arn, video.encode(), START - 60)
    return name, video.persisted(acks)


def get_media(live, name, kind, **selector):
    return contextlib.closing(live.get_media(StreamName=name, StartSelector={"StartSelectorType": kind, **selector})["Payload"])


def read_through(payload, number):
    """Reads to the end of a fragment's chunk. The response stays open for further ones."""
    data = b""
    while data.count(number.encode()) < 2:
        data += payload._raw_stream.read1()
    return data


def test_a_streams_life(node, control):
    name, arn = create(control, DeviceName="cam", MediaType="video/h264,audio/aac")
    with refused("ResourceInUseException"):
        control.create_stream(StreamName=name)
    first = control.describe_stream(StreamARN=arn)["StreamInfo"]
    assert arn == f"arn:aws:kinesisvideo:us-east-1:{ACCOUNT}:stream/{name}/{round(first['CreationTime'].timestamp() * 1000)}"
    assert control.get_data_endpoint(StreamName=name, APIName="PUT_MEDIA")["DataEndpoint"] in node.endpoints

    control.update_stream(StreamName=name, CurrentVersion=first["Version"], DeviceName="other")
    with refused("VersionMismatchException"):
        control.delete_stream(StreamARN=arn, CurrentVersion=first["Version"])
    current = {"StreamName": name, "CurrentVersion": control.describe_stream(StreamName=name)["StreamInfo"]["Version"]}
    for operation, hours in ("DECREASE", 2), ("INCREASE", 87600):
        with refused("InvalidArgumentException"):
            control.update_data_retention(**current, Operation=f"{operation}_DATA_RETENTION", DataRetentionChangeInHours=hours)
    control.update_data_retention(**current, Operation="INCREASE_DATA_RETENTION", DataRetentionChangeInHours=23)
    last = control.describe_stream(StreamName=name)["StreamInfo"]
    assert last == first | {"DeviceName": "other", "DataRetentionInHours": 24, "Version": last["Version"]}

    control.delete_stream(StreamARN=arn)
    control.create_stream(StreamName=name)
    with refused("ResourceNotFoundException"):
        control.delete_stream(StreamARN=arn)
    for wrong in {}, {"StreamName": name, "StreamARN": arn}, {"StreamARN": arn.replace(ACCOUNT, "1" * 12)}:
        with refused("InvalidArgumentException"):
            control.describe_stream(**wrong)


def test_list_streams(control):
    names = ["list.a", "list.b" + "b" * 250, "list.c"]
    for name in ["lisa", *names, "lit"]:
        control.create_stream(StreamName=name)
    pages = control.get_paginator("list_streams").paginate(
        StreamNameCondition={"ComparisonOperator": "BEGINS_WITH", "ComparisonValue": "list."}, PaginationConfig={"PageSize": 2})
    assert [[s["StreamName"] for s in page["StreamInfoList"]] for page in pages] == [names[:2], names[2:]]


def test_tags(control):
    name, arn = create(control, Tags={"a": "1", "b": "2"})
    control.tag_stream(StreamName=name, Tags={"c": "3"})
    control.tag_resource(ResourceARN=arn, Tags=[{"Key": "d", "Value": ""}])
    control.untag_stream(StreamARN=arn, TagKeyList=["a"])
    control.untag_resource(ResourceARN=arn, TagKeyList=["b"])
    with refused("TagsPerResourceExceededLimitException"):
        control.tag_stream(StreamName=name, Tags={str(i): "" for i in range(49)})
    assert control.list_tags_for_stream(StreamName=name)["Tags"] == control.list_tags_for_resource(ResourceARN=arn)["Tags"] == {"c": "3", "d": ""}


def test_other_operations_are_rejected_by_name(node, control, archive):
    served = ("Stream", "Streams", "Resource", "Retention", "DataEndpoint", "Fragments", "FragmentList", "Clip", "HLSStreamingSessionURL")
    for client in control, archive, node.client("kinesis-video-signaling"), node.client("kinesis-video-webrtc-storage"):
        for name in client.meta.service_model.operation_names:
            if not name.endswith(served):
                with refused("UnsupportedOperationException") as caught:
                    getattr(client, xform_name(name))()
                assert name in caught.value.response["Error"]["Message"]
    with refused("InvalidArgumentException"):
        create(control, StreamStorageConfiguration={"DefaultStorageTier": "WARM"})


def test_start_selectors(live, archive, recorded):
    name, numbers = recorded
    fifth = archive.list_fragments(StreamName=name)["Fragments"][4]
    with get_media(live, name, "EARLIEST") as payload:
        data = read_through(payload, numbers[-1])
    assert video.tags(data, NUMBER) == numbers == sorted(numbers)
    assert video.tags(data, "AWS_KINESISVIDEO_PRODUCER_TIMESTAMP")[1] == f"{START + 1}.000"
    assert video.tags(data, "ENCODER") == 2 * video.tags(video.encode(), "ENCODER") != []
    for kind, selector, first in [
        ("NOW", {}, 7),
        ("FRAGMENT_NUMBER", {"AfterFragmentNumber": numbers[1]}, 2),
        ("CONTINUATION_TOKEN", {"ContinuationToken": video.tags(data, TOKEN)[2]}, 3),
        ("PRODUCER_TIMESTAMP", {"StartTimestamp": START + 1}, 1),
        ("PRODUCER_TIMESTAMP", {"StartTimestamp": START + 2.5}, 2),
        ("PRODUCER_TIMESTAMP", {"StartTimestamp": START - 30}, 0),
        ("PRODUCER_TIMESTAMP", {"StartTimestamp": START - 59}, 5),
        ("SERVER_TIMESTAMP", {"StartTimestamp": 0}, 0),
        ("SERVER_TIMESTAMP", {"StartTimestamp": fifth["ServerTimestamp"]}, 4),
    ]:
        with get_media(live, name, kind, **selector) as payload:
            assert video.tags(read_through(payload, numbers[-1]), NUMBER) == numbers[first:], (kind, selector)
    for kind in "FRAGMENT_NUMBER", "CONTINUATION_TOKEN", "SERVER_TIMESTAMP":
        with refused("InvalidArgumentException"):
            get_media(live, name, kind)


def test_archived_fragments(node, archive, recorded):
    name, numbers = recorded
    selector = {"FragmentSelectorType": "PRODUCER_TIMESTAMP", "TimestampRange": {"StartTimestamp": START - 58, "EndTimestamp": START + 1}}
    first = archive.list_fragments(StreamName=name, FragmentSelector=selector, MaxResults=3)
    second = archive.list_fragments(StreamName=name, NextToken=first["NextToken"])
    listed = [(f["FragmentNumber"], f["FragmentLengthInMilliseconds"]) for f in first["Fragments"] + second["Fragments"]]
    assert listed == [(number, 1000) for number in numbers[6:] + numbers[:2]] and "NextToken" not in second

    data = archive.get_media_for_fragment_list(StreamName=name, Fragments=numbers[:4])["Payload"].read()
    assert video.frames(data) == video.frames(video.encode())
    with refused("ResourceNotFoundException"):
        archive.get_media_for_fragment_list(StreamName=name, Fragments=[numbers[0], str(int(numbers[-1]) + 1)])

    cloudwatch = node.client("cloudwatch")
    for metric, want in ("PutMedia.Requests", 2), ("PutMedia.IncomingFrames", 80), ("GetMediaForFragmentList.OutgoingFragments", 4):
        found = cloudwatch.get_metric_statistics(
            Namespace="AWS/KinesisVideo", MetricName=metric, Dimensions=[{"Name": "StreamName", "Value": name}],
            StartTime=int(time.time()) - 600, EndTime=int(time.time()) + 120, Period=60, Statistics=["Sum"])
        assert sum(point["Sum"] for point in found["Datapoints"]) == want, metric


def test_live_stream_without_retention_until_it_is_deleted(node, control, live, archive):
    name, arn = create(control, hours=0)
    header, clusters = video.split(video.encode())
    with get_media(live, name, "PRODUCER_TIMESTAMP", StartTimestamp=START + 1) as payload, video.Upload(node.endpoint, name, START) as upload:
        upload.send(header + clusters[0] + clusters[1])
        _, second = (upload.wait("RECEIVED")["FragmentNumber"] for _ in range(2))
        assert video.tags(read_through(payload, second), NUMBER) == [second]
        with refused("NoDataRetentionException"):
            archive.list_fragments(StreamName=name)
        control.delete_stream(StreamARN=arn)
        upload.send(clusters[2])
        assert upload.wait("ERROR")["ErrorId"] == 4008 and not video.persisted(upload.acks)
        with pytest.raises(ResponseStreamingError):
            payload.read()


def test_a_client_that_sends_before_it_reads_gets_the_error(node, recorded):
    assert [ack["ErrorId"] for ack in video.put_media(node.endpoint, recorded[0], b"x" * 20_000_000)] == [4006]
    for start in "soon", "NaN", "-1", "1700000000000":
        with pytest.raises(video.Rejected, match="InvalidArgumentException"):
            video.Upload(node.endpoint, recorded[0], 0, headers={"x-amzn-producer-start-timestamp": start})


@pytest.mark.own_nodes
def test_policies_and_roles_over_tls_in_another_region(tmp_path):
    cert, private, audit, region = str(tmp_path / "cert"), str(tmp_path / "key"), tmp_path / "audit", "eu-west-1"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=127.0.0.1",
                    "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", private, "-out", cert], check=True, capture_output=True)
    with running("--auth", "strict", "--http-tls-cert", cert, "--http-tls-key", private, "--audit-log", str(audit), "--log-level", "debug") as node:
        def client(service, credentials):
            names = "aws_access_key_id", "aws_secret_access_key", "aws_session_token"
            return boto3.client(service, region, endpoint_url=node.endpoint, verify=cert, **dict(zip(names, credentials, strict=False)))

        def policy(action, **more):
            return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": action, **more}]})

        user, operator = ((k["id"], k["secret"]) for k in (key(node, "create", "--output", "json", *more) for more in ([], ["--operator"])))
        control, iam = client("kinesisvideo", user), client("iam", operator)
        (door, arn), (yard, _) = create(control), create(control)
        assert control.get_data_endpoint(StreamName=door, APIName="GET_MEDIA")["DataEndpoint"] == node.endpoint

        role = iam.create_role(RoleName="camera", AssumeRolePolicyDocument=policy("sts:AssumeRole", Principal={"AWS": ACCOUNT}))["Role"]["Arn"]
        iam.put_role_policy(RoleName="camera", PolicyName="put", PolicyDocument=policy("kinesisvideo:PutMedia", Resource=arn))
        iam.attach_role_policy(RoleName="camera", PolicyArn="arn:aws:iam::aws:policy/AmazonKinesisVideoStreamsReadOnlyAccess")
        session = client("sts", operator).assume_role(RoleArn=role, RoleSessionName="door")["Credentials"]
        camera = session["AccessKeyId"], session["SecretAccessKey"], session["SessionToken"]
        options = {"key": camera, "region": region, "ca": cert}
        assert len(video.persisted(video.put_media(node.endpoint, door, video.encode(), time.time(), **options))) == 4
        for name in yard, "missing":
            with pytest.raises(video.Rejected, match="AccessDeniedException"):
                video.Upload(node.endpoint, name, **options)
        with refused("AccessDeniedException"):
            client("kinesisvideo", camera).delete_stream(StreamARN=arn)
        archive = client("kinesis-video-archived-media", camera)
        assert len(archive.list_fragments(StreamName=door)["Fragments"]) == 4
        calls = [(line["msg"], line["resource"], line["outcome"]) for line in map(json.loads, audit.read_text().splitlines())]
        assert ("kinesisvideo:PutMedia", arn, "ok") in calls
