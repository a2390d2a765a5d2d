// Package functioncmd holds the "runnel function" commands.
package functioncmd

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

var functions = remote.Resource{
	ListHint: `Run "runnel function list" to list the functions, and select a region with --region.`,
	NoHint: []stream.Code{
		stream.CodeOverloaded,    // the node is running, but has no capacity for the function
		stream.CodeLimitExceeded, // --quotas does not lift the limits of functions
	},
}

// New returns "runnel function".
func New(std cli.Stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use: "function", Short: "Deploy, trigger and inspect Lambda functions", GroupID: "use",
		Long: `Manage functions and the triggers that invoke them with a stream's records. They are the functions and event source
mappings of the Lambda API. Nodes accept and run uploaded code only with --function-uploads.`,
		Example: `  runnel function deploy audit audit.py --stream orders
  runnel function logs audit --follow`,
	}
	cmd.AddCommand(newFunctionDeploy(std), newFunctionList(std), newFunctionDescribe(std), newFunctionInvoke(std),
		newFunctionLogs(std), newFunctionTrigger(std), newFunctionDelete(std), newFunctionInstallSDK(std))
	return cmd
}

// textArgs accepts a range of arguments, none of which is empty.
func textArgs(least, most int) cobra.PositionalArgs {
	return cobra.MatchAll(cobra.RangeArgs(least, most), func(_ *cobra.Command, args []string) error {
		for i, arg := range args {
			if arg == "" {
				return cli.Usage("argument %d is empty", i+1)
			}
		}
		return cli.CheckUTF8(args...)
	})
}

func functionView(f *runnelv1.FunctionDescription) map[string]any {
	return map[string]any{
		"name": f.Name, "arn": f.Arn, "runtime": f.Runtime, "handler": f.Handler, "description": f.Description,
		"timeoutSeconds": f.TimeoutSeconds, "memoryMiB": f.MemoryMib, "codeBytes": f.CodeBytes, "codeSha256": f.CodeSha256,
		"modified": cli.Moment(time.UnixMilli(f.ModifiedMs)), "variables": append([]string{}, f.Variables...), "problem": f.Problem,
	}
}

func newFunctionList(std cli.Stdio) *cobra.Command {
	r := remote.New(std, functions, "table", "json")
	cmd := &cobra.Command{Use: "list", Short: "List the uploaded functions", Example: "  runnel function list", Args: cobra.NoArgs}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, _ []string) error {
		var all []*runnelv1.FunctionDescription
		for after, more := "", true; more; more = after != "" {
			page, err := c.Functions().ListFunctions(ctx, &runnelv1.ListFunctionsRequest{Region: r.Region, After: after})
			if err != nil {
				return err
			}
			all, after = append(all, page.Functions...), page.Next
		}
		if r.JSON() {
			return cli.PrintJSON(std.Out, remote.Views(all, functionView))
		}
		t := cli.NewTable(std.Out, "NAME", "RUNTIME", "HANDLER", "CODE", "MODIFIED")
		for _, f := range all {
			t.Row(f.Name, f.Runtime, f.Handler, cli.Size(f.CodeBytes), cli.Moment(time.UnixMilli(f.ModifiedMs)))
		}
		return t.Flush()
	})
}

func newFunctionDescribe(std cli.Stdio) *cobra.Command {
	r := remote.New(std, functions, "table", "json")
	cmd := &cobra.Command{
		Use: "describe NAME", Short: "Show a function's settings, and the lag and last result of its triggers",
		Example: "  runnel function describe audit", Args: textArgs(1, 1),
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		described, err := c.Functions().DescribeFunction(ctx, &runnelv1.DescribeFunctionRequest{Region: r.Region, Function: args[0]})
		if err != nil {
			return err
		}
		f := described.Function
		if f == nil {
			return cli.Usage(`%s is installed with --functions and has no settings; "runnel function trigger list" shows its triggers`, args[0])
		}
		list, err := c.Functions().ListTriggers(ctx, &runnelv1.ListTriggersRequest{Region: r.Region, Function: args[0], WithProgress: true})
		view := functionView(f)
		switch {
		case err == nil:
			view["triggers"] = remote.Views(list.Triggers, triggerView)
		case stream.CodeOf(err) == stream.CodeAccessDenied:
			fmt.Fprintf(std.Err, "warning: cannot list the triggers: %v\n", err)
		default:
			return err
		}
		if r.JSON() {
			return cli.PrintJSON(std.Out, view)
		}
		t := cli.NewTable(std.Out)
		t.Row("ARN:", f.Arn)
		t.Row("Status:", cmp.Or(f.Problem, "Active"))
		t.Row("Description:", cli.Dash(f.Description))
		t.Row("Runtime:", f.Runtime)
		t.Row("Handler:", f.Handler)
		t.Row("Timeout:", time.Duration(f.TimeoutSeconds)*time.Second)
		t.Row("Memory:", fmt.Sprint(f.MemoryMib, " MiB"))
		t.Row("Variables:", cli.Dash(strings.Join(f.Variables, ", ")))
		t.Row("Code:", cli.Size(f.CodeBytes)+", SHA-256 "+base64.StdEncoding.EncodeToString(f.CodeSha256))
		t.Row("Modified:", view["modified"])
		if err := t.Flush(); err != nil || len(list.GetTriggers()) == 0 {
			return err
		}
		fmt.Fprintln(std.Out)
		return printTriggers(std.Out, list.Triggers)
	})
}

func newFunctionDelete(std cli.Stdio) *cobra.Command {
	r := remote.New(std, functions)
	cmd := &cobra.Command{Use: "delete NAME", Short: "Delete a function and its triggers", Example: "  runnel function delete audit", Args: textArgs(1, 1)}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		_, err := c.Functions().DeleteFunction(ctx, &runnelv1.DeleteFunctionRequest{Region: r.Region, Function: args[0]})
		return r.Done(err, "function %s deleted", args[0])
	})
}
