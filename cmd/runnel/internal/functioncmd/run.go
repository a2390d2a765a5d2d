package functioncmd

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/feed"
	"github.com/runnel-io/runnel/cmd/runnel/internal/progress"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/lib/textfile"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

const (
	maxEventBytes = 6 << 20
	logPollPause  = 250 * time.Millisecond
)

func newFunctionInvoke(std cli.Stdio) *cobra.Command {
	r := remote.New(std, functions)
	cmd := &cobra.Command{
		Use: "invoke NAME [JSON]", Short: "Invoke a function and print its response", Args: textArgs(1, 2),
		Long: `Invoke a function once with an event, which is {} by default. The response goes to standard output, and the last
4 KiB of the function's output go to standard error. If the function fails, the exit code is 1.`,
		Example: `  runnel function invoke greet '{"name": "Ada"}'
  runnel function invoke audit --file event.json`,
	}
	file := cmd.Flags().String("file", "", "read the event from `FILE`, or from standard input for -")
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		event, err := readEvent(r, *file, strings.Join(args[1:], ""))
		if err != nil {
			return err
		}
		result, err := c.Functions().InvokeFunction(ctx, &runnelv1.InvokeFunctionRequest{Region: r.Region, Function: args[0], Payload: event})
		if err != nil {
			return err
		}
		fmt.Fprint(std.Err, result.LogTail)
		if _, err = fmt.Fprintf(std.Out, "%s\n", result.Payload); err == nil && result.Failed {
			return fmt.Errorf("function %s failed (request %s)", args[0], result.RequestId)
		}
		return err
	})
}

func readEvent(r *remote.Remote, file, argument string) ([]byte, error) {
	if file == "" {
		return []byte(argument), nil
	}
	if argument != "" {
		return nil, cli.Usage("give the event either as an argument or with --file")
	}
	input, _, err := feed.Open(file, r.In)
	if err != nil {
		return nil, err
	}
	defer input.Close()
	event, err := textfile.ReadAll(input, maxEventBytes)
	if err != nil {
		return nil, cli.Usage("%s: %w", feed.Name(file), err)
	}
	return event, nil
}

func newFunctionLogs(std cli.Stdio) *cobra.Command {
	r, req := remote.New(std, functions, "text", "json"), &runnelv1.GetFunctionLogsRequest{}
	r.Retries = progress.NewRetryNotice(std.Err, "runnel function logs")
	cmd := &cobra.Command{
		Use: "logs NAME", Short: "Print a function's recent output from all nodes", Args: textArgs(1, 1),
		Long: `Print what a function wrote to standard output and standard error, and why invocations failed. Each node keeps up to
1 MiB per function in memory, until it restarts.`,
		Example: "  runnel function logs audit --follow\n  runnel function logs audit --since 10m --output json",
	}
	follow := cmd.Flags().BoolP("follow", "f", false, "keep printing new lines until interrupted")
	since := cmd.Flags().String("since", "", "skip lines before `TIME`: a date or time, or a duration ago such as 10m")
	cmd.Flags().Uint32VarP(&req.Limit, "lines", "n", 0, "begin with the last `COUNT` lines (default: all, up to 10,000)")
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		if *since != "" {
			at, ok := remote.ParseTime(*since, time.Now())
			if !ok {
				return cli.Usage("--since: invalid time %q; use a time like 2026-11-26T08:00:00Z, or a duration like 10m", *since)
			}
			req.SinceMs = at.UnixMilli()
		}
		req.Region, req.Function = r.Region, args[0]
		return printFunctionLogs(ctx, r, c, req, *follow)
	})
}

func printFunctionLogs(ctx context.Context, r *remote.Remote, c *client.Client, req *runnelv1.GetFunctionLogsRequest, follow bool) error {
	var unreachable []string
	for ; ; time.Sleep(logPollPause) {
		page, err := c.Functions().GetFunctionLogs(ctx, req)
		switch {
		case ctx.Err() != nil:
			return cli.QuietInterrupt(ctx, err)
		case err != nil && req.Cursor != nil && stream.CodeOf(err).Retryable():
			continue
		case err != nil:
			return err
		case page.Omitted && (req.Cursor != nil || req.Limit == 0 && req.SinceMs != 0):
			fmt.Fprintln(r.Err, "warning: some lines were skipped, because the function wrote more than the nodes keep")
		}
		for _, node := range page.UnreachableNodes {
			if !slices.Contains(unreachable, node) {
				fmt.Fprintf(r.Err, "warning: node %s is unreachable, so its lines are missing\n", node)
			}
		}
		for _, line := range page.Lines {
			err = cmp.Or(err, printLogLine(r, line))
		}
		if err != nil || !follow {
			return err
		}
		req.Cursor, req.Limit, unreachable = page.Cursor, 0, page.UnreachableNodes
	}
}

func printLogLine(r *remote.Remote, line *runnelv1.FunctionLogLine) error {
	at := cli.Moment(time.UnixMilli(line.TimeMs))
	if r.JSON() {
		return json.NewEncoder(r.Out).Encode(map[string]string{"time": at, "node": line.Node, "requestId": line.RequestId, "text": line.Text})
	}
	_, err := fmt.Fprintln(r.Out, at, line.Text)
	return err
}
