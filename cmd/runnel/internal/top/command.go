package top

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/internal/lib/retry"
)

// topCmd is what `runnel top` can be told.
type topCmd struct {
	*remote.Remote
	admin string
	every time.Duration
	by    string
	once  bool
}

// Command returns "runnel top".
func Command(std cli.Stdio) *cobra.Command {
	t := &topCmd{Remote: remote.New(std, remote.Cluster, "table", "json")}
	orders := lists.Map(Orders, func(o Order) string { return string(o) })
	s := t.Settings
	s.Add(config.Setting{Name: "admin", Usage: "admin `ADDRESS` of a standalone node; the addresses of a cluster's nodes are discovered automatically", Default: "127.0.0.1:7071", Parse: config.Address(&t.admin)})
	s.Add(config.Setting{Name: "every", Usage: "`DURATION` between samples", Default: "2s", Parse: config.Duration(&t.every, 100*time.Millisecond, time.Hour)})
	s.Add(config.Setting{Name: "sort", Usage: "`" + strings.Join(orders, "|") + "`: sort order of streams and shards", Default: orders[0], Parse: config.OneOf(&t.by, orders...)})
	s.AddSwitch("once", "take two samples, print the rates between them, and exit", &t.once)
	s.Check(func() error {
		if t.JSON() && !t.once {
			return errors.New("--output json requires --once")
		}
		return nil
	})
	cmd := &cobra.Command{
		Use:     "top",
		Short:   "Monitor throughput, hot shards, throttling and consumer lag",
		GroupID: "use",
		Long: `Show live put and read rates of nodes, streams and shards, with shard leaders, throttling and consumer group lag.
USED is a shard's load as a percentage of the Kinesis write limit. Press s to change the sort order, and q or Ctrl-C
to quit.

Streams named ACCOUNT/firehose/... buffer the records that are put directly into delivery streams.

The command reads metrics from the admin address of every node, so those addresses must be reachable.`,
		Example: "  runnel top\n  runnel top --sort lag --every 5s\n  runnel top --once --output json | jq '.shards[:3]'",
		Args:    cobra.NoArgs,
	}
	return t.Bind(cmd, func(ctx context.Context, c *client.Client, _ []string) error { return t.run(ctx, c) })
}

func (t *topCmd) run(ctx context.Context, c *client.Client) error {
	take := func(ctx context.Context) (Look, error) { return Take(ctx, c, t.admin, time.Now) }
	if t.once {
		return t.print(ctx, take)
	}
	screen, restore, err := Terminal(t.In, t.Out)
	if errors.Is(err, ErrNoTerminal) {
		return &cli.Failure{Code: cli.ExitUsage, Err: err, Hint: "Use --once to print a single snapshot."}
	}
	if err != nil {
		return err
	}
	defer restore()
	return Live(ctx, screen, t.every, Order(t.by), take)
}

// print tells what happens until the second look.
func (t *topCmd) print(ctx context.Context, take func(context.Context) (Look, error)) error {
	before, err := take(ctx)
	if err != nil {
		return err
	}
	if !retry.Sleep(ctx, t.every) {
		return context.Cause(ctx)
	}
	now, err := take(ctx)
	if err != nil {
		return err
	}
	v := Between(&before, &now, Order(t.by))
	if t.JSON() {
		return cli.PrintJSON(t.Out, v)
	}
	_, err = fmt.Fprintln(t.Out, strings.Join(v.Lines(0, 0), "\n"))
	return err
}
