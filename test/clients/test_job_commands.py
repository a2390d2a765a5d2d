"""`runnel job` and the AWS CLI drive jobs, workflows and pipelines on a strict cluster."""

import json
import os
import signal
import subprocess
from pathlib import Path

import pytest
from conftest import until
from nodes import TRUST, shared
from test_bucket_settings import REGION, World
from test_buckets import new_key
from test_cli import CLI, started


@pytest.fixture(scope="module")
def w():
    with shared("--auth", "strict", "--function-uploads", "--nodes", "3") as node:
        yield World(node)


def credentials(w):
    return {"AWS_ACCESS_KEY_ID": w.key["id"], "AWS_SECRET_ACCESS_KEY": w.key["secret"]}


def begin(w, *arguments):
    environment = credentials(w) | {"RUNNEL_ENDPOINT": w.node.grpcs[1], "RUNNEL_REGION": REGION, "RUNNEL_CONFIG": os.devnull}
    return subprocess.Popen([os.environ["RUNNEL"], "job", *arguments], env=environment | TRUST, text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE)


def job(w, *arguments, code=0):
    process = begin(w, *arguments)
    out, err = process.communicate(timeout=180)
    assert process.returncode == code, err
    return out, err


def script(w, name, text):
    (path := Path(w.node.directory, name)).write_text(text)
    return path


def states(w, name):
    return [run["state"] for run in json.loads(job(w, "list", name, "--output", "json")[0])]


def test_run_prints_all_output_and_follows_retries(w):
    path = script(w, "my count.py", "import sys\nprint(*range(12000), sep='\\n')\nprint(sys.argv[sys.argv.index('--word') + 1], file=sys.stderr)")
    out, err = job(w, "run", path, "--", "--word", "$(a) 'b'")
    assert out.split() == [str(i) for i in range(12000)] and "$(a) 'b'\n" in err
    assert job(w, "logs", "my count")[0] == out

    path.write_text("print('trying')\nraise ValueError('no data')")
    out, err = job(w, "run", path, "--retries", "1", code=1)
    assert out == "trying\n" * 2 and "ValueError: no data" in err.splitlines()[-1]
    assert states(w, "my count") == ["FAILED", "FAILED", "SUCCEEDED"]
    assert "pythonshell" in job(w, "list")[0]
    job(w, "logs", "absent", code=9)


def test_interrupt_and_stop(w):
    path = script(w, "wait.py", "import time\nprint('ready')\ntime.sleep(170)")
    with begin(w, "run", path, "--retries", "1") as process:
        assert process.stdout.readline() == "ready\n"
        job(w, "run", path, code=10)
        process.send_signal(signal.SIGINT)
        assert process.wait() == 130
    assert states(w, "wait") == ["STOPPED"]

    run = job(w, "run", path, "--detach")[0].strip()
    assert run in job(w, "stop", "wait")[0]
    assert "was stopped" in job(w, "logs", "wait", run, "--follow", code=1)[1]


def test_a_role_that_is_created_later_applies_to_the_next_run(w):
    path = script(w, "who.py", "import os\nprint(bool(os.environ.get('AWS_SESSION_TOKEN')))")
    assert job(w, "run", path, "--role", "later")[0] == "False\n"
    w.role("glue", "later")
    w.iam.attach_role_policy(RoleName="later", PolicyArn="arn:aws:iam::aws:policy/service-role/AWSGlueServiceRole")
    assert job(w, "run", path, "--role", "later")[0] == "True\n"


def test_run_reports_the_result_without_access_to_logs(w):
    key = script(w, "key.json", json.dumps(new_key(w.node, action=["s3:*", "glue:*", "runnel:UploadFunctionCode"])))
    out, err = job(w, "run", script(w, "quiet.py", "print(1)"), "--key", key)
    assert (out, err.count("cannot show the run's output")) == ("", 1)


def test_run_keeps_an_unrelated_job(w):
    w.s3.put_object(Bucket=(bucket := w.bucket()), Key="a.py", Body=b"pass")
    w.glue.create_job(Name="theirs", Role="any", Command={"Name": "pythonshell", "ScriptLocation": f"s3://{bucket}/a.py"})
    before = w.glue.get_job(JobName="theirs")["Job"]
    assert "--name" in job(w, "run", script(w, "theirs.py", "pass"), code=10)[1]
    assert w.glue.get_job(JobName="theirs")["Job"] == before


@pytest.fixture(scope="module")
def aws(w):
    with started(**credentials(w)) as process:
        cli = CLI(process, w.node.endpoints)
        yield lambda line, *more: cli(*line.split()[1:], *more, service=line.split()[0])


def test_aws_cli_runs_a_workflow(w, aws):
    w.s3.put_object(Bucket=(bucket := w.bucket()), Key="a.py", Body=b"print('hello')")
    aws(f"glue create-job --name greet --role any --command Name=pythonshell,ScriptLocation=s3://{bucket}/a.py")
    aws("glue create-workflow --name flow")
    aws("glue create-trigger --name begin --workflow-name flow --type ON_DEMAND --actions JobName=greet")
    run_id = aws("glue start-workflow-run --name flow")["RunId"]
    until(lambda: aws("glue get-workflow-run --name flow --run-id", run_id)["Run"]["Status"] == "COMPLETED")
    [run] = aws("glue get-job-runs --job-name greet")["JobRuns"]
    assert (run["JobRunState"], run["TriggerName"]) == ("SUCCEEDED", "begin")
    events = aws(f"logs get-log-events --log-group-name {run['LogGroupName']}/output --log-stream-name", run["Id"])["events"]
    assert [e["message"].strip() for e in events] == ["hello"]


def test_aws_cli_runs_a_pipeline(w, aws):
    """The CLI converts the definition's layout itself, and builds list-runs from two operations."""
    objects = [
        {"id": "Default", "name": "Default", "scheduleType": "ondemand", "maximumRetries": "0"},
        {"id": "Machine", "name": "Machine", "type": "Ec2Resource"},
        {"id": "Check", "name": "Check", "type": "ShellCommandActivity", "command": "test #{myWord} = yes", "runsOn": {"ref": "Machine"}},
    ]
    path = script(w, "pipeline.json", json.dumps({"objects": objects, "parameters": [{"id": "myWord", "type": "String"}]}))
    pipeline = "--pipeline-id=" + aws("datapipeline create-pipeline --name check --unique-id check")["pipelineId"]
    put = aws("datapipeline put-pipeline-definition --parameter-values myWord=yes --pipeline-definition", f"file://{path}", pipeline)
    assert not put["errored"], put
    assert aws("datapipeline get-pipeline-definition", pipeline)["objects"] == objects
    aws("datapipeline activate-pipeline", pipeline)
    until(lambda: "Check" in [run["@componentParent"] for run in aws("datapipeline list-runs --status finished", pipeline)])
    aws("datapipeline delete-pipeline", pipeline)
    assert aws("datapipeline list-pipelines")["pipelineIdList"] == []
