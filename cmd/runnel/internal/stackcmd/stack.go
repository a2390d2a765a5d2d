// Package stackcmd implements "runnel stack".
package stackcmd

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/lib/termsafe"
	"github.com/runnel-io/runnel/service/stacksvc/stackfile"
)

// New returns "runnel stack".
func New(std cli.Stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "stack",
		Short:   "Check CloudFormation and SAM templates",
		GroupID: "use",
		Long:    `Check CloudFormation and SAM templates. To deploy one, use AWS's tools after "runnel env", or "runnel dev --init".`,
		Example: "  runnel stack check template.yaml",
	}
	cmd.AddCommand(check(std))
	return cmd
}

func check(std cli.Stdio) *cobra.Command {
	var parameters map[string]string
	var skip bool
	var format string
	s := &config.Settings{}
	s.Add(config.StackParameters(&parameters))
	s.AddSwitch("skip-unsupported-types", "report resources of unsupported types as skipped instead of rejected", &skip)
	cli.AddOutput(s, &format)
	cmd := &cobra.Command{
		Use:   "check FILE",
		Short: "Show what a template's resources would be on Runnel, without a node",
		Long: `Show what each resource of a CloudFormation or SAM template would be on Runnel: real, recorded in the stack only,
external on a server that the operator names, or rejected. Nested templates are read from local paths.

The command needs no node, so it cannot judge names in use, permissions, or values that only a service validates.
It exits with 1 if the template would be rejected.`,
		Example: `  runnel stack check template.yaml
  runnel stack check cdk.out/Shop.template.json --stack-parameters Stage=test --output json`,
		Args: cli.OneArg("specify one template file, in JSON or YAML"),
	}
	return cli.Bind(cmd, s, func(ctx context.Context, args []string) error {
		bundle, err := stackfile.Load(args[0], func(string) ([]byte, error) { return nil, nil }) // the code need not be built yet
		if err != nil {
			return err
		}
		report, err := bundle.Check(ctx, parameters, skip)
		if err != nil {
			return err
		}
		if format == "json" {
			err = cli.PrintJSON(std.Out, report)
		} else {
			err = printReport(std.Out, report)
		}
		if err == nil && len(report.Errors) > 0 {
			err = fmt.Errorf("%s would be rejected: %s", args[0], cli.Plural(len(report.Errors), "error"))
		}
		return err
	})
}

func printReport(w io.Writer, report *stackfile.Report) error {
	var err error
	t := cli.NewTable(w, "RESOURCE", "TYPE", "RESULT")
	for _, r := range report.Resources {
		t.Row(r.LogicalID, r.Type, r.Result)
	}
	if len(report.Resources) > 0 {
		err = t.Flush()
	}
	for _, warning := range report.Warnings {
		fmt.Fprintln(w, "warning:", termsafe.Line(warning))
	}
	for _, fault := range report.Errors {
		fmt.Fprintln(w, "error:", termsafe.Line(fault))
	}
	return err
}
