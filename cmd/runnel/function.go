package main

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
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

func newFunction(std stdio) *cobra.Command {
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
				return usage("argument %d is empty", i+1)
			}
		}
		return checkUTF8(args...)
	})
}

func functionView(f *runnelv1.FunctionDescription) map[string]any {
	return map[string]any{
		"name": f.Name, "arn": f.Arn, "runtime": f.Runtime, "handler": f.Handler, "description": f.Description,
		"timeoutSeconds": f.TimeoutSeconds, "memoryMiB": f.MemoryMib, "codeBytes": f.CodeBytes, "codeSha256": f.CodeSha256,
		"modified": moment(time.UnixMilli(f.ModifiedMs)), "variables": append([]string{}, f.Variables...), "problem": f.Problem,
	}
}

func newFunctionList(std stdio) *cobra.Command {
	r := newRemote(std, "table", "json")
	cmd := &cobra.Command{Use: "list", Short: "List the uploaded functions", Example: "  runnel function list", Args: cobra.NoArgs}
	return r.bind(cmd, func(ctx context.Context, c *client.Client, _ []string) error {
		var all []*runnelv1.FunctionDescription
		for after, more := "", true; more; more = after != "" {
			page, err := c.Functions().ListFunctions(ctx, &runnelv1.ListFunctionsRequest{Region: r.region, After: after})
			if err != nil {
				return err
			}
			all, after = append(all, page.Functions...), page.Next
		}
		if r.json() {
			return printJSON(std.out, viewsOf(all, functionView))
		}
		t := newTable(std.out, "NAME", "RUNTIME", "HANDLER", "CODE", "MODIFIED")
		for _, f := range all {
			t.Row(f.Name, f.Runtime, f.Handler, size(f.CodeBytes), moment(time.UnixMilli(f.ModifiedMs)))
		}
		return t.Flush()
	})
}

func viewsOf[T any](items []T, view func(T) map[string]any) []map[string]any {
	views := make([]map[string]any, len(items))
	for i, item := range items {
		views[i] = view(item)
	}
	return views
}

func newFunctionDescribe(std stdio) *cobra.Command {
	r := newRemote(std, "table", "json")
	cmd := &cobra.Command{
		Use: "describe NAME", Short: "Show a function's settings, and the lag and last result of its triggers",
		Example: "  runnel function describe audit", Args: textArgs(1, 1),
	}
	return r.bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		described, err := c.Functions().DescribeFunction(ctx, &runnelv1.DescribeFunctionRequest{Region: r.region, Function: args[0]})
		if err != nil {
			return err
		}
		f := described.Function
		if f == nil {
			return usage(`%s is installed with --functions and has no settings; "runnel function trigger list" shows its triggers`, args[0])
		}
		list, err := c.Functions().ListTriggers(ctx, &runnelv1.ListTriggersRequest{Region: r.region, Function: args[0], WithProgress: true})
		view := functionView(f)
		switch {
		case err == nil:
			view["triggers"] = viewsOf(list.Triggers, triggerView)
		case stream.CodeOf(err) == stream.CodeAccessDenied:
			fmt.Fprintf(std.err, "warning: cannot list the triggers: %v\n", err)
		default:
			return err
		}
		if r.json() {
			return printJSON(std.out, view)
		}
		t := newTable(std.out)
		t.Row("ARN:", f.Arn)
		t.Row("Status:", cmp.Or(f.Problem, "Active"))
		t.Row("Description:", cli.Dash(f.Description))
		t.Row("Runtime:", f.Runtime)
		t.Row("Handler:", f.Handler)
		t.Row("Timeout:", time.Duration(f.TimeoutSeconds)*time.Second)
		t.Row("Memory:", fmt.Sprint(f.MemoryMib, " MiB"))
		t.Row("Variables:", cli.Dash(strings.Join(f.Variables, ", ")))
		t.Row("Code:", size(f.CodeBytes)+", SHA-256 "+base64.StdEncoding.EncodeToString(f.CodeSha256))
		t.Row("Modified:", view["modified"])
		if err := t.Flush(); err != nil || len(list.GetTriggers()) == 0 {
			return err
		}
		fmt.Fprintln(std.out)
		return printTriggers(std.out, list.Triggers)
	})
}

func newFunctionDelete(std stdio) *cobra.Command {
	r := newRemote(std)
	cmd := &cobra.Command{Use: "delete NAME", Short: "Delete a function and its triggers", Example: "  runnel function delete audit", Args: textArgs(1, 1)}
	return r.bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		_, err := c.Functions().DeleteFunction(ctx, &runnelv1.DeleteFunctionRequest{Region: r.region, Function: args[0]})
		if err == nil {
			r.say("function %s deleted", args[0])
		}
		return err
	})
}
