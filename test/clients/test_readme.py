"""Snippets of the README, as they stand there but for addresses and paths: boto3, the AWS CLI and delivery.

Those for Java and Terraform are run with the other tests of these clients."""

import gzip
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys

import pytest

from conftest import until
from iceberg.server import postgres
from nodes import running
from seaweedfs import seaweedfs

ROOT = pathlib.Path(__file__).parents[2]
PROGRAMS = pathlib.Path(os.environ["RUNNEL_AWS_PYTHON"]).parents[1]
CLICKS = list(range(1, 1001))


def block(language, word, document="README.md"):
    """The one block of code that has this word."""
    blocks = re.findall(r"^```(\w+)\n(.*?)^```", (ROOT / document).read_text(), re.MULTILINE | re.DOTALL)
    [found] = [text for of, text in blocks if of == language and word in text]
    return found


@pytest.fixture(scope="module")
def snippet(node):
    def find(language, word):
        found = block(language, word)
        assert "http://127.0.0.1:4567" in found
        return found.replace("http://127.0.0.1:4567", node.endpoints[0])

    return find


def run(*command, **more):
    done = subprocess.run(command, capture_output=True, text=True, **more)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.fixture(scope="module")
def metrics(snippet):
    """What boto3's snippet prints. It makes the stream that the others use."""
    return run(sys.executable, "-c", snippet("python", "import boto3"))


def test_boto3(metrics):
    assert "b'hello'" in metrics


def test_aws_cli(metrics, snippet):
    environment = {**os.environ, "PATH": f"{PROGRAMS / 'bin'}:{os.environ['PATH']}", "AWS_PAGER": ""}
    assert '"StreamName": "metrics"' in run("bash", "-ec", snippet("sh", "aws --endpoint-url"), env=environment)


def shell(node, *lines):
    """Runs lines that were written for the node of `runnel dev` with this one, and gives what they print."""
    text = re.sub(r"(^|\| )(bin/)?runnel ", r'\1"$RUNNEL" ', "\n".join(lines), flags=re.MULTILINE)
    text = text.replace("~/.local/share/runnel/dev", f"{node.directory}/data")
    return run("bash", "-ec", text, env={**os.environ, "RUNNEL_ENDPOINT": node.grpc})


def shown(node, line):
    """What a line prints that fails as long as nothing has been delivered."""
    return shell(node, "set +e", line, "true")


def flags_of(line):
    program, command, *flags = shlex.split(line, comments=True)
    assert (program, command) == ("bin/runnel", "dev")
    return flags


def numbers(text):
    return sorted(map(int, text.splitlines()))


def test_files():
    *deliver, show = block("sh", "delivery create clicks").splitlines()
    with running() as node:
        shell(node, *deliver)
        until(lambda: numbers(shown(node, show)) == CLICKS)


@pytest.mark.skipif(not shutil.which("weed"), reason="needs SeaweedFS: micromamba create -p DIR -c conda-forge seaweedfs")
def test_s3():
    start = block("sh", "--delivery-to 's3:").splitlines()[0]
    flag, url = flags_of(start)
    [own_server] = re.findall(r"# (&\w+=)http://", start)
    *deliver, _ = block("sh", "delivery create clicks").splitlines()
    with seaweedfs("lake") as s3, running(flag, url + own_server + s3.meta.endpoint_url) as node:
        def delivered():
            objects = s3.list_objects_v2(Bucket="lake", Prefix="clicks/").get("Contents", [])
            return b"".join(gzip.decompress(s3.get_object(Bucket="lake", Key=o["Key"])["Body"].read()) for o in objects)

        shell(node, *deliver)
        until(lambda: numbers(delivered()) == CLICKS)


def test_postgresql(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with postgres() as (address, user, password), running() as node:
        def query(database, text):
            return run("psql", f"postgresql://{user}:{password}@{address}/{database}", "-Atc", text)

        query("postgres", "CREATE DATABASE shop")
        shell(node, block("sh", "CREATE TABLE clicks").replace("127.0.0.1:5432", address))
        until(lambda: query("shop", "TABLE clicks") == "1|home\n")


def test_function(tmp_path, monkeypatch):
    """The README's commands, with the files and the record of the page that it points to."""
    monkeypatch.chdir(tmp_path)
    start, create = block("sh", "--functions").splitlines()
    install, *prepare, put, show = block("sh", "cat >capitals.json", "docs/delivery/processing.md").splitlines()
    assert install.endswith("venv/bin/pip install awslambdaric")
    (tmp_path / "venv").symlink_to(sys.prefix)  # which has it, pinned
    run("bash", "-ec", "\n".join(line for line in prepare if not line.startswith("runnel ")))
    with running(*flags_of(start)) as node:
        shell(node, create, put)
        until(lambda: shown(node, show) == "ONE\n")
