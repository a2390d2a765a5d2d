"""The files that `runnel dev --init` and `runnel stack check` read."""

import io
import os
import subprocess
import zipfile

import pytest
from analytics import User
from nodes import Node, running
from test_buckets import runnel

LAYER = """
Parameters: {A: {Type: String}, B: {Type: String}}
Resources:
  Layer: {Type: "AWS::Lambda::LayerVersion", Properties: {Content: PATH}}
"""


@pytest.mark.own_nodes
def test_init_packs_only_code(tmp_path):
    (app := tmp_path / "app").mkdir()
    (app / "main").touch(0o755)
    with zipfile.ZipFile(app / "app.jar", "w") as jar:
        jar.writestr("App.class", "")
    flags = ["--function-uploads", "--data-dir", str(app / "data"), "--audit-log", str(app / "audit"), "--stack-parameters=A=1", "--stack-parameters=B=2"]
    for name, path in ("folder", "app"), ("jar", "app/app.jar"), ("program", "app/main"):
        (tmp_path / name).write_text(LAYER.replace("PATH", path))
        flags += ["--init", str(tmp_path / name)]
    for change in "created", "unchanged":
        node = Node(tmp_path, *flags)
        try:
            assert node.said().count(f": {change}\n") == 3
            s3 = User(node).client("s3")
            bodies = [s3.get_object(Bucket="runnel-init", Key=o["Key"])["Body"].read() for o in s3.list_objects_v2(Bucket="runnel-init")["Contents"]]
            assert sorted(zipfile.ZipFile(io.BytesIO(b)).namelist() for b in bodies) == [["App.class"], ["app.jar", "main"], ["main"]]
        finally:
            node.stop()
            node.log.close()


@pytest.mark.parametrize(("text", "code", "message"), [
    ("Resources: {W: {Type: 'AWS::Redshift::Cluster', Properties: {DBName: d, MasterUsername: u}}}", 0, "--warehouses"),
    ("Resources: {S: {Type: 'AWS::CloudFormation::Stack', Properties: {TemplateURL: ./t.yaml}}}", 1, "Resources.S: t.yaml contains itself"),
    ("service: shop\nprovider: {name: aws}", 1, "Serverless Framework"),
    ("```yaml\nResources: {}\n```", 1, "line 1 is a Markdown fence"),
    ('// shop\n{\n"Resources": {}}', 1, "line 1 is a comment"),
    ("Resources:\n\tS: {}", 1, "line 2 is indented with a tab"),
    ("Description:\xa0shop\nResources: {}", 1, "line 1 has a non-breaking space"),
])
def test_check_explains(tmp_path, text, code, message):
    (tmp_path / "t.yaml").write_text(text)
    checked = subprocess.run([os.environ["RUNNEL"], "stack", "check", "t.yaml"], cwd=tmp_path, capture_output=True, text=True, timeout=60, check=False)
    assert checked.returncode == code and message in checked.stdout + checked.stderr


@pytest.mark.own_nodes
def test_init_does_not_replace_another_project(tmp_path):
    def start(folder, stream):
        (tmp_path / folder).mkdir(exist_ok=True)
        (file := tmp_path / folder / "template.yaml").write_text("Resources: {" + stream + ": {Type: 'AWS::Kinesis::Stream'}}")
        node = Node(tmp_path, "--init", str(file))
        node.stop()
        node.log.close()

    start("shop", "Orders")
    with pytest.raises(RuntimeError, match="deployed from another file"):
        start("blog", "Clicks")
    start("moved", "Orders")
    start("moved", "Refunds")


@pytest.mark.own_nodes
def test_init_uploads_the_script_of_a_job(tmp_path):
    (tmp_path / "a.py").write_text("print('from a stack')")
    (file := tmp_path / "t.yaml").write_text(
        "Resources: {J: {Type: 'AWS::Glue::Job', Properties: {Name: j, Role: any, Command: {Name: pythonshell, ScriptLocation: a.py}}}}")
    with running("--function-uploads", "--init", str(file)) as node:
        node.client("glue").start_job_run(JobName="j")
        assert runnel(node, "job", "logs", "j", "--follow", "--http", node.endpoint) == "from a stack\n"
