// Package verify implements "runnel cluster verify" and "runnel cluster accept-loss".
package verify

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/progress"
	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/internal/lib/retry"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

const (
	// outageTimeout is how long a node or the connection may be away. It must be shorter than the minute
	// after which the other nodes abandon a pass.
	outageTimeout = 30 * time.Second
	pollInterval  = 200 * time.Millisecond
)

// Command holds what both commands need.
type Command struct {
	Service  runnelv1.RepairServiceClient
	In       io.Reader
	Out, Err io.Writer
	JSON     bool
}

// Verify runs a pass on every node and prints the result. It returns an error unless all data is intact.
func (c Command) Verify(ctx context.Context) error {
	nodes, err := c.follow(ctx)
	if err != nil {
		return err
	}
	failure := verdict(nodes)
	if c.JSON {
		err = cli.PrintJSON(c.Out, map[string]any{"intact": failure == nil, "nodes": nodes})
	} else if err = nodes.print(c.Out); failure == nil {
		fmt.Fprintln(c.Out, "\nall data is intact")
	}
	if failure != nil {
		return failure
	}
	return err
}

// follow polls until each node has finished or has been failing for outageTimeout.
func (c Command) follow(ctx context.Context) (reports, error) {
	bar := progress.NewBar(c.Err, 1, "verifying", true)
	defer bar.Finish()
	req := &runnelv1.VerifyClusterRequest{Id: rand.Text()}
	failing := outages{}
	for started := false; ; started = true {
		resp, err := c.Service.VerifyCluster(ctx, req)
		expired := failing.expired(connection, err != nil)
		switch nodes := reportsOf(resp.GetReports()); {
		case err == nil && failing.finished(nodes):
			return nodes, nil
		case err == nil:
			showProgress(bar, nodes)
		case !started || expired || !transient(err): // a wrong endpoint fails at once, as with other commands
			return nil, err
		default:
			bar.Describe("reconnecting")
		}
		if !retry.Sleep(ctx, pollInterval) {
			return nil, context.Cause(ctx)
		}
	}
}

func transient(err error) bool {
	code := stream.CodeOf(err)
	return code.Retryable() || code == stream.CodeUnknownOutcome
}

// outages holds the time since which each node, or the connection, has been failing.
type outages map[string]time.Time

const connection = "" // no node has this ID

// expired records a result, and reports whether the failures have lasted for outageTimeout.
func (o outages) expired(node string, failed bool) bool {
	if !failed {
		delete(o, node)
		return false
	}
	if o[node].IsZero() {
		o[node] = time.Now()
	}
	return time.Since(o[node]) >= outageTimeout
}

// finished also waits for a pass that has ended with an error, because a node that restarts ends it so.
func (o outages) finished(nodes reports) bool {
	all := true
	for _, n := range nodes {
		expired := o.expired(n.Node, n.Error != "")
		all = all && (expired || n.checked())
	}
	return all
}

func showProgress(bar *progress.Bar, nodes reports) {
	var checked, total int64
	label := "verifying"
	for _, n := range nodes {
		checked, total = checked+n.CheckedBytes, total+n.TotalBytes
		if n.Error != "" {
			label = "waiting for node " + n.Node
		}
	}
	bar.Describe(label)
	bar.Total(total + 1) // a full bar disappears, but repairs may still be running
	bar.Set(checked)
}

func verdict(nodes reports) error {
	findings := 0
	for _, n := range nodes {
		findings += len(n.Findings)
	}
	if findings == 0 {
		return nodes.unchecked()
	}
	hints := []string{"Start any node that is down, put back any missing tiered object, and repeat the command."}
	lost, _ := nodes.lost()
	for i, l := range lost {
		if i == 0 || lost[i-1].Stream != l.Stream {
			hints = append(hints, fmt.Sprintf(`Restore a backup, or let readers pass the gap with "%s".`, damage.AcceptCommand(l.Stream)))
		}
	}
	return &cli.Failure{Code: cli.ExitCorrupt, Err: fmt.Errorf("corrupt data remains: %s", cli.Plural(findings, "finding")), Hint: strings.Join(hints, "\n")}
}
