// Package backupcmd holds "runnel backup" and "runnel stream restore". The subcommands of "runnel backup"
// need no node, and are in package local.
package backupcmd

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/backup/location"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/local"
	"github.com/runnel-io/runnel/cmd/runnel/internal/progress"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/lib/retry"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/deliverysvc/setup"
)

// New returns "runnel backup".
func New(std cli.Stdio, version string) *cobra.Command {
	r := remote.New(std, remote.Operations, "table", "json")
	var rate int
	var patience time.Duration
	r.Settings.Add(config.Setting{
		Name: "rate", Usage: "maximum read rate in `MIB` per second; 0 means no limit", Default: "0", Parse: config.Int(&rate, 0, 1<<20),
	})
	r.Settings.Add(config.Setting{
		Name: "patience", Usage: "maximum `DURATION` to wait for stream changes in progress to finish", Default: "10m",
		Parse: config.Duration(&patience, time.Second, 24*time.Hour),
	})
	cmd := &cobra.Command{
		Use:     "backup DEST",
		Short:   "Back up a cluster; list, verify and prune backups",
		GroupID: "use",
		Long: `Back up a running cluster to DEST, a directory or s3://BUCKET/PREFIX. The backup contains everything
that was acknowledged before the command started. Puts and reads continue. For a moment, while the Raft groups are
pinned, streams cannot be created, deleted or resharded, and their retention cannot change.

Tables, custom metrics and bucket definitions are included. Objects in buckets are not: you must copy their directory
or object store separately, and the command prints a warning about them. It refuses a DEST in the buckets that the
cluster serves from an object store.

Backups are incremental: data in earlier backups of the same cluster in DEST is not written again. An interrupted
backup cannot be restored, but the next backup reuses its files.

An S3 URL accepts ?region=NAME and, for S3-compatible stores, ?endpoint=URL. Credentials are looked up as in the AWS
CLI.`,
		Example: `  runnel backup /mnt/backups
  runnel backup s3://my-bucket/runnel --endpoint 10.0.0.1:7070 --rate 50
  runnel backup list /mnt/backups
  runnel backup prune /mnt/backups --keep 14
  runnel restore /mnt/backups --data-dir /var/lib/runnel`,
		Args: cli.OneArg("specify the backup destination: a directory or s3://BUCKET/PREFIX"),
	}
	r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		to, err := location.Open(ctx, args[0])
		if err == nil {
			err = refuseServed(ctx, c, args[0], to, r.Err)
		}
		if err != nil {
			return err
		}
		return take(ctx, r, c, to, version, rate, patience)
	})
	cmd.AddCommand(local.BackupList(std), local.BackupVerify(std), local.BackupPrune(std))
	return cmd
}

func take(ctx context.Context, r *remote.Remote, c *client.Client, to backup.Place, version string, rate int, patience time.Duration) error {
	bar := progress.NewBar(r.Err, -1, "backup", true)
	defer bar.Finish()
	o := backup.Options{
		Random: rand.Reader, Now: time.Now, Program: version, Patience: patience,
		Progress: func(p backup.Progress) {
			bar.Describe(p.Doing)
			bar.Total(max(p.Total, 1))
			bar.Set(p.Done)
		},
	}
	if rate > 0 {
		o.Pace = pace(int64(rate) << 20)
	}
	begun := time.Now()
	m, err := backup.Take(ctx, backup.Cluster{Calls: c.Backups()}, to, o)
	bar.Finish()
	if err != nil {
		return local.BackupFailure(err)
	}
	v := local.BackupViewOf(m)
	if v.Warning = objectsWarning(ctx, c, to); v.Warning != "" {
		defer fmt.Fprintln(r.Err, v.Warning) // after the result, where it is noticed
	}
	return r.Result(v, "backup %s: %s, %s in total, %s new, in %s", m.ID, cli.Plural(len(m.Groups)-1, "group"), cli.Size(m.Bytes()), cli.Size(m.Written), cli.Took(time.Since(begun)))
}

// pace waits so that no more bytes go by in a second.
func pace(bytesPerSecond int64) func(ctx context.Context, bytes int) error {
	next := time.Now()
	return func(ctx context.Context, bytes int) error {
		if now := time.Now(); next.Before(now) {
			next = now
		}
		wait := time.Until(next)
		next = next.Add(time.Duration(int64(bytes) * int64(time.Second) / bytesPerSecond))
		retry.Sleep(ctx, wait)
		return context.Cause(ctx)
	}
}

// objectsWarning returns a warning about the objects that a backup of the cluster leaves out, or ""
// if the cluster serves no buckets. It also warns if the backup itself is in a bucket.
func objectsWarning(ctx context.Context, c *client.Client, to backup.Place) string {
	const advice = `separately, for example with "tar --xattrs --format=posix"; see docs/operations/backup.md.`
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	storage, err := runnelv1.NewBucketServiceClient(c.ReadConn()).DescribeBucketStorage(ctx, &runnelv1.DescribeBucketStorageRequest{})
	dir, local := to.(backup.Dir)
	switch {
	case err != nil: // an older node or a narrow policy must not fail a backup that is complete
		return "Objects in buckets are not in this backup. If the cluster has any, copy its delivery directory " + advice
	case storage.GetStore() != "":
		return "Objects in buckets are not in this backup. They are in the object store (" + storage.GetStore() + "); use its own backups."
	case storage.GetUnshared():
		return "Objects in buckets are not in this backup. If the cluster has any, copy each node's delivery directory " + advice
	case local && setup.Exposes(storage.GetDirectory(), string(dir)):
		return fmt.Sprintf("This backup is inside the delivery directory %s, so S3 clients can read and replace it. Move it elsewhere. It holds no objects: copy the buckets %s", storage.GetDirectory(), advice)
	case storage.GetBuckets() > 0:
		return fmt.Sprintf("The objects of %s are not in this backup. Copy the node's directory %s %s", cli.Plural(int(storage.GetBuckets()), "bucket"), storage.GetDirectory(), advice)
	}
	return ""
}
