// Package streamcmd holds the commands that manage streams, their consumer groups and their caps, and
// that put and read records.
package streamcmd

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/backupcmd"
	"github.com/runnel-io/runnel/cmd/runnel/internal/captext"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/progress"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/config"
)

// Stream returns "runnel stream".
func Stream(std cli.Stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "stream",
		Short:   "Create, list, describe, change, delete and restore streams",
		GroupID: "use",
		Example: `  runnel stream create orders --shards 4 --retention 48h
  runnel stream list
  runnel stream reshard orders --shards 8
  runnel stream delete orders`,
	}
	cmd.AddCommand(newStreamCreate(std), newStreamList(std), newStreamDescribe(std), newStreamUpdate(std), newStreamReshard(std), newStreamDelete(std))
	cmd.AddCommand(newStreamKept(std), newStreamUndelete(std), newStreamRestoreRetention(std), newStreamPurge(std), newStreamProtect(std), newStreamUnprotect(std))
	cmd.AddCommand(backupcmd.RestoreStream(std))
	return cmd
}

// StreamView is a stream as --output json shows it.
type StreamView struct {
	Name           string      `json:"name"`
	ARN            string      `json:"arn"`
	Status         string      `json:"status"`
	Mode           string      `json:"mode"`
	Created        string      `json:"created"`
	RetentionHours int         `json:"retentionHours"`
	OpenShards     int         `json:"openShards"`
	MaxRecordBytes int         `json:"maxRecordBytes"`
	WarmMiBps      int         `json:"warmMiBps,omitempty"`
	Distribution   string      `json:"distribution"`
	Protected      bool        `json:"protected,omitempty"`
	HiddenRecords  *keptView   `json:"hiddenRecords,omitempty"`
	Shards         []shardView `json:"shards,omitempty"`
	captext.Storage

	Compression *compressionView `json:"compression,omitempty"`
}

type shardView struct {
	ID               string `json:"id"`
	State            string `json:"state"` // open or closed
	Parent           string `json:"parent,omitempty"`
	AdjacentParent   string `json:"adjacentParent,omitempty"`
	StartHashKey     string `json:"startHashKey"`
	EndHashKey       string `json:"endHashKey"`
	StartingSequence string `json:"startingSequence"`
	EndingSequence   string `json:"endingSequence,omitempty"`
	Opened           string `json:"opened,omitempty"`
	Closed           string `json:"closed,omitempty"`
}

func viewOf(s client.StreamInfo) StreamView {
	distribution := "partition-key"
	if s.AutoKeys {
		distribution = "auto"
	}
	return StreamView{
		Name: s.Name, ARN: s.ARN, Status: string(s.Status), Mode: string(s.Mode), Created: cli.Moment(s.Created),
		RetentionHours: s.RetentionHours, OpenShards: s.OpenShards, MaxRecordBytes: s.MaxRecordBytes,
		WarmMiBps: s.WarmMiBps, Distribution: distribution, Protected: s.Protected,
	}
}

func viewOfShard(s client.ShardInfo) shardView {
	v := shardView{
		ID: s.ID, State: "open", Parent: s.Parent, AdjacentParent: s.AdjacentParent,
		StartHashKey: s.Range.Start.String(), EndHashKey: s.Range.End.String(),
		StartingSequence: s.Start.String(), Opened: cli.Moment(s.Opened),
	}
	if s.Closed {
		v.State, v.EndingSequence, v.Closed = "closed", s.End.String(), cli.Moment(s.ClosedAt)
	}
	return v
}

// shardCount is the setting of how many shards a stream is to have.
func shardCount(p *int, usage, deflt string) config.Setting {
	return config.Setting{Name: "shards", Usage: usage, Default: deflt, Parse: config.Int(p, 1, 1_000_000)}
}

// await waits for a stream to reach a state, and shows that meanwhile.
func await(ctx context.Context, r *remote.Remote, name, state string, wait func(ctx context.Context, name string) error) error {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	bar := progress.NewBar(r.Err, -1, "waiting until "+name+" is "+state, false)
	defer bar.Finish()
	defer bar.Spin()()
	return r.TimedOut(ctx, wait(ctx, name), "stream", name)
}

// waitActive waits until the stream can be used.
func waitActive(ctx context.Context, r *remote.Remote, c *client.Client, name string) (info client.StreamInfo, err error) {
	err = await(ctx, r, name, "ACTIVE", func(ctx context.Context, name string) (err error) {
		info, err = c.WaitActive(ctx, name)
		return err
	})
	return info, err
}

// afterChange describes a stream once it is ACTIVE, or at once with --wait=off.
func afterChange(ctx context.Context, r *remote.Remote, c *client.Client, name string) (client.StreamInfo, error) {
	if !r.Wait {
		return c.DescribeStream(ctx, name)
	}
	return waitActive(ctx, r, c, name)
}
