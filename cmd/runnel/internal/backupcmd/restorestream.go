package backupcmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/backup/location"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/local"
	"github.com/runnel-io/runnel/cmd/runnel/internal/progress"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/cmd/runnel/internal/streamrestore"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/stream"
)

type streamRestore struct {
	*remote.Remote
	cmd      *cobra.Command
	backupID string
	as       string
	rate     int
	since    string
	sinceMs  int64 // 0 without since
	keyring  string
	dryRun   bool
	yes      bool
}

// RestoreStream returns "runnel stream restore".
func RestoreStream(std cli.Stdio) *cobra.Command {
	r := &streamRestore{Remote: remote.New(std, remote.Resource{Regional: true, NoHint: remote.FixedLimits}, "table", "json")}
	r.Settings.Add(config.Setting{Name: "backup", Usage: "`ID` of the backup (default: the newest that has the stream)", Parse: cli.AnyText(&r.backupID)})
	r.Settings.Add(config.Setting{
		Name: "write-rate", Usage: "maximum rate in `MIB` of uncompressed records per second; 0 means no limit", Default: "20", Parse: config.Int(&r.rate, 0, 1<<20),
	})
	r.cmd = &cobra.Command{
		Use:   "restore NAME SRC",
		Short: "Restore one stream from a backup into a running cluster",
		Long: `Restore the stream NAME from SRC, a directory or s3://BUCKET/PREFIX that "runnel backup" has written. This
requires an operator. If the name is taken, choose another with --as.

The stream gets its records, shards, settings, tags, registered consumers and consumer groups as they were at the
time of the backup. The records get new sequence numbers and arrival times, so their retention starts again and old
sequence numbers are rejected. Records that have expired since the backup return too, unless --since leaves them out.

The command warns if older backups have an earlier stream of that name, or if SQL applications or delivery streams
would process the records again. On a terminal it then asks for confirmation.

The stream is CREATING until it is complete. To continue an interrupted restore, repeat the command. To abandon it,
delete the stream.`,
		Example: `  runnel stream restore orders /mnt/backups --dry-run
  runnel stream restore orders /mnt/backups
  runnel stream restore orders s3://my-bucket/runnel --backup 20260131T235959.999Z-0a1b2c3d --as orders-january`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 2 {
				return cli.Usage("specify a stream and the backup location: a directory or s3://BUCKET/PREFIX")
			}
			return cmp.Or(stream.CheckFullName(args[0]), stream.CheckFullName(cmp.Or(r.as, args[0])))
		},
	}
	r.cmd.Flags().StringVar(&r.as, "as", "", "`NAME` of the new stream; a plain name is in the original's account and region")
	r.cmd.Flags().BoolVar(&r.dryRun, "dry-run", false, "read the backup and show what would be restored, without changing the cluster")
	r.cmd.Flags().StringVar(&r.since, "since", "", "restore only records that arrived from `TIME` on: a date or time (ISO 8601, UTC unless it has a zone), or a duration ago (10m, 2d)")
	r.cmd.Flags().StringVar(&r.keyring, "keyring", "", "the nodes' key ring `FILE`, to read the arrival times in a mirror's encrypted copy")
	r.cmd.Flags().BoolVar(&r.yes, "yes", false, "do not ask for confirmation after a warning")
	return r.Bind(r.cmd, r.run)
}

func (r *streamRestore) run(ctx context.Context, c *client.Client, args []string) error {
	now := time.Now()
	if r.since != "" {
		at, ok := remote.ParseTime(r.since, now)
		if !ok || at.After(now) {
			return cli.Usage("--since: invalid time %q; use a past time like 2026-11-26T08:00:00Z, or a duration like 10m", r.since)
		}
		r.sinceMs = at.UnixMilli()
	}
	name, err := r.newName(ctx, c, args[0])
	if err != nil {
		return err
	}
	from, err := location.Open(ctx, args[1])
	if err != nil {
		return err
	}
	bar := progress.NewBar(r.Err, -1, "reading the backup", true)
	src, err := r.find(ctx, from, args[0])
	if err != nil {
		bar.Finish()
		return err
	}
	warnings := r.warnings(ctx, c, name, src)
	bar.Finish()
	if err := r.confirm(ctx, name, warnings); err != nil {
		return err
	}
	bar = progress.NewBar(r.Err, -1, "reading the backup", true)
	o := streamrestore.Options{Name: name, Progress: bar.Set, ExpiredMs: now.Add(-time.Duration(src.Stream.RetentionHours) * time.Hour).UnixMilli()}
	if r.rate > 0 {
		o.Pace = pace(int64(r.rate) << 20)
	}
	var res streamrestore.Result
	if r.dryRun {
		res, err = src.DryRun(ctx, o)
	} else {
		bar.Describe("restoring")
		res, err = src.Restore(ctx, c.StreamRestores(), o)
	}
	bar.Finish()
	if err != nil {
		return r.explain(cmp.Or(context.Cause(ctx), err), name, src, res.Begun)
	}
	view := restoredViewOf(name, src, res, r.dryRun)
	view.Warnings = warnings
	return r.Result(view, "%s", view)
}

// find returns the records that the flags select.
func (r *streamRestore) find(ctx context.Context, from backup.Place, name string) (*streamrestore.Source, error) {
	src, err := streamrestore.Find(ctx, from, r.backupID, name)
	if err != nil {
		return nil, local.BackupFailure(err)
	}
	if src.Since(r.sinceMs); r.keyring == "" {
		return src, nil
	}
	ring, err := keyring.Read(r.keyring)
	if err != nil {
		return nil, err
	}
	return src, src.Unlock(ctx, ring)
}

// newName returns the full name of the stream to create.
func (r *streamRestore) newName(ctx context.Context, c *client.Client, original string) (string, error) {
	name := cmp.Or(r.as, original)
	if !strings.Contains(name, "/") {
		name = strings.TrimSuffix(original, remote.PlainName(original)) + name
	}
	if r.dryRun || !strings.Contains(name, "/") {
		return name, nil
	}
	regions, err := c.Regions(ctx, "", false) // names in the cluster's own account and region are plain
	return regions.Home.Full(regions.Home.Split(name)), err
}

// explain adds to an error what state the restore has left, and how to continue.
func (r *streamRestore) explain(err error, name string, src *streamrestore.Source, begun bool) error {
	code, hint := cli.Classify(r.cmd, local.BackupFailure(err))
	switch {
	case stream.CodeOf(err) == stream.CodeInUse:
		hint = fmt.Sprintf("To restore the stream under another name, add --as %s-restored.", remote.PlainName(name))
	case begun && stream.CodeOf(err) != stream.CodeNotFound:
		if stream.CodeOf(err) == stream.CodeDiskFull {
			hint = "" // it says that writes resume automatically
		}
		flags := "--backup " + src.Manifest.ID
		if r.sinceMs != 0 { // a duration would mean another time by then
			flags += " --since " + cli.Moment(time.UnixMilli(r.sinceMs))
		}
		hint += fmt.Sprintf("\nStream %s stays CREATING until it is complete. To continue, repeat the command with %s.\n"+
			"To abandon it, run \"runnel stream delete %[1]s\".", name, flags)
	case strings.Contains(err.Error(), "unknown service"):
		hint = `This node cannot restore a stream. Upgrade every node, then run "runnel cluster finalize".`
	}
	return &cli.Failure{Code: code, Err: err, Hint: strings.TrimSpace(hint)}
}
