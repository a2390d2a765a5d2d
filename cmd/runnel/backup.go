package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/backup/location"
	"github.com/runnel-io/runnel/backup/restore"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/config"
)

func newBackup(std stdio) *cobra.Command {
	r := newRemote(std, "table", "json")
	var rate int
	var patience time.Duration
	r.settings.Add(config.Setting{
		Name: "rate", Usage: "maximum read rate in `MIB` per second; 0 means no limit", Default: "0", Parse: config.Int(&rate, 0, 1<<20),
	})
	r.settings.Add(config.Setting{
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

Tables, custom metrics and bucket definitions are included. Objects in buckets are not: they are plain files in the
delivery directory, which you must copy separately. The command prints a warning if there are such buckets.

Backups are incremental: data in earlier backups of the same cluster in DEST is not written again. An interrupted
backup cannot be restored, but the next backup reuses its files.

An S3 URL accepts ?region=NAME and, for S3-compatible stores, ?endpoint=URL. Credentials are looked up as in the AWS
CLI.`,
		Example: `  runnel backup /mnt/backups
  runnel backup s3://my-bucket/runnel --endpoint 10.0.0.1:7070 --rate 50
  runnel backup list /mnt/backups
  runnel backup prune /mnt/backups --keep 14
  runnel restore /mnt/backups --data-dir /var/lib/runnel`,
		Args: oneArg("specify the backup destination: a directory or s3://BUCKET/PREFIX"),
	}
	r.bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		to, err := location.Open(ctx, args[0])
		if err != nil {
			return err
		}
		return r.backup(ctx, c, to, rate, patience)
	})
	cmd.AddCommand(newBackupList(std), newBackupVerify(std), newBackupPrune(std))
	return cmd
}

func oneArg(text string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) != 1 {
			return usage("%s", text)
		}
		return nil
	}
}

// backupView is what --output json prints of a backup.
type backupView struct {
	ID      string `json:"id"`
	Cluster string `json:"cluster"`
	Begun   string `json:"begun"`
	Ended   string `json:"ended"`
	Groups  int    `json:"groups"`
	Bytes   int64  `json:"bytes"`
	Written int64  `json:"written"`           // by this one
	Warning string `json:"warning,omitempty"` // only of a backup that was just taken
}

func backupViewOf(m *backup.Manifest) backupView {
	return backupView{
		ID: m.ID, Cluster: m.Cluster, Begun: moment(time.UnixMilli(m.BegunMs)), Ended: moment(time.UnixMilli(m.EndedMs)),
		Groups: len(m.Groups) - 1, Bytes: m.Bytes(), Written: m.Written,
	}
}

func (r *remote) backup(ctx context.Context, c *client.Client, to backup.Place, rate int, patience time.Duration) error {
	bar := newProgress(r.std.err, -1, "backup", true)
	defer bar.finish()
	o := backup.Options{
		Random: rand.Reader, Now: time.Now, Program: buildVersion(), Patience: patience,
		Progress: func(p backup.Progress) {
			bar.describe(p.Doing)
			bar.total(max(p.Total, 1))
			bar.set(p.Done)
		},
	}
	if rate > 0 {
		o.Pace = pace(int64(rate) << 20)
	}
	begun := time.Now()
	m, err := backup.Take(ctx, backup.Cluster{Calls: c.Backups()}, to, o)
	bar.finish()
	if err != nil {
		return backupFailure(err)
	}
	v := backupViewOf(m)
	if v.Warning = objectsWarning(ctx, c, to); v.Warning != "" {
		defer fmt.Fprintln(r.std.err, v.Warning) // after the result, where it is noticed
	}
	if r.json() {
		return printJSON(r.std.out, v)
	}
	r.say("backup %s: %s, %s in total, %s new, in %s", m.ID, plural(len(m.Groups)-1, "group"), size(m.Bytes()), size(m.Written), took(time.Since(begun)))
	return nil
}

// pace waits so that no more bytes go by in a second.
func pace(bytesPerSecond int64) func(ctx context.Context, bytes int) error {
	next := time.Now()
	return func(ctx context.Context, bytes int) error {
		if now := time.Now(); next.Before(now) {
			next = now
		}
		wait := time.NewTimer(time.Until(next))
		defer wait.Stop()
		next = next.Add(time.Duration(int64(bytes) * int64(time.Second) / bytesPerSecond))
		select {
		case <-wait.C:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// backupFailure gives errors of backups their exit codes.
func backupFailure(err error) error {
	switch {
	case errors.Is(err, backup.ErrDamaged):
		return &failure{exitCorrupt, err, ""}
	case errors.Is(err, backup.ErrNotFound):
		return &failure{exitNotFound, err, `Run "runnel backup list" to see the available backups.`}
	case errors.Is(err, backup.ErrBusy):
		return &failure{exitFailed, err, `If no backup or prune is running there, run "runnel backup prune --interrupted" to remove the stale marker.`}
	}
	return err
}

// offline is a command that needs no node.
func offline(std stdio, cmd *cobra.Command, s *config.Settings, do func(ctx context.Context, from backup.Place) error) *cobra.Command {
	s.Bind(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := s.Load(sources(cmd), config.Known()...); err != nil {
			return err
		}
		from, err := location.Open(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		return backupFailure(do(cmd.Context(), from))
	}
	return cmd
}

func newBackupList(std stdio) *cobra.Command {
	var output string
	s := &config.Settings{}
	s.Add(config.Setting{Name: "output", Usage: "output `FORMAT`: table or json", Default: "table", Parse: config.OneOf(&output, "table", "json")})
	cmd := &cobra.Command{
		Use:     "list DEST",
		Short:   "List the backups in a directory or bucket",
		Example: "  runnel backup list s3://my-bucket/runnel",
		Args:    oneArg("specify the backup location: a directory or s3://BUCKET/PREFIX"),
	}
	return offline(std, cmd, s, func(ctx context.Context, from backup.Place) error {
		complete, interrupted, err := backup.List(ctx, from)
		if err != nil {
			return err
		}
		if output == "json" {
			return listJSON(std, complete)
		}
		return listTable(std, complete, interrupted)
	})
}

func listJSON(std stdio, complete []backup.Entry) error {
	views := []backupView{}
	var errs []error
	for _, e := range complete {
		if e.Err != nil {
			errs = append(errs, e.Err)
			continue
		}
		views = append(views, backupViewOf(e.Manifest))
	}
	return errors.Join(printJSON(std.out, views), errors.Join(errs...))
}

func listTable(std stdio, complete []backup.Entry, interrupted []string) error {
	t := newTable(std.out, "BACKUP", "CLUSTER", "BEGUN", "GROUPS", "SIZE", "NEW")
	var errs []error
	for _, e := range complete {
		if e.Err != nil {
			errs = append(errs, e.Err)
			continue
		}
		v := backupViewOf(e.Manifest)
		t.row(v.ID, v.Cluster, v.Begun, v.Groups, size(v.Bytes), size(v.Written))
	}
	if err := t.flush(); err != nil {
		return err
	}
	for _, id := range interrupted {
		fmt.Fprintf(std.err, "backup %s is incomplete (interrupted or still running); the next backup reuses its files\n", id)
	}
	return errors.Join(errs...)
}

func newBackupVerify(std stdio) *cobra.Command {
	var id string
	s := &config.Settings{}
	addID(s, &id)
	cmd := &cobra.Command{
		Use:   "verify DEST",
		Short: "Verify that a backup can be restored",
		Long: `Check that a backup can be restored. This runs a restore with all of its checks, but writes nothing to disk. Exit code 7
means that the backup is corrupt; the error names each corrupt file.`,
		Example: "  runnel backup verify /mnt/backups",
		Args:    oneArg("specify the backup location: a directory or s3://BUCKET/PREFIX"),
	}
	return offline(std, cmd, s, func(ctx context.Context, from backup.Place) error {
		m, err := backup.Load(ctx, from, id)
		if err != nil {
			return err
		}
		bar := newProgress(std.err, m.Bytes(), "checking", true)
		defer bar.finish()
		_, err = restore.Verify(ctx, restore.Config{
			From: from, Manifest: m, Random: rand.Reader, Now: time.Now,
			Progress: func(_ string, done, _ int64) { bar.set(done) },
		})
		bar.finish()
		if err == nil {
			fmt.Fprintf(std.out, "backup %s: %s, no corruption found\n", m.ID, size(m.Bytes()))
		}
		return err
	})
}

func addID(s *config.Settings, id *string) {
	s.Add(config.Setting{Name: "backup", Usage: "`ID` of the backup (default: the newest)", Parse: anyText(id)})
}

func anyText(p *string) func(string) error {
	return func(text string) error {
		*p = text
		return nil
	}
}
