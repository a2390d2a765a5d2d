// Package jobcmd implements "runnel job" on the Glue, Logs and S3 APIs.
package jobcmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/aws/awsjson"
	"github.com/runnel-io/runnel/stream"
)

// New returns "runnel job".
func New(std cli.Stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use: "job", Short: "Run Python and Spark scripts as batch jobs", GroupID: "use",
		Long: `Run Python and Spark scripts as Glue jobs, and inspect their runs. Nodes need --function-uploads. For schedules and
workflows, use "aws glue" after "runnel env".`,
		Example: "  runnel job run flatten.py -- --day 2026-11-26\n  runnel job list flatten",
	}
	cmd.AddCommand(newRun(std), newList(std), newLogs(std), newStop(std))
	return cmd
}

// job has the members of Glue's Job that the commands use.
type job struct {
	Name    string
	Command struct{ Name, ScriptLocation string }
}

// jobRun has the members of Glue's JobRun that the commands use.
type jobRun struct {
	ID, JobName, JobRunState, StateDetail, ErrorMessage, LogGroupName string

	Attempt, ExecutionTime int
	StartedOn              float64
}

func (r *jobRun) active() bool {
	switch r.JobRunState {
	case "WAITING", "STARTING", "RUNNING", "STOPPING":
		return true
	}
	return false
}

// listing is a response of GetJobs or GetJobRuns.
type listing struct {
	Jobs      []job
	JobRuns   []jobRun
	NextToken string
}

func (s *session) listAll(ctx context.Context, operation string, input object) (all listing, err error) {
	for {
		var page listing
		err = s.Call(ctx, awsjson.Glue, operation, input, &page)
		all.Jobs, all.JobRuns = append(all.Jobs, page.Jobs...), append(all.JobRuns, page.JobRuns...)
		if input["NextToken"] = page.NextToken; err != nil || page.NextToken == "" {
			return all, err
		}
	}
}

// findRuns returns the run that the arguments NAME [RUN] name, or else all runs of the job, newest first.
func (s *session) findRuns(ctx context.Context, args []string) ([]jobRun, error) {
	if len(args) > 1 {
		run, err := s.getRun(ctx, args[0], args[1])
		return []jobRun{run}, err
	}
	all, err := s.listAll(ctx, "GetJobRuns", object{"JobName": args[0]})
	return all.JobRuns, err
}

func newList(std cli.Stdio) *cobra.Command {
	s := newSession(std, "table", "json")
	cmd := &cobra.Command{
		Use: "list [NAME]", Short: "List the jobs, or the runs of one job", Args: cli.Args(0, 1, "specify at most one job"),
		Example: "  runnel job list\n  runnel job list flatten --output json",
	}
	return s.bind(cmd, func(ctx context.Context, args []string) error {
		if len(args) > 0 {
			return s.printRuns(ctx, args)
		}
		all, err := s.listAll(ctx, "GetJobs", object{})
		if err != nil {
			return err
		}
		views := remote.Views(all.Jobs, func(j job) object {
			return object{"name": j.Name, "type": j.Command.Name, "script": j.Command.ScriptLocation}
		})
		return remote.List(s.Remote, views, `No jobs. Create one with "runnel job run SCRIPT".`, []string{"NAME", "TYPE", "SCRIPT"},
			func(t *cli.Table, v object) { t.Row(v["name"], v["type"], v["script"]) })
	})
}

func (s *session) printRuns(ctx context.Context, args []string) error {
	runs, err := s.findRuns(ctx, args)
	if err != nil {
		return err
	}
	views := remote.Views(runs, func(r jobRun) object {
		started := cli.Moment(time.UnixMilli(int64(r.StartedOn * 1000)))
		return object{"id": r.ID, "state": r.JobRunState, "started": started, "seconds": r.ExecutionTime, "error": r.ErrorMessage}
	})
	return remote.List(s.Remote, views, "The job has no runs.", []string{"RUN", "STATE", "STARTED", "SECONDS", "ERROR"},
		func(t *cli.Table, v object) { t.Row(v["id"], v["state"], v["started"], v["seconds"], v["error"]) })
}

func newLogs(std cli.Stdio) *cobra.Command {
	s := newSession(std)
	cmd := &cobra.Command{
		Use: "logs NAME [RUN]", Short: "Print the output of a run, by default the latest", Args: cli.Args(1, 2, "specify a job, and optionally a run"),
		Example: "  runnel job logs flatten\n  runnel job logs flatten --follow",
	}
	follow := cmd.Flags().BoolP("follow", "f", false, "keep printing until the run and its retries end, and exit with 1 unless it succeeds")
	return s.bind(cmd, func(ctx context.Context, args []string) error {
		runs, err := s.findRuns(ctx, args)
		switch {
		case err != nil:
			return err
		case len(runs) == 0:
			return stream.Errorf(stream.CodeNotFound, "job %s has no runs", args[0])
		}
		f := &follower{session: s, run: runs[0]}
		if *follow {
			return cli.QuietInterrupt(ctx, f.follow(ctx))
		}
		return f.printOutput(ctx)
	})
}

func newStop(std cli.Stdio) *cobra.Command {
	s := newSession(std)
	cmd := &cobra.Command{
		Use: "stop NAME [RUN]", Short: "Stop a run, by default all active runs of the job", Args: cli.Args(1, 2, "specify a job, and optionally a run"),
		Example: "  runnel job stop flatten",
	}
	return s.bind(cmd, func(ctx context.Context, args []string) error {
		runs, err := s.findRuns(ctx, args)
		if err != nil {
			return err
		}
		var results []error
		for _, run := range runs {
			if run.active() {
				results = append(results, s.Done(s.stop(ctx, &run), "run %s is stopping", run.ID))
			}
		}
		if results == nil {
			s.Say("there is nothing to stop")
		}
		return errors.Join(results...)
	})
}

func (s *session) getRun(ctx context.Context, name, id string) (jobRun, error) {
	var output struct{ JobRun jobRun }
	err := s.Call(ctx, awsjson.Glue, "GetJobRun", object{"JobName": name, "RunId": id}, &output)
	return output.JobRun, err
}

// stop succeeds also if the run has ended meanwhile.
func (s *session) stop(ctx context.Context, run *jobRun) error {
	var output struct {
		Errors []struct{ ErrorDetail struct{ ErrorMessage string } }
	}
	err := s.Call(ctx, awsjson.Glue, "BatchStopJobRun", object{"JobName": run.JobName, "JobRunIds": []string{run.ID}}, &output)
	if err != nil || len(output.Errors) == 0 {
		return err
	}
	if now, err := s.getRun(ctx, run.JobName, run.ID); err != nil || !now.active() || now.JobRunState == "STOPPING" {
		return err
	}
	return fmt.Errorf("cannot stop run %s: %s", run.ID, output.Errors[0].ErrorDetail.ErrorMessage)
}
