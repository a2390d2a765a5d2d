package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/backup/restore"
	"github.com/runnel-io/runnel/internal/config"
)

func newRestore(std stdio) *cobra.Command {
	var id, dir string
	s := &config.Settings{}
	addID(s, &id)
	s.Add(config.Setting{Name: "data-dir", Usage: "data `DIRECTORY` of the new node; it must be empty or not exist", Parse: anyText(&dir)})
	cmd := &cobra.Command{
		Use:     "restore SRC",
		Short:   "Create a new cluster from a backup",
		GroupID: "node",
		Long: `Restore a backup from SRC, a directory or s3://BUCKET/PREFIX, into the data directory of the first node of a new
cluster. Start that node with "runnel server --data-dir DIRECTORY --bootstrap-expect 1" (or "runnel dev"), then add
nodes with --join.

The new cluster has its own ID and never reuses a sequence number that the original may have assigned after the
backup. It has the same number of Raft groups, on any number of nodes. All data is verified during the restore. An
interrupted restore is cleaned up by the next one.

Delivery streams and channels are restored paused, so that a copy does not write to the live destinations. Resume
them with "runnel delivery resume --all".

A backup has no objects, so buckets are restored empty. Before you start the node, copy the old delivery directory to
DIRECTORY/delivery with "cp -a", or name it with --delivery-to.`,
		Example: `  runnel restore /mnt/backups --data-dir /var/lib/runnel
  runnel restore s3://my-bucket/runnel --backup 20260131T235959.999Z-0a1b2c3d --data-dir /var/lib/runnel`,
		Args: oneArg("specify the backup location: a directory or s3://BUCKET/PREFIX"),
	}
	return offline(std, cmd, s, func(ctx context.Context, from backup.Place) error {
		if dir == "" {
			return usage("specify the new node's data directory with --data-dir")
		}
		return restoreTo(ctx, std, from, id, dir)
	})
}

func restoreTo(ctx context.Context, std stdio, from backup.Place, id, dir string) error {
	m, err := backup.Load(ctx, from, id)
	if err != nil {
		return err
	}
	if dir, err = filepath.Abs(dir); err != nil {
		return err
	}
	bar := newProgress(std.err, m.Bytes(), "restoring", true)
	defer bar.finish()
	res, err := restore.Run(ctx, restore.Config{
		From: from, Manifest: m, Dir: dir, Random: rand.Reader, Now: time.Now, Logger: slog.New(slog.DiscardHandler),
		Progress: func(doing string, done, total int64) {
			bar.describe(doing)
			bar.total(max(total, 1))
			bar.set(done)
		},
	})
	bar.finish()
	if errors.Is(err, restore.ErrNotEmpty) {
		return &failure{exitInUse, err, "A restore creates a new node: specify a directory that is empty or does not exist."}
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(std.out, "restored %s with %s of backup %s to %s: node %s of the new cluster %s\n",
		plural(res.Streams, "stream"), plural(res.Records, "record"), m.ID, home(dir), res.Node, res.Cluster)
	fmt.Fprintf(std.out, "start it with \"runnel server --data-dir %s --bootstrap-expect 1\"\n", dir)
	fmt.Fprintf(std.out, "objects in buckets are not part of a backup; if you had any, first copy their directory to %s, or name it with --delivery-to\n", filepath.Join(dir, "delivery"))
	if res.Paused > 0 {
		fmt.Fprintf(std.out, "%s paused; once the original cluster has stopped delivering, run \"runnel delivery resume --all\"\n", plural(res.Paused, "delivery stream"))
	}
	return nil
}
