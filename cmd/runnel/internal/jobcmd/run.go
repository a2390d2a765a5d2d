package jobcmd

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/aws/awsjson"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/lib/textfile"
)

type runner struct {
	*session

	name, kind, role string
	retries          int
	timeout          time.Duration
	detach           bool

	script    []byte
	arguments map[string]string
}

func newRun(std cli.Stdio) *cobra.Command {
	r := &runner{session: newSession(std)}
	cmd := &cobra.Command{
		Use: "run SCRIPT [-- --KEY VALUE...]", Short: "Upload a script, run it and print its output", Args: cli.UTF8(r.readArgs),
		Long: `Upload a Python script to the bucket runnel-jobs-ACCOUNT, define a job for it, run it and print its output. A script that
imports pyspark, or a part of awsglue other than utils, runs on Spark. Arguments after "--" go to the script.

The exit code is 0 if the run succeeds, and 1 if it fails, times out or is stopped by someone else. Ctrl-C stops the run.

Running the command again replaces the job's definition, and keeps its history and bookmark. It never replaces a job
whose script is in another bucket.`,
		Example: `  runnel job run flatten.py
  runnel job run flatten.py --retries 2 --role etl -- --day 2026-11-26 --job-bookmark-option job-bookmark-enable`,
	}
	flags := cmd.Flags()
	flags.StringVar(&r.name, "name", "", "`NAME` of the job (default: the script's name without its extension)")
	flags.Func("type", "`TYPE` of the job: glueetl for Spark, or pythonshell (default: detected)", config.OneOf(&r.kind, "glueetl", "pythonshell"))
	flags.StringVar(&r.role, "role", "runnel-job", "`NAME` or ARN of the script's role; under --auth strict, the script has no rights unless the role exists")
	flags.Func("retries", "`COUNT` of further attempts after a failure, up to 10 (default 0)", config.Int(&r.retries, 0, 10))
	flags.Func("timeout", "`DURATION` after which the run is ended, rounded up to minutes (default: Glue's default timeout)", config.Duration(&r.timeout, time.Minute, 7*24*time.Hour))
	flags.BoolVar(&r.detach, "detach", false, "print the run's ID and exit, instead of following the run")
	cmd.SetFlagErrorFunc(func(_ *cobra.Command, err error) error {
		return &cli.Failure{Code: cli.ExitUsage, Err: err, Hint: `The script's own arguments go after "--". See "runnel job run --help".`}
	})
	return r.bind(cmd, r.run)
}

// readArgs reports faults of the script and its arguments before a node is contacted.
func (r *runner) readArgs(cmd *cobra.Command, args []string) (err error) {
	if len(args) != 1 && cmd.ArgsLenAtDash() != 1 {
		return cli.Usage(`specify one script, and put its arguments after "--"`)
	}
	if r.arguments, err = parseArguments(args[1:]); err == nil {
		r.script, err = textfile.ReadFile(args[0], cli.MaxTextFile)
	}
	return err
}

func (r *runner) run(ctx context.Context, args []string) error {
	stem := strings.TrimSuffix(filepath.Base(args[0]), filepath.Ext(args[0]))
	r.name = cmp.Or(r.name, stem)
	if err := r.define(ctx, stem); err != nil {
		return err
	}
	// An interrupt must not lose the ID of a run that has started.
	uninterrupted := context.WithoutCancel(ctx)
	var started struct{ JobRunID string }
	if err := r.Client(awsjson.Glue).Do(uninterrupted, "StartJobRun", object{"JobName": r.name, "Arguments": r.arguments}, &started); err != nil {
		return err
	}
	if r.detach {
		return r.Done(nil, "%s", started.JobRunID)
	}
	fmt.Fprintf(r.Err, "job %s started: run %s\n", r.name, started.JobRunID)
	f := &follower{session: r.session, run: jobRun{JobName: r.name, ID: started.JobRunID}}
	err := f.follow(ctx)
	if err == nil || ctx.Err() == nil {
		return err
	}
	fmt.Fprintln(r.Err, "stopping the run; interrupt again to exit without waiting")
	f.stopping = true
	if err = f.follow(uninterrupted); f.run.JobRunState == "STOPPED" {
		return &cli.Failure{Code: cli.ExitInterrupted, Err: err}
	}
	return err
}

// define uploads the script, and creates or replaces the job.
func (r *runner) define(ctx context.Context, stem string) error {
	bucket := "runnel-jobs-" + r.Account // all accounts share the names of buckets
	var existing struct{ Job *job }
	err := r.Call(ctx, awsjson.Glue, "GetJob", object{"JobName": r.name}, &existing)
	switch {
	case err != nil && !awsjson.Is(err, "EntityNotFound"):
		return err
	case existing.Job != nil && !strings.HasPrefix(existing.Job.Command.ScriptLocation, "s3://"+bucket+"/"):
		return &cli.Failure{
			Code: cli.ExitInUse, Hint: "Choose another name with --name.",
			Err: fmt.Errorf("job %s exists and was not defined by this command: its script is %s", r.name, existing.Job.Command.ScriptLocation),
		}
	}
	location, err := r.upload(ctx, bucket, stem)
	if err != nil {
		return err
	}
	// The run names its script too, because another command may redefine the job before the start.
	r.arguments["--scriptLocation"] = cmp.Or(r.arguments["--scriptLocation"], location)
	definition := r.definition(location)
	if existing.Job != nil {
		return r.Call(ctx, awsjson.Glue, "UpdateJob", object{"JobName": r.name, "JobUpdate": definition}, nil)
	}
	definition["Name"] = r.name
	return r.Client(awsjson.Glue).Do(ctx, "CreateJob", definition, nil)
}

// upload gives each version of a script its own key, so that an earlier run's retry still finds the version that it pinned.
func (r *runner) upload(ctx context.Context, bucket, stem string) (location string, err error) {
	// The managed policy AWSGlueServiceRole allows reading folders named aws-glue-*.
	path := fmt.Sprintf("/%s/aws-glue-scripts/%.8x/%s.py", bucket, sha256.Sum256(r.script), regexp.MustCompile(`[^\w-]`).ReplaceAllString(stem, "_"))
	s3 := r.Client(awsjson.S3)
	if err = s3.Put(ctx, "PutObject", path, r.script); awsjson.Is(err, "NoSuchBucket") {
		if err = s3.Put(ctx, "CreateBucket", "/"+bucket, nil); err == nil || awsjson.Is(err, "BucketAlreadyOwnedByYou") {
			err = s3.Put(ctx, "PutObject", path, r.script)
		}
	}
	return "s3:/" + path, err
}

func (r *runner) definition(location string) object {
	detected := "pythonshell"
	if usesSpark(r.script) {
		detected = "glueetl"
	}
	d := object{"Command": object{"Name": cmp.Or(r.kind, detected), "ScriptLocation": location}, "Role": r.role, "MaxRetries": r.retries}
	if !strings.HasPrefix(r.role, "arn:") {
		d["Role"] = "arn:aws:iam::" + r.Account + ":role/" + r.role
	}
	if r.timeout > 0 {
		d["Timeout"] = int((r.timeout + time.Minute - 1) / time.Minute)
	}
	return d
}
