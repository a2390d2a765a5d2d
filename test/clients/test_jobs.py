"""Glue jobs with Python shell scripts, in a second region of three strict nodes. test/real/jobs kills and restores nodes."""

import json
import time

import pytest
from conftest import ACCOUNT, new_name, refused, until
from nodes import shared
from test_bucket_settings import REGION, World
from test_buckets import client
from test_execution_roles import user
from test_roles import statement

DENIED, INVALID, NOT_FOUND = "AccessDeniedException", "InvalidInputException", "EntityNotFoundException"
PROLOGUE = "import json, os, sys, time\nargs = dict(zip(sys.argv[1::2], sys.argv[2::2]))\n"
# Raises the bookmark by one, as Job.commit() would.
COUNT = """path = os.environ["RUNNEL_BOOKMARK_FILE"]
n = json.load(open(path)).get("n", 0)
with open(path, "w") as f: json.dump({"n": n + 1}, f)
print(n, flush=True)
"""
BOOKMARKS = {"--job-bookmark-option": "job-bookmark-enable"}


class Job:
    """A job with a bucket and a role of its own."""

    def __init__(self, w, script, **more):
        self.w, self.name, self.role = w, w.bucket(), w.role("glue")
        w.allow(self.role, "s3:GetObject", "logs:*", "cloudwatch:PutMetricData")
        self.upload(script)
        self.definition = {"Role": self.role, "Command": {"Name": "pythonshell", "ScriptLocation": f"s3://{self.name}/job.py"}, **more}
        w.glue.create_job(Name=self.name, **self.definition)

    def upload(self, script, by=None):
        (by or self.w.s3).put_object(Bucket=self.name, Key="job.py", Body=PROLOGUE + script)

    def start(self, by=None, **more):
        return (by or self.w.glue).start_job_run(JobName=self.name, **more)["JobRunId"]

    def get(self, run):
        return self.w.glue.get_job_run(JobName=self.name, RunId=run)["JobRun"]

    def ends(self, run, state="SUCCEEDED"):
        until(lambda: "CompletedOn" in self.get(run))
        found = self.get(run)
        assert found["JobRunState"] == state, found
        return found

    def output(self, run, kind="output"):
        pages = self.w.logs.get_paginator("filter_log_events").paginate(logGroupName=f"{self.get(run)['LogGroupName']}/{kind}", logStreamNames=[run])
        try:
            return "".join(pages.search("events[].message"))
        except self.w.logs.exceptions.ResourceNotFoundException:
            return ""

    def prints(self, **more):
        return self.output(self.ends(self.start(**more))["Id"])

    def bookmark(self):
        return json.loads(self.w.glue.get_job_bookmark(JobName=self.name)["JobBookmarkEntry"]["JobBookmark"])


@pytest.fixture(scope="module")
def w():
    with shared("--auth", "strict", "--nodes", "3", "--quotas", "off", "--function-uploads") as node:
        yield World(node)


def test_definitions_and_tags(w):
    glue, name = w.glue, "a/b c"
    arn = f"arn:aws:glue:{REGION}:{ACCOUNT}:job/{name}"
    least = {"Role": "any", "Command": {"Name": "glueetl", "ScriptLocation": "s3://absent/job.py", "PythonVersion": "3"}}
    given = least | {
        "Description": "d", "MaxRetries": 2, "Timeout": 5, "GlueVersion": "5.0", "WorkerType": "G.1X", "NumberOfWorkers": 2, "ExecutionClass": "FLEX",
        "DefaultArguments": {"--a": ""}, "NonOverridableArguments": {"--b": "1"}, "ExecutionProperty": {"MaxConcurrentRuns": 3},
        "NotificationProperty": {"NotifyDelayAfter": 4}, "JobRunQueuingEnabled": True, "JobMode": "SCRIPT", "Name": name}
    glue.create_job(**given, Tags={"team": "x", "old": ""})
    assert {k: v for k, v in glue.get_job(JobName=name)["Job"].items() if not k.endswith("On")} == given
    with refused("AlreadyExistsException"):
        glue.create_job(**given)
    with refused(NOT_FOUND):
        client(w.node.endpoints[1], w.key, "glue").get_job(JobName=name)
    with refused(NOT_FOUND) as caught:
        glue.start_job_run(JobName=name)
    assert "absent" in str(caught.value)

    glue.update_job(JobName=name, JobUpdate=least)
    glue.tag_resource(ResourceArn=arn, TagsToAdd={"new": "y"})
    glue.untag_resource(ResourceArn=arn, TagsToRemove=["old"])
    assert glue.get_tags(ResourceArn=arn.replace(ACCOUNT, ""))["Tags"] == {"team": "x", "new": "y"}
    assert [glue.list_jobs(Tags={"team": team})["JobNames"] for team in "xy"] == [[name], []]
    batch = glue.batch_get_jobs(JobNames=[name, "none"])
    assert batch["JobsNotFound"] == ["none"] and (batch["Jobs"][0]["Timeout"], batch["Jobs"][0]["MaxCapacity"]) == (2880, 10)
    assert batch["Jobs"][0] in glue.get_jobs()["Jobs"]

    blind = user(w, "glue", statement("glue:*"), statement(["glue:GetJob", "glue:GetTags"], "Deny", Resource=arn))
    assert batch["Jobs"][0] not in blind.get_jobs()["Jobs"]
    for call in lambda: blind.batch_get_jobs(JobNames=[name]), lambda: blind.get_tags(ResourceArn=arn.replace(ACCOUNT, "")):
        with refused(DENIED):
            call()

    for named, bad in {
        "MaxRetries": 11, "Timeout": 10081, "MaxCapacity": -1.0, "SecurityConfiguration": "s", "Connections": {"Connections": ["c"]},
        "CodeGenConfigurationNodes": {"n": {"Union": {"Name": "u", "Inputs": []}}}, "Command": least["Command"] | {"Name": "gluestreaming"},
    }.items():
        with refused(INVALID) as caught:
            glue.update_job(JobName=name, JobUpdate=least | {named: bad})
        assert named in str(caught.value)
    for bad in {"Arguments": {"--a": "x" * 70000}}, {"Arguments": {"--job-bookmark-option": "on"}}, {"ExecutionRoleSessionPolicy": "{}"}:
        with refused(INVALID):
            glue.start_job_run(JobName=name, **bad)
    for _ in range(2):
        glue.delete_job(JobName=name)
    with refused(NOT_FOUND):
        glue.get_job_runs(JobName=name)


def test_arguments_retries_and_metrics(w):
    job = Job(w, "print(json.dumps(args))\nassert 'attempt' in args['--JOB_RUN_ID'], 'not yet'", MaxRetries=2,
              DefaultArguments={"--a": "default", "--b": "default"}, NonOverridableArguments={"--c": "fixed"})
    text = "$(echo x); 'é' \"\n*"
    for disguised in {"--c=mine": ""}, {"x": "--c=mine"}, {"--enable-x": "--c=mine"}, {"--job_bookmark_option": "job-bookmark-enable"}:
        with refused(INVALID):
            job.start(Arguments=disguised)
    first = job.start(Arguments={"--b": text, "--c": "mine"})
    assert "AssertionError: not yet" in job.ends(first, "FAILED")["ErrorMessage"] and "Traceback" in job.output(first, "error")
    retry = job.ends(first + "_attempt_1")
    assert (retry["Attempt"], retry["PreviousRunId"]) == (1, first)
    assert json.loads(job.output(retry["Id"])).items() >= {"--a": "default", "--b": text, "--c": "fixed", "--JOB_NAME": job.name}.items()
    pages = w.glue.get_paginator("get_job_runs").paginate(JobName=job.name, PaginationConfig={"PageSize": 1})
    assert [[run["Id"] for run in page["JobRuns"]] for page in pages] == [[retry["Id"]], [first]]

    def total(name):
        dimensions = {"JobName": job.name, "JobRunId": "ALL", "Type": "count", "ObservabilityGroup": "error"}
        return sum(point["Sum"] for point in w.cloudwatch.get_metric_statistics(
            Namespace="Glue", MetricName=name, Dimensions=[{"Name": k, "Value": v} for k, v in dimensions.items()],
            StartTime=time.time() - 600, EndTime=time.time() + 60, Period=60, Statistics=["Sum"])["Datapoints"])

    until(lambda: total("glue.succeed.ALL") == total("glue.error.ALL") == 1, timeout=30)


def test_bookmark_moves_only_with_success_and_runs_queue(w):
    job = Job(w, COUNT + "time.sleep(int(args.get('--sleep', 0)))\nsys.exit(int(args.get('--exit', 0)))", DefaultArguments=BOOKMARKS)
    with refused(NOT_FOUND):
        job.bookmark()
    assert job.prints() == "0\n"
    job.ends(job.start(Arguments={"--exit": "3"}), "FAILED")
    assert [job.prints(Arguments={"--job-bookmark-option": "job-bookmark-" + option}) for option in ("pause", "disable")] == ["1\n", "0\n"]

    slow = job.start(Arguments={"--sleep": "600"})
    with refused("ConcurrentRunsExceededException"):
        job.start()
    queued = job.start(JobRunQueuingEnabled=True)
    until(lambda: job.output(slow))
    assert [job.get(run)["JobRunState"] for run in (slow, queued)] == ["RUNNING", "WAITING"]
    stop = w.glue.batch_stop_job_run(JobName=job.name, JobRunIds=[slow, "none"])
    assert stop["SuccessfulSubmissions"] == [{"JobName": job.name, "JobRunId": slow}] and stop["Errors"][0]["ErrorDetail"]["ErrorCode"] == NOT_FOUND
    job.ends(slow, "STOPPED")
    job.ends(queued)
    assert job.bookmark() == {"n": 2}
    with refused(INVALID):
        w.glue.reset_job_bookmark(JobName=job.name, RunId=slow)
    w.glue.reset_job_bookmark(JobName=job.name)
    assert job.bookmark() == {}

    w.glue.delete_job(JobName=job.name)
    w.glue.create_job(Name=job.name, **job.definition)
    assert w.glue.get_job_runs(JobName=job.name)["JobRuns"] == []
    with refused(NOT_FOUND):
        job.bookmark()


def test_a_bucket_writer_cannot_change_what_runs(w):
    job, rights = Job(w, "print('approved')"), statement(["s3:*", "glue:*", "iam:PassRole"])
    glue = user(w, "glue", rights)
    assert job.prints(by=glue) == "approved\n"
    job.upload("print('changed')", by=user(w, "s3", rights))
    run = job.ends(job.start(glue), "FAILED")
    assert "has changed since" in run["ErrorMessage"] and job.output(run["Id"]) == ""
    with refused(DENIED):
        glue.update_job(JobName=job.name, JobUpdate=job.definition)
    for argument in "--scriptLocation", "--extra-py-files":
        with refused(DENIED):
            job.start(glue, Arguments={argument: f"s3://{job.name}/job.py"})
    assert [job.prints(by=by) for by in (w.glue, glue)] == ["changed\n"] * 2  # the administrator's start pins it

    with refused(DENIED) as caught:
        user(w, "glue", statement("*"), statement("iam:PassRole", "Deny")).create_job(Name=new_name(), **job.definition)
    assert "iam:PassRole" in str(caught.value)
    w.glue.update_job(JobName=job.name, JobUpdate=job.definition | {"DefaultArguments": {"--extra-files": f"s3://{job.name}/typo"}})
    with refused(INVALID) as caught:
        job.start(glue)
    assert "/typo exists" in str(caught.value)

    later = job.definition | {"Role": new_name("r")}
    w.glue.update_job(JobName=job.name, JobUpdate=later)
    w.role("glue", later["Role"])  # it has no rights, and the next update binds it by its name
    w.glue.update_job(JobName=job.name, JobUpdate=later)
    assert "s3:GetObject" in job.ends(job.start(), "FAILED")["ErrorMessage"]
