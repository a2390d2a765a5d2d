package restore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/storage"
)

// Verify checks that Run would accept a backup, by running the same code without
// writing to disk. It ignores cfg.Dir. The metadata and the indexes of the groups
// are held in memory; records are checked as they are read and then dropped.
//
// The error for a corrupt backup matches backup.ErrDamaged and names every file
// that is missing or fails its checksum.
func Verify(ctx context.Context, cfg Config) (Result, error) {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	b := &building{Config: cfg, dir: stageDir, fs: storage.NewCrashableMem(), dryRun: true}
	res, err := b.run(ctx)
	if errors.Is(err, backup.ErrDamaged) {
		// A restore stops at the first corrupt file, but a repair needs all their names.
		if files := backup.Verify(ctx, cfg.From, cfg.Manifest, nil); errors.Is(files, backup.ErrDamaged) {
			err = files
		}
	}
	if err != nil {
		return Result{}, err
	}
	return Result{Streams: res.Streams, Records: res.Records}, nil
}

// allBlocks passes on the block rows of all groups, in key order.
func (b *building) allBlocks(ctx context.Context, store storage.Reader, each func(k, v []byte) error) error {
	for _, g := range b.Manifest.Groups {
		if err := b.blocks(ctx, store, g, each); err != nil {
			return fmt.Errorf("group %d: %w", g.Group, err)
		}
	}
	return nil
}
