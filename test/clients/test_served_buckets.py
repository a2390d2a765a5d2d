"""The S3 API over a real object store, SeaweedFS, with TLS and strict auth. The tests start their own nodes."""

import gzip
import http.client
import io
import json
import os
import random
import ssl
import subprocess
import types
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

import jmespath
import pytest
from botocore.exceptions import ClientError
from conftest import ACCOUNT, new_name, refused, until
from nodes import cluster, free_ports, running
from seaweedfs import seaweedfs
from test_buckets import (
    GUEST,
    LARGE,
    client,
    content,
    crc32,
    deliver,
    keys,
    new_key,
    runnel,
)

pytestmark = pytest.mark.own_nodes
SECRET = b"tiered records"


def run(*arguments):
    return subprocess.run([os.environ["RUNNEL"], *map(str, arguments)], capture_output=True, text=True, check=False)


@pytest.fixture(scope="module")
def store():
    """The bucket "shared" has the served folders below lake/, and the tier beside them."""
    with seaweedfs("shared") as s3:
        s3.put_object(Bucket="shared", Key="tier/secret", Body=SECRET)
        s3.parameters = f"?region=us-east-1&endpoint={s3.meta.endpoint_url}"
        yield s3


@pytest.fixture(scope="module")
def tls(tmp_path_factory):
    folder = tmp_path_factory.mktemp("tls")
    subprocess.run([os.environ["RUNNEL"], "cert", "cluster", "127.0.0.1"], cwd=folder, check=True, capture_output=True)
    certs = folder / "certs"
    return types.SimpleNamespace(ca=str(certs / "ca.crt"), flags=("--http-tls-cert", certs / "server-127.0.0.1.crt", "--http-tls-key", certs / "server-127.0.0.1.key"))


@pytest.fixture(scope="module", params=["buckets", "folders"])
def served(request, store, tls):
    real = request.param == "buckets"
    flags = ("--delivery-to", ("s3://" if real else "s3://shared/lake") + store.parameters, "--tier-to", "s3://shared/tier" + store.parameters)
    with running("--auth", "strict", "--serve-buckets", "--accept-unkept", "none", *flags, *tls.flags) as node:
        node.real, node.admin = real, new_key(node, action=("s3:*", "firehose:*", "athena:*", "glue:*", "kinesis:*"))
        node.connect = lambda key=node.admin, service="s3", **more: client(node.endpoint, key, service, verify=tls.ca, **more)
        node.in_store = lambda bucket, key: {"Bucket": bucket, "Key": key} if real else {"Bucket": "shared", "Key": f"lake/{bucket}/{key}"}
        node.s3 = node.connect()
        node.bucket = new_name("bucket")  # SeaweedFS allocates volumes for each bucket, so the tests share one
        node.s3.create_bucket(Bucket=node.bucket)
        yield node


@pytest.fixture
def at(served):
    return {"Bucket": served.bucket, "Key": new_name("key")}


def test_objects(served, store, at, tmp_path):
    s3 = served.s3
    at["Key"] += "/year=2026/a b+c&<é>%2F%2e%2e?.html"
    body = gzip.compress(b"0123456789")
    etag = s3.put_object(**at, Body=body, ContentType="text/html", ContentEncoding="gzip", Metadata={"some_name": "v"}, Tagging="a=b%20c")["ETag"]
    assert store.head_object(**served.in_store(*at.values()))["ETag"] == etag
    head = s3.head_object(**at, ChecksumMode="ENABLED")
    assert [head[name] for name in ("ContentType", "ContentEncoding", "Metadata", "ChecksumCRC32")] == ["text/html", "gzip", {"some_name": "v"}, crc32(body)]
    assert head["ResponseMetadata"]["HTTPHeaders"]["content-security-policy"] == "sandbox"
    for asked, want in {"bytes=2-4": body[2:5], "bytes=-2": body[-2:], "bytes=7-99999999999999999999": body[7:], "bytes=4-2": body}.items():
        assert content(s3, *at.values(), Range=asked, IfMatch=etag) == want
    for code, more in [("InvalidRange", {"Range": "bytes=99-"}), ("304", {"IfNoneMatch": etag}), ("PreconditionFailed", {"IfMatch": "x"}),
                       ("InvalidPartNumber", {"PartNumber": 2}), ("NoSuchKey", {"Key": at["Key"].rpartition("/")[0]})]:
        with refused(code):
            s3.get_object(**at | more)
    copy = at | {"Key": at["Key"] + "2"}
    s3.copy_object(**copy, CopySource=at)
    assert (content(s3, *copy.values()), s3.head_object(**copy)["Metadata"]) == (body, {"some_name": "v"})
    assert s3.get_object_tagging(**copy)["TagSet"] == [{"Key": "a", "Value": "b c"}]
    s3.delete_object(Bucket=at["Bucket"], Key=at["Key"].partition("/")[0])  # a folder in SeaweedFS
    assert keys(s3, at["Bucket"], Prefix=at["Key"]) == [at["Key"], copy["Key"]]
    (tmp_path / "key").write_text(json.dumps(served.admin))
    s3.put_object(**copy, Body=b"0123456789" * 60_000)  # three reads through gRPC, as the console makes them
    assert runnel(served, "bucket", "cat", "/".join(copy.values()), "--key", tmp_path / "key") == "0123456789" * 60_000
    assert "html2" in runnel(served, "bucket", "ls", f"{at['Bucket']}/{at['Key']}", "--key", tmp_path / "key")
    for body in b"", LARGE:  # with a checksum in the trailer
        assert s3.put_object(**at, Body=body)["ChecksumCRC32"] == crc32(body)
        assert content(s3, *at.values()) == body


@pytest.mark.parametrize("new", [b"new", LARGE], ids=["small", "streamed"])
def test_a_rejected_upload_changes_nothing(served, at, new):
    s3 = served.s3
    etag = s3.put_object(**at, Body=b"old")["ETag"]
    for code, more in [("BadDigest", {"ChecksumCRC32": crc32(b"other")}), ("BadDigest", {"ContentMD5": "A" * 22 + "=="}),
                       ("PreconditionFailed", {"IfNoneMatch": "*"}), ("PreconditionFailed", {"IfMatch": "x"}),
                       ("InvalidArgument", {"Metadata": {"runnel": "checksum=x"}}), ("InvalidArgument", {"Key": "folder/"})]:
        with refused(code):
            s3.put_object(**at | more, Body=new)
    with refused("PreconditionFailed"):
        s3.delete_object(**at, IfMatch="x")
    assert content(s3, *at.values()) == b"old"
    s3.put_object(**at, Body=new, IfMatch=etag)
    assert content(s3, *at.values()) == new


def test_multipart(served, at):
    s3, source = served.s3, at | {"Key": at["Key"] + "-source"}
    s3.put_object(**source, Body=b"0123456789")
    upload = at | {"UploadId": s3.create_multipart_upload(**at, ChecksumAlgorithm="CRC32", ChecksumType="FULL_OBJECT", Metadata={"k": "v"})["UploadId"]}
    other = source | {"UploadId": s3.create_multipart_upload(**source)["UploadId"]}
    s3.upload_part(**upload, PartNumber=1, Body=b"replaced")
    s3.upload_part(**upload, PartNumber=1, Body=LARGE)
    s3.upload_part_copy(**upload, PartNumber=7, CopySource=source, CopySourceRange="bytes=1-3")
    one = {"PaginationConfig": {"PageSize": 1}}
    uploads = s3.get_paginator("list_multipart_uploads").paginate(Bucket=at["Bucket"], Prefix=at["Key"], **one)
    assert list(uploads.search("Uploads[].UploadId")) == [upload["UploadId"], other["UploadId"]]
    parts = list(s3.get_paginator("list_parts").paginate(**upload, **one).search("Parts[].{PartNumber: PartNumber, ETag: ETag, ChecksumCRC32: ChecksumCRC32}"))
    assert [p["ChecksumCRC32"] for p in parts] == [crc32(LARGE), crc32(b"123")]
    for code, more in [("BadDigest", {"ChecksumCRC32": crc32(b"")}), ("InvalidPartOrder", {"MultipartUpload": {"Parts": parts[::-1]}}),
                       ("InvalidPart", {"MultipartUpload": {"Parts": [parts[0] | {"ChecksumCRC32": crc32(b"")}]}}), ("NoSuchUpload", {"Key": source["Key"]})]:
        with refused(code):
            s3.complete_multipart_upload(**upload | {"MultipartUpload": {"Parts": parts}} | more)
    for _ in range(2):  # as after a lost response
        s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts}, ChecksumCRC32=crc32(LARGE + b"123"), IfNoneMatch="*")
    assert (content(s3, *at.values()), s3.head_object(**at)["Metadata"]) == (LARGE + b"123", {"k": "v"})
    with refused("NotImplemented"):  # the parts were 1 and 7
        content(s3, *at.values(), PartNumber=2)
    s3.upload_fileobj(io.BytesIO(LARGE), *at.values())
    assert content(s3, *at.values(), PartNumber=2) == LARGE[8 << 20:]
    part = {"PartNumber": 1, "ETag": s3.upload_part(**other, PartNumber=1, Body=b"late")["ETag"]}
    with refused("PreconditionFailed"):
        s3.complete_multipart_upload(**other, MultipartUpload={"Parts": [part]}, IfNoneMatch="*")
    s3.abort_multipart_upload(**other)
    assert "Uploads" not in s3.list_multipart_uploads(Bucket=at["Bucket"], Prefix=at["Key"])


def is_old(store):
    """Reports whether the store is a release of SeaweedFS whose listings the node has to correct."""
    release = store.list_buckets()["ResponseMetadata"]["HTTPHeaders"]["server"].split()[-1]
    return [*map(int, release.split("."))] < [4, 53]


def new_versioned_bucket(s3):
    bucket = new_name("versioned")
    s3.create_bucket(Bucket=bucket)
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    return bucket


def test_listings_are_complete_and_in_order(served, at):
    check_listings(served.s3, at["Bucket"], at["Key"] + "/", versioned=False)
    if served.real:
        check_listings(served.s3, new_versioned_bucket(served.s3), "", versioned=True)


def check_listings(s3, bucket, root, versioned):
    draw = random.Random(1)
    names = {"/".join(draw.choices(["a", "ab", "a-b", "a-b.c", "b"], k=draw.randrange(3)) + [draw.choice(["a.x", "ab.x", "c"])]) for _ in range(40)} | {"b/", "empty/"}
    names |= {"c/z/k", "c/z/k-2", "c/z/k.txt"}
    names -= {"c"}
    deleted = ["a/deleted/k", *(name for i in range(6) for name in (f"c/{i}/k", f"c/z/{i}"))]  # more than a page's margin in an old SeaweedFS
    for name in *names, *deleted:
        s3.put_object(Bucket=bucket, Key=root + name)
    for name in deleted:
        s3.delete_object(Bucket=bucket, Key=root + name)
    for folder in "a", "a/", "a/deleted/", "b":
        with refused("NoSuchKey"):
            content(s3, bucket, root + folder)
    for prefix in "", "a", "a/", "a/a", "b/", "c/", "c/z/", "none/":
        for delimiter in "", "/", "-":
            for operation, size in ("list_objects", 1), ("list_objects_v2", 3), ("list_objects_v2", 1000), ("list_object_versions", 2):
                stored = {*names, *deleted} if versioned and operation == "list_object_versions" else names
                want = {root + prefix + "".join(name[len(prefix):].partition(delimiter or "\0")[:2]) for name in stored if name.startswith(prefix)}
                pages = s3.get_paginator(operation).paginate(Bucket=bucket, Prefix=root + prefix, Delimiter=delimiter, PaginationConfig={"PageSize": size})
                listed = [sorted(jmespath.search("[Contents[].Key, Versions[].Key, CommonPrefixes[].Prefix][]", page)) for page in pages]
                got = [key for page in listed for key in page]
                assert all(listed[:-1]) or operation == "list_object_versions", "a page before the last is empty"
                assert got == sorted(want), (prefix, delimiter, operation, size, versioned)


@pytest.mark.parametrize("served", ["buckets"], indirect=True)
def test_a_listing_of_many_versions_is_complete_or_fails(served, store):
    bucket = new_versioned_bucket(served.s3)
    names = [f"many/{i:03}{suffix}" for i in range(501) for suffix in ("", ".txt")]
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda name: store.put_object(Bucket=bucket, Key=name), names))

    def listed(operation, prefix):
        return list(served.s3.get_paginator(operation).paginate(Bucket=bucket, Prefix=prefix).search("[Versions, Contents][].Key"))

    for operation in "list_object_versions", "list_objects_v2":
        assert listed(operation, "many/1") == names[200:400]
        if is_old(store):
            with pytest.raises(ClientError, match="more than 1000 versions"):
                listed(operation, "")
        else:
            assert listed(operation, "") == names
    for name in names[:4]:
        served.s3.delete_object(Bucket=bucket, Key=name)
    served.s3.put_object(Bucket=bucket, Key="many/new")  # an upload needs no listing of its folder


@pytest.mark.parametrize("served", ["buckets"], indirect=True)
def test_listings_while_versioning_is_suspended(served):
    s3, bucket = served.s3, new_name("suspended")
    s3.create_bucket(Bucket=bucket)
    for status, names in (None, "a b empty"), ("Enabled", "b c c c d d e"), ("Suspended", "c d f"):
        if status:
            s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": status})
        for name in names.split():
            s3.put_object(Bucket=bucket, Key=name, Body="" if name == "empty" else str(status))
    s3.delete_object(Bucket=bucket, Key="d")
    want = {"a": "None", "b": "Enabled", "c": "Suspended", "e": "Enabled", "empty": "", "f": "Suspended"}
    assert {name: content(s3, bucket, name).decode() for name in want} == want
    for size in 1, 2, 1000:
        pages = s3.get_paginator("list_objects_v2").paginate(Bucket=bucket, PaginationConfig={"PageSize": size})
        assert list(pages.search("Contents[].[Key, Size] || `[]`")) == [[name, len(body)] for name, body in want.items()], size


def check_clashing_uploads(first, second, bucket, root):
    """Uploads a key and a key below it at the same time. At most one may succeed."""

    def stores(s3, key):
        try:
            return s3.put_object(Bucket=bucket, Key=key, Body=b"x")
        except ClientError as error:
            assert error.response["Error"]["Code"] == "KeyConflict"
            return None

    winners = []
    with ThreadPoolExecutor(2) as pool:
        for i in range(20):
            pair = [f"{root}-{i:02}", f"{root}-{i:02}/below"]
            stored = [key for key, result in zip(pair, pool.map(stores, (first, second), pair), strict=True) if result]
            assert keys(first, bucket, Prefix=pair[0]) == stored != pair
            winners += stored
    assert winners


def test_uploads_of_clashing_keys(served, tls, at):
    s3, below = served.s3, at | {"Key": at["Key"] + "/below"}
    late = begin_upload(s3, tls, below, len(LARGE))
    with refused("KeyConflict"):
        s3.put_object(**at)
    late.send(LARGE)
    assert (late.getresponse().status, content(s3, *below.values())) == (200, LARGE)
    check_clashing_uploads(s3, s3, *at.values())

    with ThreadPoolExecutor(1) as pool:  # uploads that fail in any case do not disturb the others
        doomed = [pool.submit(s3.put_object, **at) for _ in range(40)]
        while not doomed[-1].done():
            s3.put_object(**below)
    assert all("KeyConflict" in str(upload.exception()) for upload in doomed)


def test_clients_cannot_leave_their_buckets(served, store, at):
    s3, bucket = served.s3, at["Bucket"]
    up = ["..", "..", "tier", "secret"] if not served.real else ["..", "shared", "tier", "secret"]
    for key in ["/".join(up), "\\".join(up), "a/" + "\\".join(["..", *up]), "/" + "/".join(up), ".uploads/x", "k.versions/v_1", "k.versions"]:
        for call in [s3.get_object, s3.put_object, s3.delete_object, s3.create_multipart_upload, s3.get_object_tagging,
                     lambda **source: s3.copy_object(**at, CopySource=source)]:
            with refused("InvalidArgument"):
                call(Bucket=bucket, Key=key)
        assert s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": key}]})["Errors"][0]["Code"] == "InvalidArgument"
        assert keys(s3, bucket, Prefix=key) == []
    for key in ["%2F".join(up), "%2e%2e/" * 2 + "tier/secret", "%5C".join(up)]:
        with refused("NoSuchKey"):
            content(s3, bucket, key)
    with refused("InvalidArgument"):
        keys(s3, bucket, StartAfter="/".join(up[:-1]) + "/")
    with refused("NoSuchVersion" if served.real else "InvalidArgument"):
        content(s3, *at.values(), VersionId="/../../" + "/".join(up))
    with refused("NoSuchUpload"):
        s3.list_parts(**at, UploadId="../results")
    assert content(store, "shared", "tier/secret") == SECRET


def test_only_created_and_assigned_buckets_are_served(served, store, tmp_path):
    s3, name = served.s3, new_name("existing")
    if served.real:
        store.create_bucket(Bucket=name)
    store.put_object(**served.in_store(name, "k"), Body=b"theirs")
    if not served.real:
        store.put_object(**served.in_store(name, ""))  # as a web console creates a folder
    for hidden in name, "shared":
        assert hidden not in [b["Name"] for b in s3.list_buckets()["Buckets"]]
        for call in [lambda hidden=hidden: keys(s3, hidden), lambda hidden=hidden: s3.copy_object(Bucket=served.bucket, Key="k", CopySource=f"{hidden}/k")]:
            with refused("NoSuchBucket"):
                call()
    with refused("BucketAlreadyExists"):
        s3.create_bucket(Bucket=name)
    with refused("InvalidArgumentException"):
        deliver(served.connect(service="firehose"), name)
    with refused("InvalidRequestException"):
        served.connect(service="athena").start_query_execution(QueryString="SELECT 1", ResultConfiguration={"OutputLocation": f"s3://{name}/"})
    if served.real:
        assert "cannot be served" in run("delivery", "assign-bucket", "shared", ACCOUNT, "--endpoint", served.grpc).stderr
    runnel(served, "delivery", "assign-bucket", name, GUEST)
    with refused("AccessDenied"):
        keys(s3, name)
    guest = served.connect(new_key(served, "--for-account", GUEST))
    assert (content(guest, name, "k"), keys(guest, name, MaxKeys=1)) == (b"theirs", ["k"])
    if not served.real:
        store.delete_object(**served.in_store(name, ""))
    with refused("BucketNotEmpty"):
        guest.delete_bucket(Bucket=name)
    guest.delete_object(Bucket=name, Key="k")
    guest.delete_bucket(Bucket=name)
    s3.create_bucket(Bucket=name)


def begin_upload(s3, tls, at, size):
    """Returns a connection on which the node is waiting for the body of a PUT."""
    url = urllib.parse.urlsplit(s3.generate_presigned_url("put_object", at))
    connection = http.client.HTTPSConnection(url.netloc, context=ssl.create_default_context(cafile=tls.ca), timeout=60)
    connection.request("PUT", f"{url.path}?{url.query}", headers={"Content-Length": str(size), "Expect": "100-continue"})
    assert connection.sock.recv(100) == b"HTTP/1.1 100 Continue\r\n\r\n"
    return connection


def test_a_late_upload_misses_the_next_owner_of_its_bucket(served, tls):
    guest, at = served.connect(new_key(served, "--for-account", GUEST)), {"Bucket": new_name("reused"), "Key": "k"}
    guest.create_bucket(Bucket=at["Bucket"])
    late = begin_upload(guest, tls, at, 4)
    guest.delete_bucket(Bucket=at["Bucket"])
    served.s3.create_bucket(Bucket=at["Bucket"])
    served.s3.put_object(**at, Body=b"mine")
    late.send(b"late")
    assert (late.getresponse().status, content(served.s3, *at.values())) == (404, b"mine")


def test_slow_transfers_hold_up_only_their_account(served, tls, at):
    guest, bucket = served.connect(new_key(served, "--for-account", GUEST)), new_name("slow")
    guest.create_bucket(Bucket=bucket)
    slow = [begin_upload(guest, tls, {"Bucket": bucket, "Key": "k"}, 1) for _ in range(192)]
    with refused("SlowDown"):
        content(guest, bucket, "k")
    assert keys(guest, bucket) == []
    served.s3.put_object(**at, Body=b"x")
    for connection in slow:
        connection.close()


def test_queries_fail_on_keys_that_cannot_be_served(served, tmp_path):
    (tmp_path / "key").write_text(json.dumps(served.admin))
    table = f"CREATE EXTERNAL TABLE t (n int) PARTITIONED BY (p string) STORED AS PARQUET LOCATION 's3://{served.bucket}/t/'"
    result = run("query", f"{table}; INSERT INTO t VALUES (1, 'app.versions')", "--key", tmp_path / "key", "--endpoint", served.grpc)
    assert result.returncode != 0 and "*.versions" in result.stderr
    served.s3.put_object(Bucket=served.bucket, Key="t/p=taken", Body=b"an object")
    result = run("query", "INSERT INTO t VALUES (1, 'taken')", "--key", tmp_path / "key", "--endpoint", served.grpc)
    assert "both a file and a folder" in result.stderr and content(served.s3, served.bucket, "t/p=taken") == b"an object"


def test_keys_that_cannot_be_served_and_another_store(tmp_path):
    """Runnel's own directory stands in for a store that, like Amazon S3, has keys with backslashes."""
    with running() as first, running() as second:
        for other in first, second:
            client(other.endpoint).create_bucket(Bucket="existing")
            for key in "t/a", "t/b\\c", "t/d":
                client(other.endpoint).put_object(Bucket="existing", Key=key, Body=b"1")
        flags = "--data-dir", tmp_path, "--serve-buckets", "--delivery-to"
        with running(*flags, f"s3://?region=us-east-1&endpoint={first.endpoint}") as node:
            runnel(node, "delivery", "assign-bucket", "existing", ACCOUNT)
            pages = client(node.endpoint).get_paginator("list_objects_v2").paginate(Bucket="existing", PaginationConfig={"PageSize": 2})
            assert list(pages.search("Contents[].Key")) == ["t/a", "t/d"]
            result = run("query", "CREATE EXTERNAL TABLE t (n int) LOCATION 's3://existing/t/'; SELECT * FROM t", "--endpoint", node.grpc)
            assert result.returncode != 0 and "rename it" in result.stderr
        with running(*flags, f"s3://?region=us-east-1&endpoint={second.endpoint}") as node, refused("ServiceUnavailable") as caught:
            keys(client(node.endpoint), "existing")
        assert "not the store in which the bucket was created" in str(caught.value)


def test_backups_stay_out_of_served_buckets(served, store):
    inside = "s3://{Bucket}/{Key}".format(**served.in_store(served.bucket, "backups"))
    alias = store.parameters.replace("127.0.0.1", "localhost")
    result = run("backup", inside + alias, "--endpoint", served.grpc)
    assert result.returncode != 0 and "could read and replace the backup" in result.stderr
    assert keys(served.s3, served.bucket, Prefix="backups/") == []
    result = run("backup", f"s3://shared/{new_name('backups')}{store.parameters}", "--endpoint", served.grpc)
    assert result.returncode == 0 and "Objects in buckets are not in this backup" in result.stderr
    with running() as elsewhere:  # a bucket of the same name in another store
        client(elsewhere.endpoint).create_bucket(Bucket=inside.split("/")[2])
        result = run("backup", f"{inside}?region=us-east-1&endpoint={elsewhere.endpoint}", "--endpoint", served.grpc)
        assert result.returncode == 0, result.stderr


def test_versioning_and_encryption(served, store):
    s3, bucket = served.s3, new_name("versioned")
    at = {"Bucket": bucket, "Key": "a/k"}
    s3.create_bucket(Bucket=bucket)

    def encrypt(algorithm):
        s3.put_bucket_encryption(Bucket=bucket, ServerSideEncryptionConfiguration={"Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": algorithm}}]})

    def enable():
        s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})

    unkept = [lambda: encrypt("aws:kms"), lambda: s3.put_object(**at, ServerSideEncryption="aws:kms")]  # this SeaweedFS has no KMS
    for call in unkept if served.real else [*unkept, enable, lambda: encrypt("AES256")]:
        with refused("NotImplemented") as caught:
            call()
        assert "--accept-unkept" in str(caught.value)
    if not served.real:
        s3.put_object(**at, Body=b"1", ServerSideEncryption="AES256")
        assert store.head_object(**served.in_store(bucket, "a/k"))["ServerSideEncryption"] == "AES256"
        assert "Status" not in store.get_bucket_versioning(Bucket="shared")
        return

    enable()
    encrypt("AES256")
    assert s3.get_bucket_versioning(Bucket=bucket)["Status"] == "Enabled"
    assert s3.get_bucket_encryption(Bucket=bucket)["ServerSideEncryptionConfiguration"]["Rules"][0]["ApplyServerSideEncryptionByDefault"] == {"SSEAlgorithm": "AES256"}
    versions = [s3.put_object(**at, Body=body)["VersionId"] for body in (b"1", b"2")]
    assert store.head_object(**at)["ServerSideEncryption"] == "AES256"
    marker = s3.delete_object(**at)["VersionId"]
    assert (keys(s3, bucket), content(s3, bucket, "a/k", VersionId=versions[0])) == ([], b"1")
    pages = s3.get_paginator("list_object_versions").paginate(Bucket=bucket, PaginationConfig={"PageSize": 1})
    assert list(pages.search("[DeleteMarkers[].VersionId, Versions[].VersionId][]")) == [marker, *versions[::-1]]
    user = served.connect(new_key(served, action=["s3:GetObject", "s3:DeleteObject"]))
    for call in user.get_object, user.delete_object:
        with refused("AccessDenied"):
            call(**at, VersionId=versions[0])
    with refused("BucketNotEmpty"):
        s3.delete_bucket(Bucket=bucket)
    restored = s3.copy_object(**at, CopySource=at | {"VersionId": versions[0]})["VersionId"]
    assert content(s3, bucket, "a/k") == b"1"
    assert "Errors" not in s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": "a/k", "VersionId": v} for v in [*versions, marker, restored]]})
    s3.delete_bucket(Bucket=bucket)


def test_delivery_creates_its_bucket(served):
    name = new_name("delivered")
    deliver(served.connect(service="firehose"), name)
    assert content(served.s3, name, until(lambda: keys(served.s3, name))[0]) == b"delivered"




def test_delivery_rejects_a_key_that_the_store_lacks(served):
    with refused("InvalidArgumentException") as caught:
        served.connect(service="firehose").create_delivery_stream(DeliveryStreamName=new_name(), ExtendedS3DestinationConfiguration={
            "BucketARN": f"arn:aws:s3:::{served.bucket}", "RoleARN": f"arn:aws:iam::{ACCOUNT}:role/any",
            "EncryptionConfiguration": {"KMSEncryptionConfig": {"AWSKMSKeyARN": f"arn:aws:kms:us-east-1:{ACCOUNT}:key/any"}}})
    assert "cannot encrypt with the KMS key" in str(caught.value)


def test_the_doctor_probes_the_store(served, store):
    before = store.list_buckets()["Buckets"]
    findings = json.loads(run("doctor", "--look", "cluster", "--json", "--endpoint", served.grpc).stdout)["findings"]
    said = {result: " ".join(f["seen"] for f in findings if f["check"] == "objects" and f["result"] == result) for result in ("ok", "warn", "fail")}
    assert "conditional uploads" in said["ok"] and "AES256" in said["ok"] and ("versioning" in said["ok"]) == served.real
    assert "aws:kms" not in said["ok"] and "byte order" in said["ok"] and not said["fail"]
    assert ("SeaweedFS 4.53" in said["warn"]) == is_old(store)
    assert [b["Name"] for b in store.list_buckets()["Buckets"]] == [b["Name"] for b in before]


@pytest.mark.parametrize("flags, problem", [
    (("--delivery-to", "s3://b/lake", "--tier-to", "s3://b/lake/tier?region=x"), "overlaps"), (("--delivery-to", "s3://b/x/../lake/a", "--tier-to", "s3://b/lake"), "overlaps"),
    (("--delivery-to", "s3://b", "--tier-to", "s3://b/tier"), "overlaps"), (("--delivery-to", "gs://b/lake"), "requires"), ((), "requires"),
])
def test_invalid_settings(tmp_path, flags, problem):
    result = run("server", "--config", "/dev/null", "--data-dir", tmp_path, "--bootstrap-expect", "3", "--serve-buckets", *flags)
    assert result.returncode == 2 and problem in result.stderr


def test_an_outage_is_named_and_delivery_waits(store, tmp_path):
    dead = f"http://127.0.0.1:{free_ports('s3')['s3']}"
    flags = "--data-dir", tmp_path, "--serve-buckets", "--delivery-to"
    with running(*flags, "s3://shared/outage" + store.parameters) as node:
        client(node.endpoint).create_bucket(Bucket="waits")
    with running(*flags, f"s3://shared/outage?region=us-east-1&endpoint={dead}") as node:
        for call in [lambda s3: keys(s3, "waits"), lambda s3: s3.put_object(Bucket="waits", Key="k", Body=b"x"), lambda s3: s3.create_bucket(Bucket="new")]:
            with refused("ServiceUnavailable") as caught:
                call(client(node.endpoint))
            assert dead in str(caught.value)
        firehose = node.client("firehose")
        deliver(firehose, "waits")
        name = firehose.list_delivery_streams()["DeliveryStreamNames"][0]
        until(lambda: dead in run("delivery", "status", name, "--endpoint", node.grpc).stdout)
        result = run("doctor", "--look", "cluster", "--endpoint", node.grpc)
        assert result.returncode == 1 and dead in result.stdout
    with running(*flags, "s3://shared/outage" + store.parameters) as node:
        s3 = client(node.endpoint)
        assert content(s3, "waits", until(lambda: keys(s3, "waits"))[0]) == b"delivered"
    with running(*flags, "s3://" + store.parameters) as node, refused("NoSuchBucket"):  # the name may be somebody else's here
        keys(client(node.endpoint), "waits")


def test_three_nodes_and_the_loss_of_one(store):
    with cluster("--serve-buckets", "--delivery-to", "s3://shared/three" + store.parameters) as members:
        nodes = [client(m.endpoint, attempts=10) for m in members]
        at = {"Bucket": "counted", "Key": "counter"}
        nodes[0].create_bucket(Bucket="counted")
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
            list(pool.map(increment, nodes * 5))
        assert content(nodes[2], *at.values()) == b"15"
        check_clashing_uploads(*nodes[:2], "counted", "key")

        lost, other = (client(m.endpoint, service="athena", attempts=10) for m in members[:2])
        query = {"QueryExecutionId": lost.start_query_execution(QueryString="SELECT * FROM UNNEST(sequence(1, 1500))")["QueryExecutionId"]}
        assert until(lambda: {lost.get_query_execution(**query)["QueryExecution"]["Status"]["State"]} - {"QUEUED", "RUNNING"}) == {"SUCCEEDED"}
        members[0].kill()
        rows = other.get_paginator("get_query_results").paginate(**query).search("ResultSet.Rows[].Data[0].VarCharValue")
        assert list(rows)[1:] == [str(n) for n in range(1, 1501)]
        check_clashing_uploads(*nodes[1:], "counted", "later")
        assert "did not report its uploads in progress" in members[1].said()
