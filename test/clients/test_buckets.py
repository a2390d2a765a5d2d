"""Buckets through boto3 and the AWS CLI. The tests start their own nodes, unless the cluster is external."""

import base64
import datetime
import hashlib
import http.client
import json
import os
import random
import subprocess
import urllib.parse
import zlib
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import boto3
import pytest
from botocore.config import Config
from botocore.exceptions import ClientError
from conftest import ACCOUNT, new_name, refused, until
from nodes import EXTERNAL, running, shared

MIB = 1 << 20
LARGE = random.Random(1).randbytes(9 * MIB)  # above the clients' threshold for multipart
ANYONE = {"id": "AKIAEXAMPLE", "secret": "any"}
GUEST = "111111111111"
SESSION = boto3.session.Session()


def client(endpoint, key=ANYONE, service="s3", region="us-east-1", verify=None, attempts=1, **config):
    config = Config(retries={"total_max_attempts": attempts}, parameter_validation=False, **config)
    return SESSION.client(service, endpoint_url=endpoint, region_name=region, verify=verify, config=config,
                          aws_access_key_id=key["id"], aws_secret_access_key=key["secret"], aws_session_token=key.get("sessionToken"))


def runnel(node, *arguments):
    return subprocess.run([os.environ["RUNNEL"], *arguments, "--endpoint", node.grpc], check=True, capture_output=True, text=True).stdout


def new_key(node, *flags, action=("s3:*", "firehose:*"), resource="*"):
    policy = Path(node.directory, "policy")
    policy.write_text(json.dumps({"Statement": [{"Effect": "Allow", "Action": action, "Resource": resource}]}))
    return json.loads(runnel(node, "key", "create", "--user", new_name("user"), "--policy", policy, "--output", "json", *flags))


def files(node):
    return Path(node.directory, "data", "delivery")


def keys(s3, bucket, **more):
    return [o["Key"] for o in s3.list_objects_v2(Bucket=bucket, **more).get("Contents", [])]


def content(s3, bucket, key, **more):
    return s3.get_object(Bucket=bucket, Key=key, **more)["Body"].read()


def crc32(data):
    return base64.b64encode(zlib.crc32(data).to_bytes(4, "big")).decode()


def begin(url, method="GET", body=None, headers=None):
    """Sends a request. Without TLS it goes to the loopback address, whatever the URL's host is."""
    parts = urllib.parse.urlsplit(url)
    if parts.scheme == "https":
        connection = http.client.HTTPSConnection(parts.netloc, timeout=120)
    else:
        connection = http.client.HTTPConnection("127.0.0.1", parts.port, timeout=120)
    connection.request(method, f"{parts.path}?{parts.query}", body, {"Host": parts.netloc} | (headers or {}))
    return connection


def fetch(*arguments, **more):
    connection = begin(*arguments, **more)
    response = connection.getresponse()
    response.body = response.read()
    connection.close()
    return response


def deliver(firehose, bucket):
    name = new_name()
    firehose.create_delivery_stream(DeliveryStreamName=name, ExtendedS3DestinationConfiguration={
        "BucketARN": f"arn:aws:s3:::{bucket}", "RoleARN": f"arn:aws:iam::{ACCOUNT}:role/any", "BufferingHints": {"IntervalInSeconds": 0, "SizeInMBs": 1}})
    until(lambda: firehose.describe_delivery_stream(DeliveryStreamName=name)["DeliveryStreamDescription"]["DeliveryStreamStatus"] == "ACTIVE")
    firehose.put_record(DeliveryStreamName=name, Record={"Data": b"delivered"})


@pytest.fixture(scope="module")
def strict(tmp_path_factory):
    audit = tmp_path_factory.mktemp("audit") / "log"
    with shared("--auth", "strict", "--audit-log", str(audit), "--quotas", "off") as node:
        node.audit, node.admin = audit, new_key(node, "--session", "--expires", "1h")
        yield node


@pytest.fixture(scope="module")
def s3(strict):
    return client(strict.endpoint, strict.admin)


@pytest.fixture
def bucket(s3):
    name = new_name("bucket")
    s3.create_bucket(Bucket=name)
    return name


def test_objects(strict, s3, bucket):
    key = "year=2026/a b+c&<é>%2F?.html"
    at = {"Bucket": bucket, "Key": key}
    etag = s3.put_object(**at, Body=b"0123456789", ContentType="text/html", Metadata={"some_name": "v"}, Tagging="a=b")["ETag"]
    assert etag == f'"{hashlib.md5(b"0123456789").hexdigest()}"'
    if not EXTERNAL:
        assert (files(strict) / bucket / key).read_bytes() == b"0123456789"
    head = s3.head_object(**at, ChecksumMode="ENABLED")
    assert (head["ContentType"], head["Metadata"], head["ChecksumCRC32"]) == ("text/html", {"some_name": "v"}, crc32(b"0123456789"))
    assert head["ResponseMetadata"]["HTTPHeaders"]["content-security-policy"] == "sandbox"
    for asked, want in {"2-4": b"234", "-2": b"89", "7-9223372036854775806": b"789"}.items():
        assert content(s3, bucket, key, Range="bytes=" + asked, IfMatch=etag) == want
    for code, more in [("InvalidRange", {"Range": "bytes=10-"}), ("304", {"IfNoneMatch": etag}), ("304", {"IfModifiedSince": head["LastModified"]}),
                       ("PreconditionFailed", {"IfMatch": "x"}), ("PreconditionFailed", {"IfUnmodifiedSince": datetime.datetime(2000, 1, 1, tzinfo=datetime.UTC)})]:
        with refused(code):
            s3.get_object(**at, **more)

    s3.put_object(Bucket=bucket, Key="folder/", Body=b"")
    s3.copy_object(Bucket=bucket, Key="copy", CopySource=at)
    assert s3.head_object(Bucket=bucket, Key="copy")["Metadata"] == {"some_name": "v"}
    assert s3.get_object_tagging(Bucket=bucket, Key="copy")["TagSet"] == [{"Key": "a", "Value": "b"}]
    assert content(s3, bucket, "folder/") == b""
    for operation, member in {"list_objects": "Contents", "list_objects_v2": "Contents", "list_object_versions": "Versions"}.items():
        pages = s3.get_paginator(operation).paginate(Bucket=bucket, PaginationConfig={"PageSize": 1})
        assert [o["Key"] for page in pages for o in page[member]] == ["copy", "folder/", key]
    with refused("BucketNotEmpty"):
        s3.delete_bucket(Bucket=bucket)
    assert len(s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": k, "VersionId": "null"} for k in keys(s3, bucket)]})["Deleted"]) == 3
    s3.delete_bucket(Bucket=bucket)
    with refused("NoSuchBucket"):
        keys(s3, bucket)


def test_bad_input_changes_nothing(s3, bucket):
    at = {"Bucket": bucket, "Key": "a/b"}
    s3.put_object(**at, Body=b"old")
    for code, more in [
        ("InvalidArgument", {"Key": "../x"}), ("InvalidArgument", {"Key": "a//c"}), ("InvalidArgument", {"Key": "c\n"}), ("InvalidArgument", {"Key": "c/"}),
        ("KeyTooLongError", {"Key": "c/" * 600 + "c"}), ("KeyConflict", {"Key": "a"}), ("KeyConflict", {"Key": "a/b/c"}),
        ("BadDigest", {"ChecksumCRC32": crc32(b"other")}), ("BadDigest", {"ContentMD5": "A" * 22 + "=="}), ("InvalidDigest", {"ContentMD5": "x"}),
        ("PreconditionFailed", {"IfNoneMatch": "*"}), ("PreconditionFailed", {"IfMatch": '""'}), ("NoSuchKey", {"Key": "c", "IfMatch": "x"}),
        ("MetadataTooLarge", {"Metadata": {"k": "v" * 2048}}), ("InvalidTag", {"Tagging": "a=1&a=2"}), ("AccessDenied", {"ExpectedBucketOwner": GUEST}),
        ("NotImplemented", {"SSECustomerAlgorithm": "AES256"}), ("NotImplemented", {"ACL": "public-read"}), ("NotImplemented", {"WriteOffsetBytes": 3}),
    ]:
        with refused(code):
            s3.put_object(**at | more, Body=b"new")
    for call in [lambda: s3.put_object_acl(**at, ACL="public-read"), lambda: s3.delete_bucket_website(Bucket=bucket), lambda: s3.restore_object(**at),
                 lambda: s3.put_bucket_notification_configuration(Bucket=bucket, NotificationConfiguration={"EventBridgeConfiguration": {}})]:
        with refused("NotImplemented"):
            call()
    with refused("InvalidBucketName"):
        s3.create_bucket(Bucket=".s3")
    with refused("NoSuchBucket"):
        keys(s3, ".s3")
    assert (keys(s3, bucket), content(s3, bucket, "a/b")) == (["a/b"], b"old")


def test_multipart(s3, bucket):
    s3.put_object(Bucket=bucket, Key="source", Body=b"0123456789")
    at = {"Bucket": bucket, "Key": "large"}
    upload = at | {"UploadId": s3.create_multipart_upload(**at, ChecksumAlgorithm="CRC32", ChecksumType="FULL_OBJECT")["UploadId"]}
    other = s3.create_multipart_upload(**at)["UploadId"]
    s3.upload_part(**upload, PartNumber=1, Body=LARGE)
    last = 2 if EXTERNAL else 7  # SeaweedFS cannot return parts by number if the numbers have gaps
    s3.upload_part_copy(**upload, PartNumber=last, CopySource=f"{bucket}/source", CopySourceRange="bytes=1-3")
    one = {"PaginationConfig": {"PageSize": 1}}
    assert list(s3.get_paginator("list_multipart_uploads").paginate(Bucket=bucket, **one).search("Uploads[].UploadId")) == [upload["UploadId"], other]
    parts = list(s3.get_paginator("list_parts").paginate(**upload, **one).search("Parts[].{PartNumber: PartNumber, ETag: ETag}"))
    assert keys(s3, bucket) == ["source"]
    with refused("BadDigest"):
        s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts}, ChecksumCRC32=crc32(b""))
    done = s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts}, ChecksumCRC32=crc32(LARGE + b"123"))
    assert done["ETag"] == f'"{hashlib.md5(hashlib.md5(LARGE).digest() + hashlib.md5(b"123").digest()).hexdigest()}-2"'
    assert content(s3, bucket, "large") == LARGE + b"123"
    assert content(s3, bucket, "large", PartNumber=2) == b"123"
    s3.abort_multipart_upload(**at, UploadId=other)
    assert "Uploads" not in s3.list_multipart_uploads(Bucket=bucket)


@pytest.mark.parametrize("style", ["path", pytest.param("virtual", marks=pytest.mark.own_nodes)])
@pytest.mark.parametrize("version", [None, "s3v4"])  # boto3's default is Signature Version 2
def test_presigned_urls(strict, bucket, version, style):
    signer = client(strict.endpoint.replace("127.0.0.1", "localhost"), strict.admin, signature_version=version, s3={"addressing_style": style})
    at = {"Bucket": bucket, "Key": "_a b/é"}
    put = signer.generate_presigned_url("put_object", at | {"ContentType": "text/csv", "Metadata": {"k": "v"}})
    headers = {"Content-Type": "text/csv", "x-amz-meta-k": "v"}
    assert fetch(put, "PUT", b"data", headers).status == 200
    get = signer.generate_presigned_url("get_object", at | {"ResponseContentDisposition": "attachment; filename=a b"})
    response = fetch(get)
    assert (response.body, response.getheader("Content-Disposition"), response.getheader("x-amz-meta-k")) == (b"data", "attachment; filename=a b", "v")
    assert fetch(get, "DELETE").status == fetch(get.replace("/_a", "/_b")).status == fetch(get.split("?")[0]).status == 403
    assert fetch(put + "&x-amz-tagging=a", "PUT", b"", headers).status == fetch(put, "PUT", b"", headers | {"x-amz-copy-source": "b/k"}).status == 403
    expired = signer.generate_presigned_url("get_object", at, ExpiresIn=0)
    until(lambda: b"Request has expired" in fetch(expired).body)
    page = {"Origin": "http://localhost:3000"}
    assert fetch(put, "OPTIONS", headers=page | {"Access-Control-Request-Method": "PUT"}).getheader("Access-Control-Allow-Methods") == "PUT"
    assert fetch(get, headers=page).getheader("Access-Control-Expose-Headers") == "*"


def test_policies_and_audit(strict, s3, bucket):
    user = client(strict.endpoint, new_key(strict, action=["s3:GetObject", "s3:PutObject", "s3:DeleteObject"], resource=f"arn:aws:s3:::{bucket}/mine/*"))
    s3.put_object(Bucket=bucket, Key="secret", Body=b"s")
    mine = {"Bucket": bucket, "Key": "mine/a"}
    user.put_object(**mine, Body=b"a")
    upload = user.create_multipart_upload(**mine)["UploadId"]
    for call in [user.list_buckets, lambda: keys(user, bucket), lambda: content(user, bucket, "secret"), lambda: user.put_object(**mine, Tagging="a=b"),
                 lambda: user.copy_object(**mine, CopySource=f"{bucket}/secret"),
                 lambda: user.upload_part_copy(**mine, UploadId=upload, PartNumber=1, CopySource=f"{bucket}/secret")]:
        with refused("AccessDenied"):
            call()
    with refused("InvalidArgument"):
        user.copy_object(**mine, CopySource=f"{bucket}/mine/../secret")
    result = user.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": "secret"}, {"Key": "mine/a"}]})
    assert ([(e["Key"], e["Code"]) for e in result["Errors"]], result["Deleted"]) == ([("secret", "AccessDenied")], [{"Key": "mine/a"}])
    assert keys(s3, bucket) == ["secret"]
    if EXTERNAL:
        return
    lines = [json.loads(line) for line in strict.audit.read_text().split("\n")[:-1]]
    deletions = {(line["resource"], line["outcome"]) for line in lines if line["msg"] == "s3:DeleteObject"}
    assert {(f"arn:aws:s3:::{bucket}/secret", "AccessDenied"), (f"arn:aws:s3:::{bucket}/mine/a", "ok")} <= deletions


def test_owners_agree_with_delivery(strict, s3, bucket):
    key = new_key(strict, "--for-account", GUEST)
    guest, firehose = client(strict.endpoint, key, region="us-west-2"), client(strict.endpoint, key, "firehose", "us-west-2")
    with refused("BucketAlreadyExists"):
        guest.create_bucket(Bucket=bucket)
    with refused("AccessDeniedException"):
        deliver(firehose, bucket)  # although it is empty
    deliver(firehose, "never-created")
    until(lambda: [b["Name"] for b in guest.list_buckets()["Buckets"]] == ["never-created"])
    delivered = until(lambda: keys(guest, "never-created"))[0]
    assert content(guest, "never-created", delivered) == b"delivered"
    for call in [lambda: keys(guest, bucket), lambda: keys(s3, "never-created"),
                 lambda: s3.copy_object(Bucket=bucket, Key="k", CopySource=f"never-created/{delivered}")]:
        with refused("AccessDenied"):
            call()
    if not EXTERNAL:  # in an object store, the delivery stream has created it
        guest.create_bucket(Bucket="never-created")
    with refused("BucketAlreadyOwnedByYou"):
        guest.create_bucket(Bucket="never-created")
    guest.delete_object(Bucket="never-created", Key=delivered)
    guest.delete_bucket(Bucket="never-created")
    with refused("BucketAlreadyExists"):
        s3.create_bucket(Bucket="never-created")  # the guest still delivers to it


@pytest.mark.own_nodes
def test_a_folder_is_a_bucket_of_the_cluster(strict, s3):
    key = new_key(strict, "--for-account", GUEST)
    guest, firehose = client(strict.endpoint, key, region="us-west-2"), client(strict.endpoint, key, "firehose", "us-west-2")
    (files(strict) / "By-Hand").mkdir()
    (files(strict) / "By-Hand" / "file").touch()
    with refused("BucketAlreadyExists"):
        guest.create_bucket(Bucket="by-hand")
    with refused("AccessDeniedException"):
        deliver(firehose, "by-hand")
    assert keys(s3, "By-Hand") == ["file"]


def test_aws_cli(strict, tmp_path):
    source, target = tmp_path / "source", tmp_path / "target"
    (source / "sub").mkdir(parents=True)
    (source / "sub" / "a b.txt").write_text("small")
    (source / "empty").touch()
    (source / "large").write_bytes(LARGE)
    for path in source.rglob("*"):
        os.utime(path, (1e9, 1e9))
    commands = {
        "mb": ["s3://cli"], "sync up": [source, "s3://cli/in"], "sync again": [source, "s3://cli/in"], "cp": ["s3://cli/in/large", "s3://cli/copy"],
        "sync down": ["s3://cli", target], "ls": ["s3://cli"], "presign": ["s3://cli/copy"], "rm": ["--recursive", "s3://cli/in"], "ls again": ["s3://cli"],
    }
    lines = [json.dumps(["--endpoint-url", strict.endpoint, "s3", name.split()[0], *map(str, rest)]) for name, rest in commands.items()]
    key = new_key(strict)
    output = subprocess.run([os.environ["RUNNEL_AWS_PYTHON"], Path(__file__).with_name("cli.py")], input="\n".join(lines), capture_output=True, text=True,
                            check=True, env=os.environ | {"AWS_ACCESS_KEY_ID": key["id"], "AWS_SECRET_ACCESS_KEY": key["secret"]}).stdout
    said = {}
    for name, line in zip(commands, output.splitlines()[1:], strict=True):
        code, said[name], errors = json.loads(line)
        assert code == 0, (name, errors)
    assert "upload" in said["sync up"] and said["sync again"] == ""
    assert "PRE in/" in said["ls"] and said["ls again"].split()[2:] == [str(len(LARGE)), "copy"]
    assert (target / "copy").read_bytes() == fetch(said["presign"].strip()).body == LARGE
    assert (target / "in" / "sub" / "a b.txt").read_text() == "small"


@pytest.mark.own_nodes
def test_tls(tmp_path):
    cert, private = str(tmp_path / "cert"), str(tmp_path / "key")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=127.0.0.1",
                    "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", private, "-out", cert], check=True, capture_output=True)
    with running("--auth", "strict", "--http-tls-cert", cert, "--http-tls-key", private) as node:
        s3 = client(node.endpoint, new_key(node), verify=cert)  # sends aws-chunked bodies with a trailer
        s3.create_bucket(Bucket="tls")
        for body in b"", LARGE:
            assert s3.put_object(Bucket="tls", Key="k", Body=body, ContentEncoding="br")["ChecksumCRC32"] == crc32(body)
            assert content(s3, "tls", "k") == body
        assert s3.head_object(Bucket="tls", Key="k")["ContentEncoding"] == "br"
        s3.upload_file(files(node) / "tls" / "k", "tls", "parts")
        assert content(s3, "tls", "parts") == LARGE


@pytest.mark.own_nodes
def test_interrupted_uploads():
    with running() as node:
        s3, at = client(node.endpoint), {"Bucket": "crash", "Key": "k"}
        s3.create_bucket(Bucket="crash")
        s3.put_object(**at, Body=b"old", Metadata={"is": "old"})
        upload = at | {"UploadId": s3.create_multipart_upload(**at)["UploadId"]}
        part = {"PartNumber": 1, "ETag": s3.upload_part(**upload, PartNumber=1, Body=b"part")["ETag"]}
        temporary = files(node) / ".s3" / "tmp"
        for kill in False, True:
            connection = begin(s3.generate_presigned_url("put_object", at), "PUT", LARGE[:MIB], {"Content-Length": str(2 * MIB)})
            until(lambda: any(f.stat().st_size for f in temporary.iterdir()))
            assert os.listdir(files(node) / "crash") == ["k"]
            if kill:
                node.kill()
                node.start()
                s3 = client(node.endpoint)
            connection.close()
            until(lambda: not any(temporary.iterdir()))
            assert (content(s3, "crash", "k"), s3.head_object(**at)["Metadata"]) == (b"old", {"is": "old"})
        s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [part]})
        assert content(s3, "crash", "k") == b"part"


@pytest.mark.own_nodes
def test_three_nodes():
    with running("--nodes", "3") as cluster:
        nodes = [client(endpoint, attempts=10) for endpoint in cluster.endpoints]
        at = {"Bucket": "shared", "Key": "counter"}
        nodes[0].create_bucket(Bucket="shared")
        upload = at | {"UploadId": nodes[1].create_multipart_upload(**at)["UploadId"]}
        part = {"PartNumber": 1, "ETag": nodes[2].upload_part(**upload, PartNumber=1, Body=b"0")["ETag"]}
        nodes[0].complete_multipart_upload(**upload, MultipartUpload={"Parts": [part]})

        def increment(s3):
            while True:
                old = s3.get_object(**at)
                try:
                    return s3.put_object(**at, Body=str(int(old["Body"].read()) + 1), IfMatch=old["ETag"])
                except ClientError as e:
                    assert e.response["Error"]["Code"] == "PreconditionFailed"

        with ThreadPoolExecutor(3) as pool:
            list(pool.map(increment, nodes * 10))
        assert [content(s3, "shared", "counter") for s3 in nodes] == [b"30"] * 3


@pytest.mark.own_nodes
def test_definitions_survive_a_backup(strict, tmp_path):
    key, tags = new_key(strict, "--for-account", "222222222222"), [{"Key": "team", "Value": "a"}]
    client(strict.endpoint, key, region="us-west-2").create_bucket(Bucket="kept", CreateBucketConfiguration={"LocationConstraint": "us-west-2", "Tags": tags})
    runnel(strict, "backup", tmp_path / "backup")
    subprocess.run([os.environ["RUNNEL"], "restore", tmp_path / "backup", "--data-dir", tmp_path / "data"], check=True, capture_output=True)
    with running("--data-dir", tmp_path / "data", "--delivery-to", tmp_path / "new") as node:
        s3 = client(node.endpoint, {"id": "222222222222", "secret": "any"})
        assert [(b["Name"], b["BucketRegion"]) for b in s3.list_buckets()["Buckets"]] == [("kept", "us-west-2")]
        assert s3.get_bucket_tagging(Bucket="kept")["TagSet"] == tags
        s3.put_object(Bucket="kept", Key="k")
        assert keys(s3, "kept") == ["k"]


@pytest.mark.own_nodes
def test_the_data_directory_is_no_bucket(tmp_path):
    with running("--data-dir", tmp_path / "data", "--delivery-to", tmp_path) as node, refused("NotImplemented") as caught:
        keys(client(node.endpoint), "data")
    assert "--data-dir" in str(caught.value)


@pytest.mark.own_nodes
def test_remote_buckets():
    with running() as store, running("--delivery-to", f"s3://?region=us-east-1&endpoint={store.endpoint}") as node:
        with refused("NotImplemented") as caught:
            client(node.endpoint).create_bucket(Bucket="remote")
        assert store.endpoint in str(caught.value)
        s3 = client(store.endpoint)
        s3.create_bucket(Bucket="remote")
        deliver(client(node.endpoint, service="firehose"), "remote")
        assert content(s3, "remote", until(lambda: keys(s3, "remote"))[0]) == b"delivered"
