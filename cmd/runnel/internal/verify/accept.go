package verify

import (
	"context"
	"fmt"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// AcceptLoss shows the known losses of a stream, asks for a confirmation unless it has one, and accepts them.
func (c Command) AcceptLoss(ctx context.Context, name string, confirmed bool) error {
	nodes, err := c.known(ctx, name)
	if err != nil {
		return err
	}
	lost, more := nodes.lost()
	if len(lost) == 0 && !more {
		if err := nodes.unchecked(); err != nil {
			return err
		}
		return c.conclude(name, []lostRange{}, nodes)
	}
	printRanges(c.Err, lostHeading, lost, more)
	for _, r := range nodes {
		for _, f := range r.Findings { // they say if intact records are dropped too
			if len(f.Lost) > 0 {
				fmt.Fprintf(c.Err, "node %s, %s: %s\n", r.label(), f.Subject, f.Problem)
			}
		}
	}
	if !confirmed {
		if err := cli.Confirm(ctx, c.In, c.Err, "Readers and backups will skip the lost records. This cannot be undone.", name); err != nil {
			return err
		}
	}
	resp, err := c.Service.AcceptLoss(ctx, &runnelv1.AcceptLossRequest{Stream: name})
	if err == nil {
		nodes, err = c.known(ctx, name)
	}
	if err != nil && transient(err) {
		return &cli.Failure{Code: cli.ExitUnavailable, Err: err, Hint: "Some losses may have been accepted. Repeat the command when every node is running."}
	}
	if err != nil {
		return err
	}
	return c.conclude(name, rangesOf(resp.GetAccepted()), nodes)
}

func (c Command) known(ctx context.Context, name string) (reports, error) {
	ctx, cancel := context.WithTimeout(ctx, outageTimeout)
	defer cancel()
	resp, err := c.Service.ListDamage(ctx, &runnelv1.ListDamageRequest{Stream: name})
	if err != nil && stream.CodeOf(err) == stream.CodeNotFound {
		return nil, &cli.Failure{Code: cli.ExitNotFound, Err: err, Hint: `Write the name as "runnel cluster status" prints it in the alarm.`}
	}
	return reportsOf(resp.GetReports()), err
}

// conclude prints the result, and returns an error if the nodes still report losses of the stream.
func (c Command) conclude(name string, accepted []lostRange, nodes reports) (err error) {
	remaining, more := nodes.lost()
	switch {
	case c.JSON:
		err = cli.PrintJSON(c.Out, map[string]any{"stream": name, "accepted": accepted, "remaining": remaining})
	case len(accepted) > 0:
		printRanges(c.Out, "readers and backups now skip:", accepted, false)
	case len(remaining) == 0:
		fmt.Fprintf(c.Out, "no records of stream %s are known to be lost; \"runnel cluster verify\" looks for damage\n", name)
	}
	if len(remaining) == 0 {
		return err
	}
	printRanges(c.Err, "readers still cannot pass:", remaining, more)
	return &cli.Failure{
		Code: cli.ExitCorrupt, Err: fmt.Errorf("stream %s still has %s", name, cli.Plural(len(remaining), "lost range")),
		Hint: `Run "runnel cluster verify" for the reason. Other streams may have losses in the same file.`,
	}
}
