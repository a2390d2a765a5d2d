"""Runs the example with which a guide begins: its code blocks before the first section.

Each example gets a new `runnel dev`, unless it starts one itself, and the shell that Getting started describes."""

import os
import pathlib
import re

import pytest
from queries import needs_duckdb
from walkthrough import ROOT, follow, script

pytestmark = [pytest.mark.own_nodes, needs_duckdb]

AWS_CLI = pathlib.Path(os.environ["RUNNEL_AWS_PYTHON"]).parents[1] / "bin"
STARTS_A_NODE = re.compile(r"^runnel dev\b.*", re.MULTILINE)

# The other guides begin with an example that needs a cluster, root, a download or another server.
GUIDES = {
    "start": ["command-line"],
    "streams": ["using-streams", "compression", "filters", "load-testing", "queues", "quotas", "retries"],
    "operations": ["backup", "caps", "repair", "restore-stream", "security", "tiering", "undo"],
    "services/buckets": ["overview"],
    "services/cloudwatch": ["overview", "alarms", "logs"],
    "services/delivery": ["overview", "dead-letters", "destinations", "iceberg", "parquet", "processing", "schemas"],
    "services/functions": ["overview", "async", "triggers"],
    "services/iam": ["overview", "service-roles"],
    "services/jobs": ["overview"],
    "services/kms": ["overview"],
    "services/parameters": ["overview"],
    "services/query": ["overview", "crawlers", "functions", "statements", "tables"],
    "services/sql": ["overview"],
    "services/stacks": ["overview"],
    "services/tables": ["overview"],
    "services/video": ["overview"],
}


def run_opening(page, directory):
    has_sections = "\n## " in (ROOT / page).read_text()
    example = script(page, end="\n## " if has_sections else None)
    assert re.search(r"^(until )?prints ", example, re.MULTILINE), f"{page}: no command of the example says what it prints"
    if not STARTS_A_NODE.search(example):
        example = "runnel dev\n" + example
    example = STARTS_A_NODE.sub(lambda start: f'in_another_terminal {start[0]}\neval "$(runnel env)"', example)
    shell = f'mkdir ~/bin && ln -s "$BINARY" ~/bin/runnel\nPATH=~/bin:{AWS_CLI}:$PATH\nexport AWS_PAGER=\n'
    return follow(shell + example, directory)


@pytest.mark.parametrize("page", [f"{folder}/{name}.md" for folder, names in GUIDES.items() for name in names])
def test_opening(page, tmp_path):
    run_opening(f"docs/{page}", tmp_path)
