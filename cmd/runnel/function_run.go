package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/progress"
	"github.com/runnel-io/runnel/internal/lib/textfile"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

const (
	maxEventBytes = 6 << 20
	logPollPause  = 250 * time.Millisecond
)

func newFunctionInvoke(std stdio) *cobra.Command {
	r := newRemote(std)
	cmd := &cobra.Command{
		Use: "invoke NAME [JSON]", Short: "Invoke a function and print its response", Args: textArgs(1, 2),
		Long: `Invoke a function once with an event, which is {} by default. The response goes to standard output, and the last
4 KiB of the function's output go to standard error. If the function fails, the exit code is 1.`,
		Example: `  runnel function invoke greet '{"name": "Ada"}'
  runnel function invoke audit --file event.json`,
	}
	file := cmd.Flags().String("file", "", "read the event from `FILE`, or from standard input for -")
	return r.bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		event, err := r.readEvent(*file, strings.Join(args[1:], ""))
		if err != nil {
			return err
		}
		result, err := c.Functions().InvokeFunction(ctx, &runnelv1.InvokeFunctionRequest{Region: r.region, Function: args[0], Payload: event})
		if err != nil {
			return err
		}
		fmt.Fprint(std.err, result.LogTail)
		if _, err = fmt.Fprintf(std.out, "%s\n", result.Payload); err == nil && result.Failed {
			return fmt.Errorf("function %s failed (request %s)", args[0], result.RequestId)
		}
		return err
	})
}

func (r *remote) readEvent(file, argument string) ([]byte, error) {
	if file == "" {
		return []byte(argument), nil
	}
	if argument != "" {
		return nil, usage("give the event either as an argument or with --file")
	}
	input, _, err := r.open(file)
	if err != nil {
		return nil, err
	}
	defer input.Close()
	event, err := textfile.ReadAll(input, maxEventBytes)
	if err != nil {
		return nil, usage("%s: %w", inputName(file), err)
	}
	return event, nil
}

func newFunctionLogs(std stdio) *cobra.Command {
	r, req := newRemote(std, "text", "json"), &runnelv1.GetFunctionLogsRequest{}
	r.retries = progress.NewRetryNotice(std.err, "runnel function logs")
	cmd := &cobra.Command{
		Use: "logs NAME", Short: "Print a function's recent output from all nodes", Args: textArgs(1, 1),
		Long: `Print what a function wrote to standard output and standard error, and why invocations failed. Each node keeps up to
1 MiB per function in memory, until it restarts.`,
		Example: "  runnel function logs audit --follow\n  runnel function logs audit --since 10m --output json",
	}
	follow := cmd.Flags().BoolP("follow", "f", false, "keep printing new lines until interrupted")
	since := cmd.Flags().String("since", "", "skip lines before `TIME`: a date or time, or a duration ago such as 10m")
	cmd.Flags().Uint32VarP(&req.Limit, "lines", "n", 0, "begin with the last `COUNT` lines (default: all, up to 10,000)")
	return r.bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		if *since != "" {
			at, ok := parseTime(*since, time.Now())
			if !ok {
				return usage("--since: invalid time %q; use a time like 2026-11-26T08:00:00Z, or a duration like 10m", *since)
			}
			req.SinceMs = at.UnixMilli()
		}
		req.Region, req.Function = r.region, args[0]
		return r.printFunctionLogs(ctx, c, req, *follow)
	})
}

func (r *remote) printFunctionLogs(ctx context.Context, c *client.Client, req *runnelv1.GetFunctionLogsRequest, follow bool) error {
	var unreachable []string
	for ; ; time.Sleep(logPollPause) {
		page, err := c.Functions().GetFunctionLogs(ctx, req)
		switch {
		case ctx.Err() != nil: // an interrupt is how following usually ends
			return &failure{Code: exitInterrupted, Err: errors.New("")}
		case err != nil && req.Cursor != nil && stream.CodeOf(err).Retryable():
			continue
		case err != nil:
			return err
		case page.Omitted && (req.Cursor != nil || req.Limit == 0 && req.SinceMs != 0):
			fmt.Fprintln(r.std.err, "warning: some lines were skipped, because the function wrote more than the nodes keep")
		}
		for _, node := range page.UnreachableNodes {
			if !slices.Contains(unreachable, node) {
				fmt.Fprintf(r.std.err, "warning: node %s is unreachable, so its lines are missing\n", node)
			}
		}
		for _, line := range page.Lines {
			err = cmp.Or(err, r.printLogLine(line))
		}
		if err != nil || !follow {
			return err
		}
		req.Cursor, req.Limit, unreachable = page.Cursor, 0, page.UnreachableNodes
	}
}

func (r *remote) printLogLine(line *runnelv1.FunctionLogLine) error {
	at := moment(time.UnixMilli(line.TimeMs))
	if r.json() {
		return json.NewEncoder(r.std.out).Encode(map[string]string{"time": at, "node": line.Node, "requestId": line.RequestId, "text": line.Text})
	}
	_, err := fmt.Fprintln(r.std.out, at, line.Text)
	return err
}
