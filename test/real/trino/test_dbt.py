"""dbt-athena builds test/real/dbt/project with the profile of docs/services/query/dbt.md."""

import json
import os
import shutil
import subprocess

from lake import ROOT


def test_project_builds_twice(shop, engine, default, tmp_path):
    project = shutil.copytree(ROOT / "test/real/dbt/project", tmp_path / "project")
    (project / "profiles.yml").write_text(shop.recipe("dbt.md", "yaml"))

    def dbt(day, *arguments):
        command = [ROOT / "bin/real/dbt-python/bin/dbt", *arguments]
        subprocess.run(command, check=True, cwd=project, env=os.environ | shop.environment() | {"DAY": str(day)}, timeout=1200)

    for day in (1, 2):
        dbt(day, "build", "--exclude", "tag:iceberg")
        dbt(day, "build", "--select", "tag:iceberg", "--target", "trino", "--target-path", "target-trino")

    for query in (default, engine):
        assert query("SELECT id, status FROM analytics.latest ORDER BY id") == [["1", "paid"], ["2", "open, late"], ["3", "open"]]
        assert query("SELECT day, total FROM analytics.daily ORDER BY day") == [["1", "30.5"], ["2", "10.5"]]
        for table in ("known", "swapped", "appended", "replaced"):
            assert query(f"SELECT count(*), sum(id) FROM analytics.{table}") == [["4", "7"]], table
        assert query("SELECT * FROM analytics.merged ORDER BY id") == [["1", "paid", "10.5"], ["2", "open, late", None], ["3", "open", None]]
        assert query("SELECT status, dbt_valid_to IS NULL FROM analytics.history WHERE id = 1 ORDER BY 1") == [["open", "false"], ["paid", "true"]]

    dbt(2, "docs", "generate", "--no-compile")
    nodes = json.loads((project / "target/catalog.json").read_text())["nodes"]
    for model in ("latest", "merged"):
        assert nodes[f"model.shop.{model}"]["columns"]["id"]["comment"] == "The order's number."
