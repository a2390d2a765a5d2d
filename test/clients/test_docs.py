"""Runs the examples of the README and the guides, changing only addresses and paths.

The Java and Terraform examples run with the other tests of those clients."""

import gzip
import json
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
from queries import needs_duckdb
from seaweedfs import seaweedfs
from walkthrough import ROOT, blocks, follow, script

pytestmark = pytest.mark.own_nodes

STARTED = "docs/start/getting-started.md"
USING = "docs/streams/using-streams.md"
MIGRATING = "docs/start/migrating.md"
PROGRAMS = pathlib.Path(os.environ["RUNNEL_AWS_PYTHON"]).parents[1]
CLICKS = list(range(1, 1001))
FULL = bool(os.environ.get("RUNNEL_FULL"))
ACTIVATE = ". .venv/bin/activate"
DOWNLOADS = re.compile(
    r"^(sudo apt-get .*|curl .* https://go\.dev/dl/.*|sudo ln -sf /usr/local/go/.*|runnel install duckdb)$"
    r"|^python3 -m venv \.venv && | && pip install .*", re.MULTILINE)


def block(page, word):
    """Returns the only shell block of a page that contains this word."""
    [found] = [text for language, text in blocks(page) if language == "sh" and word in text]
    return found


def run(*command, **more):
    done = subprocess.run(command, check=False, capture_output=True, text=True, **more)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def typed(page, start="", end=None):
    """Returns a page's script without its downloads. The suite has no network, so it brings those programs itself."""
    text = DOWNLOADS.sub("", script(page, start, end))
    return text.replace(ACTIVATE, f"export PATH={pathlib.Path(sys.executable).parent}:{PROGRAMS}/bin:$PATH AWS_PAGER=")


def readme():
    """Returns the README's script, with a shorter load test and without the Go program."""
    load_test = typed("README.md", start="### The load tester")
    assert " --duration 10s" in load_test
    return typed("README.md", end="### The Go client") + load_test.replace(" --duration 10s", " --duration 1s")


def test_readme_begins_with_two_commands():
    [(_, commands)] = blocks("README.md", end="## Examples")
    assert [shlex.split(line, comments=True) for line in commands.splitlines()] == [["go", "run", "./cmd/runnel", "dev"], ["go", "test", "./..."]]
    [needed] = re.findall(r"^go (\d+\.\d+)", (ROOT / "go.mod").read_text(), re.MULTILINE)
    assert f"/go{needed}." in block(STARTED, "go.dev/dl")


@pytest.mark.skipif(not FULL, reason="compiles the client again; set RUNNEL_FULL")
def test_readme_go_program(tmp_path):
    """Builds the program in a module of its own, from the caches of the user who runs the test."""
    caches = json.loads(run("go", "env", "-json", "GOCACHE", "GOMODCACHE", "GOFLAGS", "CGO_ENABLED"))
    offline = caches | {"GOPROXY": "off", "GOSUMDB": "off", "GOTOOLCHAIN": "local"}
    program = typed("README.md", start="### The Go client", end="### The load tester")
    assert "go mod tidy" in program and "prints 'a book' " in program
    export = shlex.join(["export", *(f"{name}={value}" for name, value in offline.items())])
    program = program.replace("checkout=$PWD", f"checkout={shlex.quote(str(ROOT))}")
    follow(f"{typed('README.md', end='### An AWS SDK')}{export}\n{program}", tmp_path)


def follow_guides(text, directory):
    assert "prints 'total 500500' " in text
    printed = follow(text, directory)
    for item, total in ("tea", 7), ("jam", 1):
        # If a minute ends between two records, their item has two rows.
        assert sum(map(int, re.findall(rf"\b{item} +(\d+)$", printed, re.MULTILINE))) == total, printed
    return printed


@needs_duckdb
@pytest.mark.parametrize("lost", [1, 2, 3] if FULL else [1])
def test_readme_and_guides_in_order(tmp_path, lost):
    """test/production continues with the guide to deploying."""
    text = readme() + typed(STARTED, start="## Set up a shell") + typed(USING)
    assert "\nlost=1\n" in text
    for count in 1001, 2000, 104:
        assert f"prints {count} " in text
    printed = follow_guides(text.replace("\nlost=1\n", f"\nlost={lost}\n"), tmp_path)
    assert "no record was lost" in printed


@needs_duckdb
@pytest.mark.skipif(not FULL, reason="repeats the commands of test_readme_and_guides_in_order; set RUNNEL_FULL")
def test_getting_started_alone(tmp_path):
    """The guide's cluster has its own data directories, so that part cannot depend on the README."""
    follow_guides(typed(STARTED, end="## Run three nodes"), tmp_path)


@pytest.mark.skipif(not FULL, reason="repeats the commands of test_readme_and_guides_in_order; set RUNNEL_FULL")
def test_using_streams_alone(tmp_path):
    follow(typed(STARTED, end="## Put and read with the CLI") + typed(USING), tmp_path)


def test_aws_cli():
    text = block(MIGRATING, "aws kinesis")
    assert "AWS_ENDPOINT_URL=http://127.0.0.1:4567" in text
    environment = {**os.environ, "PATH": f"{PROGRAMS / 'bin'}:{os.environ['PATH']}", "AWS_PAGER": ""}
    with running() as node:
        node.client().create_stream(StreamName="metrics", ShardCount=1)
        text = text.replace("http://127.0.0.1:4567", node.endpoint)
        assert '"StreamName": "metrics"' in run("bash", "-ec", text, env=environment)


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
    assert (program, command) == ("runnel", "dev")
    return flags


def numbers(text):
    return sorted(json.loads(line)["id"] for line in text.splitlines())


@pytest.mark.skipif(not shutil.which("weed"), reason="needs SeaweedFS: micromamba create -p DIR -c conda-forge seaweedfs")
def test_s3():
    page = (ROOT / STARTED).read_text()
    [(flag, url)] = re.findall(r"`(--delivery-to) '(s3:.*?)'`", page)
    [own_server] = re.findall(r"`(&\w+=)http://", page)
    deliver = block(STARTED, "delivery create clicks").splitlines()[:2]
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
        shell(node, block("docs/services/delivery/postgresql.md", "CREATE TABLE clicks").replace("127.0.0.1:5432", address))
        until(lambda: query("shop", "TABLE clicks") == "1|home\n")


def test_function(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    install, *prepare, put, show = block("docs/services/delivery/processing.md", "cat >capitals.json").splitlines()
    start, create = [line for line in prepare if line.startswith("runnel ")]
    assert install.endswith("venv/bin/pip install awslambdaric")
    (tmp_path / "venv").symlink_to(sys.prefix)  # which has it, pinned
    run("bash", "-ec", "\n".join(line for line in prepare if not line.startswith("runnel ")))
    with running(*flags_of(start)) as node:
        shell(node, create, put)
        until(lambda: shown(node, show) == "ONE\n")


@needs_duckdb
def test_queries(tmp_path):
    page = "docs/services/query/overview.md"
    text = script(page, end="## Clients") + script(page, start="## Workgroups", end="## Permissions")
    assert "prints 'total 7' " in text and "create-work-group --name strict " in text
    # The page's second example must make a workgroup that rejects DuckDB's dialect.
    rejected = """
id=$(aws athena start-query-execution --work-group strict --query-string 'SELECT * EXCLUDE (n) FROM shop.orders' --output text)
while aws athena get-query-execution --query-execution-id $id | grep -E 'QUEUED|RUNNING'; do sleep 1; done
prints FAILED 'aws athena get-query-execution --query-execution-id $id --query QueryExecution.Status.State --output text'
aws athena get-query-execution --query-execution-id $id --query QueryExecution.Status.StateChangeReason --output text
"""
    printed = follow(typed(STARTED, end="## Put and read with the CLI") + text + rejected, tmp_path)
    assert "EXCLUDE" in printed.splitlines()[-1], printed
