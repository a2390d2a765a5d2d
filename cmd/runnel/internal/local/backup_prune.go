package local

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/progress"
	"github.com/runnel-io/runnel/internal/config"
)

// BackupPrune returns "runnel backup prune".
func BackupPrune(std cli.Stdio) *cobra.Command {
	var keep int
	var interrupted bool
	s := &config.Settings{}
	s.Add(config.Setting{Name: "keep", Usage: "keep the newest `COUNT` backups of each cluster", Default: "7", Parse: config.Int(&keep, 1, 1<<20)})
	s.AddSwitch("interrupted", "remove markers left by a killed backup or prune; use only if neither is running", &interrupted)
	cmd := &cobra.Command{
		Use:   "prune DEST",
		Short: "Delete old backups and unreferenced files",
		Long: `Delete all but the newest backups of each cluster, then every file that no remaining backup references. Pruning is
safe to interrupt: the remaining backups stay complete, and the next run finishes the work.

A prune and a backup cannot run in the same location at the same time. A killed run leaves a marker that blocks
later runs; --interrupted removes it. Nothing is deleted if the manifest of any backup cannot be read.`,
		Example: `  runnel backup prune /mnt/backups --keep 14
  runnel backup prune s3://my-bucket/runnel --keep 2 --interrupted`,
		Args: cli.OneArg("specify the backup location: a directory or s3://BUCKET/PREFIX"),
	}
	return offline(cmd, s, func(ctx context.Context, in backup.Place) error {
		bar := progress.NewBar(std.Err, 1, "removing", false)
		defer bar.Finish()
		done, err := backup.Prune(ctx, in, backup.PruneOptions{
			Keep: keep, Interrupted: interrupted, Random: rand.Reader, Now: time.Now,
			Progress: func(done, total int) {
				bar.Total(int64(total))
				bar.Set(int64(done))
			},
		})
		bar.Finish()
		for _, id := range done.Removed {
			fmt.Fprintf(std.Out, "removed backup %s\n", id)
		}
		if err != nil {
			return err
		}
		fmt.Fprintf(std.Out, "kept %s, removed %s\n", cli.Plural(done.Kept, "backup"), cli.Plural(done.Files, "file"))
		return nil
	})
}
