package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/internal/config"
)

func newBackupPrune(std stdio) *cobra.Command {
	var keep int
	var interrupted bool
	s := &config.Settings{}
	s.Add(config.Setting{Name: "keep", Usage: "keep the newest `COUNT` backups of each cluster", Default: "7", Parse: config.Int(&keep, 1, 1<<20)})
	s.Add(config.Setting{
		Name: "interrupted", Usage: "`on|off`: remove markers left by a killed backup or prune; use only if neither is running", Default: "off", Bool: true,
		Parse: config.Switch(&interrupted),
	})
	cmd := &cobra.Command{
		Use:   "prune DEST",
		Short: "Delete old backups and unreferenced files",
		Long: `Delete all but the newest backups of each cluster, then every file that no remaining backup references. Pruning is
safe to interrupt: the remaining backups stay complete, and the next run finishes the work.

A prune and a backup cannot run in the same location at the same time. A killed run leaves a marker that blocks
later runs; --interrupted removes it. Nothing is deleted if the manifest of any backup cannot be read.`,
		Example: `  runnel backup prune /mnt/backups --keep 14
  runnel backup prune s3://my-bucket/runnel --keep 2 --interrupted`,
		Args: oneArg("specify the backup location: a directory or s3://BUCKET/PREFIX"),
	}
	return offline(std, cmd, s, func(ctx context.Context, in backup.Place) error {
		bar := newProgress(std.err, 1, "removing", false)
		defer bar.finish()
		done, err := backup.Prune(ctx, in, backup.PruneOptions{
			Keep: keep, Interrupted: interrupted, Random: rand.Reader, Now: time.Now,
			Progress: func(done, total int) {
				bar.total(int64(total))
				bar.set(int64(done))
			},
		})
		bar.finish()
		for _, id := range done.Removed {
			fmt.Fprintf(std.out, "removed backup %s\n", id)
		}
		if err != nil {
			return err
		}
		fmt.Fprintf(std.out, "kept %s, removed %s\n", plural(done.Kept, "backup"), plural(done.Files, "file"))
		return nil
	})
}
