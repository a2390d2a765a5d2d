//go:build release

package release

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// job names a job, its workflow and that workflow's first trigger.
func (d *dataset) job() string { return d.Name + "-job" }

// jobScript counts its runs in its bookmark.
const jobScript = `import json, os, pathlib
file = pathlib.Path(os.environ["RUNNEL_BOOKMARK_FILE"])
file.write_text(json.dumps({"runs": json.loads(file.read_text()).get("runs", 0) + 1}))
`

func (d *dataset) createWorkflow(s *session) {
	s.rest("s3", "PUT /"+d.lake()+"/count.py", jobScript)
	s.aws("glue:CreateJob", `{"Name": %q, "Role": %q, "Command": {"Name": "pythonshell", "ScriptLocation": "s3://%s/count.py"},
		"DefaultArguments": {"--job-bookmark-option": "job-bookmark-enable"}, "MaxRetries": 1, "Tags": {"team": "lake"}}`, d.job(), d.roleARN(), d.lake())
	s.aws("glue:CreateWorkflow", `{"Name": %q, "DefaultRunProperties": {"shop": "north"}}`, d.job())
	s.aws("glue:CreateTrigger", `{"Name": %q, "WorkflowName": %[1]q, "Type": "ON_DEMAND", "Actions": [{"JobName": %[1]q}]}`, d.job())
	s.aws("glue:CreateTrigger", `{"Name": "%s-nightly", "Type": "SCHEDULED", "Schedule": "cron(0 3 * * ? *)", "Actions": [{"JobName": %[1]q}]}`, d.job())
}

// writeWorkflow runs the job through its trigger, which accepts only the script that was pinned at first.
func (d *dataset) writeWorkflow(s *session) {
	run := decode[struct{ RunID string }](s.t, s.aws("glue:StartWorkflowRun", `{"Name": %q}`, d.job())).RunID
	// Jobs have a low priority, so a busy machine slows them far more than the nodes.
	testenv.Within(s.t, 5*testenv.WaitTimeout, "the workflow has completed", func() error {
		return s.expectAWS(http.StatusOK, `"Status":"COMPLETED"`, "glue:GetWorkflowRun", fmt.Sprintf(`{"Name": %q, "RunId": %q}`, d.job(), run))
	})
}

func (d *dataset) observeWorkflow(s *session, seen document) {
	seen.addAWS(s, "glue:GetJob", `{"JobName": %q}`, d.job())
	seen.addAWS(s, "glue:GetTags", `{"ResourceArn": %q}`, arn("glue", "job/"+d.job()))
	seen.addAWS(s, "glue:GetTrigger", `{"Name": "%s-nightly"}`, d.job())
	seen.addAWS(s, "glue:GetWorkflow", `{"Name": %q, "IncludeGraph": true}`, d.job())
	seen.addAWS(s, "glue:GetWorkflowRuns", `{"Name": %q}`, d.job())
	runs := seen.addAWS(s, "glue:GetJobRuns", `{"JobName": %q}`, d.job())
	if strings.Count(string(runs), `"SUCCEEDED"`) != d.Round {
		s.t.Fatalf("after %d rounds, the job has the runs %s", d.Round, runs)
	}
	entry := seen.addAWS(s, "glue:GetJobBookmark", `{"JobName": %q}`, d.job())
	bookmark := decode[struct{ JobBookmarkEntry struct{ JobBookmark string } }](s.t, entry).JobBookmarkEntry.JobBookmark
	if decode[struct{ Runs int }](s.t, []byte(bookmark)).Runs != d.Round {
		s.t.Fatalf("after %d runs, the job has the bookmark %s", d.Round, bookmark)
	}
}

// createPipeline defines a pipeline that copies an object whenever it is activated.
func (d *dataset) createPipeline(s *session) {
	created := s.aws("datapipeline:CreatePipeline", `{"name": %q, "uniqueId": %[1]q, "tags": [{"key": "team", "value": "lake"}]}`, d.Name)
	d.Pipeline = decode[struct{ PipelineID string }](s.t, created).PipelineID
	check(s.t, s.expectAWS(http.StatusOK, `"errored":false`, "datapipeline:PutPipelineDefinition", fmt.Sprintf(`{"pipelineId": %q, "pipelineObjects": [
		{"id": "Default", "name": "Default", "fields": [{"key": "scheduleType", "stringValue": "ondemand"}, {"key": "role", "stringValue": %q}]},
		{"id": "In", "name": "In", "fields": [{"key": "type", "stringValue": "S3DataNode"}, {"key": "filePath", "stringValue": "s3://%s/in.csv"}]},
		{"id": "Out", "name": "Out", "fields": [{"key": "type", "stringValue": "S3DataNode"}, {"key": "filePath", "stringValue": "s3://%[3]s/out.csv"}]},
		{"id": "Copy", "name": "Copy", "fields": [{"key": "type", "stringValue": "CopyActivity"}, {"key": "workerGroup", "stringValue": "any"},
			{"key": "input", "refValue": "In"}, {"key": "output", "refValue": "Out"}]}]}`, d.Pipeline, d.role(), d.lake())))
}

func (d *dataset) writePipeline(s *session) {
	row := fmt.Sprintf("round,%d\n", d.Round)
	s.rest("s3", "PUT /"+d.lake()+"/in.csv", "%s", row)
	s.aws("datapipeline:ActivatePipeline", `{"pipelineId": %q}`, d.Pipeline)
	testenv.EventuallyNoError(s.t, "the pipeline has finished once in each round", func() error {
		if instances := d.pipelineInstances(s); strings.Count(string(instances), `"FINISHED"`) != d.Round {
			return fmt.Errorf("its instances are %s", instances)
		}
		return nil
	})
	if got := string(s.rest("s3", "GET /"+d.lake()+"/out.csv", "")); got != row {
		s.t.Fatalf("the pipeline wrote %q, want %q", got, row)
	}
}

// pipelineInstances describes the runs of the pipeline's activity. It returns nil if there are none.
func (d *dataset) pipelineInstances(s *session) json.RawMessage {
	s.t.Helper()
	ids := decode[struct{ IDs []string }](s.t, s.aws("datapipeline:QueryObjects", `{"pipelineId": %q, "sphere": "INSTANCE"}`, d.Pipeline)).IDs
	if len(ids) == 0 {
		return nil
	}
	return s.aws("datapipeline:DescribeObjects", `{"pipelineId": %q, "objectIds": ["%s"]}`, d.Pipeline, strings.Join(ids, `", "`))
}

func (d *dataset) observePipeline(s *session, seen document) {
	seen.addAWS(s, "datapipeline:DescribePipelines", `{"pipelineIds": [%q]}`, d.Pipeline)
	seen.addAWS(s, "datapipeline:GetPipelineDefinition", `{"pipelineId": %q}`, d.Pipeline)
	seen.add(s.t, "instances of "+d.Pipeline, d.pipelineInstances(s))
}
