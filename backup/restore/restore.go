// Package restore makes of a backup the data directory of a node: the first of a
// new cluster with the data of the old one. The cluster gets an identity and token
// keys of its own, and no number that the old cluster may have given after the
// backup is given again: positions go on far behind all that it can have reached.
//
// A backup that is too large for one disk is restored in parts, one on each node.
//
// The directory is built beside its final place and moved there as the last step,
// after everything was checked; what an interrupted restore leaves is removed by
// the next.
package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/parts"
	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/inspect"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// Config is what a restore is made of. Logger and Progress may be nil.
type Config struct {
	From     backup.Place
	Manifest *backup.Manifest
	Dir      string    // of the new node; absent, or empty
	Random   io.Reader // of identities and keys
	Now      func() time.Time
	Logger   *slog.Logger
	Progress func(doing string, done, total int64) // in bytes
	// Tier is the new cluster's tiered storage, such as an *objectstore.Folder. It is required if
	// the backup has objects, and may be the original cluster's.
	Tier tier.Store

	// Parts, if not 0, splits the backup over that many nodes, and Part, from 1, selects this node's
	// share. The nodes form one cluster when they are started together.
	Part, Parts int
	// SkipSpaceCheck restores a part, and lets its cluster form, even if the disks seem too small.
	SkipSpaceCheck bool
	// Warn, if not nil, receives an ErrNoSpace that does not stop the restore. Only a part is stopped by one.
	Warn func(error)
	// KeyRing, if not nil, makes Verify check that it unwraps the data keys of the backup. Run ignores it.
	KeyRing keyring.KMS
}

// Result tells what was made.
type Result struct {
	// Cluster is the new cluster's ID in hex, and the prefix of the uploaded objects. Each part has its
	// own prefix, and the cluster takes the prefix of part 1 as its ID.
	Cluster string
	Node    string
	Streams int
	Records uint64
	// Paused is the number of delivery streams and channels. All of them are restored paused.
	Paused int
	// Objects is the number of objects in tiered storage. Records includes their records.
	Objects int
	// KeyVersions is the number of versions of master keys that the backup needs. Only Verify sets it.
	KeyVersions int
}

// ErrNotEmpty: the data directory holds something.
var ErrNotEmpty = errors.New("the data directory is not empty")

// stageDir is where the store is built, below the data directory: it must be on
// the same file system.
const stageDir = "restoring"

// Run makes the data directory. After an error it is as it was, but for what the
// next Run removes. A backup with a kind of group that this binary lacks is rejected
// with an error that matches kind.ErrUnknown.
func Run(ctx context.Context, cfg Config) (Result, error) {
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	if err := checkManifest(cfg.Manifest); err != nil {
		return Result{}, err
	}
	groups := cfg.Manifest.Groups
	if cfg.Part != 0 || cfg.Parts != 0 {
		if err := parts.Check(cfg.Part, cfg.Parts); err != nil {
			return Result{}, err
		}
		groups = share(cfg.Manifest, cfg.Part, cfg.Parts)
	}
	if cfg.Tier == nil && slices.ContainsFunc(cfg.Manifest.Groups, func(g backup.Group) bool { return len(g.Objects) > 0 }) {
		return Result{}, ErrNeedsTier
	}
	if err := claim(ctx, cfg.Dir, cfg.Tier); err != nil {
		return Result{}, err
	}
	stage := filepath.Join(cfg.Dir, stageDir)
	b := &building{Config: cfg, share: groups, dir: stage, metaDir: node.MetaDir(stage)}
	res, err := b.run(ctx)
	if err != nil {
		if left := removeUploads(ctx, stage, cfg.Tier); left != nil {
			return Result{}, errors.Join(err, left) // the stage stays, so that the next Run removes them
		}
	} else {
		err = move(stage, cfg.Dir)
	}
	if err != nil {
		return Result{}, errors.Join(err, os.RemoveAll(stage))
	}
	return res, nil
}

// checkManifest rejects what can be rejected without reading or writing a file.
func checkManifest(m *backup.Manifest) error {
	if len(m.Groups) == 0 {
		return fmt.Errorf("%w: manifest %s lists no groups", backup.ErrDamaged, m.ID)
	}
	for i, g := range m.Groups {
		if int(g.Group) != i {
			return fmt.Errorf("%w: manifest %s lists group %d where group %d is expected", backup.ErrDamaged, m.ID, g.Group, i)
		}
		if g.Kind == "" {
			continue
		}
		if _, err := node.Kinds().ByName(g.Group, g.Kind); err != nil {
			return fmt.Errorf("backup %s: %w", m.ID, err)
		}
	}
	return nil
}

// claim makes the directory, or sees that it is empty.
func claim(ctx context.Context, dir string, objects tier.Store) error {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	staged := slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == stageDir })
	for _, e := range entries {
		left := staged && (e.Name() == stageDir || e.Name() == filepath.Base(node.MetaDir(dir)))
		if !left && e.Name() != "lost+found" {
			return fmt.Errorf("%w: %s contains %s", ErrNotEmpty, dir, e.Name())
		}
	}
	if err := removeUploads(ctx, filepath.Join(dir, stageDir), objects); err != nil {
		return err
	}
	for _, left := range []string{node.MetaDir(dir), filepath.Join(dir, stageDir)} { // the stage last: it tells
		if err := os.RemoveAll(left); err != nil {
			return err
		}
	}
	return os.MkdirAll(filepath.Join(dir, stageDir), 0o700)
}

// move puts what was built into its place. A node that is started before the store
// is there finds nothing of use.
func move(stage, dir string) error {
	if err := os.Rename(node.MetaDir(stage), node.MetaDir(dir)); err != nil {
		return err
	}
	if err := os.Rename(node.StoreDir(stage), node.StoreDir(dir)); err != nil {
		return errors.Join(err, os.RemoveAll(node.MetaDir(dir)))
	}
	if err := os.RemoveAll(stage); err != nil {
		return err
	}
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// run builds the store and checks it. Run and Verify share it, so that a backup
// that passes Verify also restores.
func (b *building) run(ctx context.Context) (Result, error) {
	res, err := b.build(ctx)
	if err != nil {
		return res, err
	}
	if err := b.check(ctx, &res); err != nil {
		return res, err
	}
	err = b.restoreObjects(ctx, &res)
	return res, err
}

// build makes the store.
func (b *building) build(ctx context.Context) (res Result, err error) {
	cfg := b.Config
	b.total = (&backup.Manifest{Groups: b.share}).Bytes()
	for _, secret := range [][]byte{b.cluster[:], b.tokens[:]} {
		if _, err := io.ReadFull(cfg.Random, secret); err != nil {
			return res, err
		}
	}
	b.store, err = storage.Open(storage.Config{Dir: node.StoreDir(b.dir), FS: b.fs, Logger: cfg.Logger})
	if err != nil {
		return res, err
	}
	defer func() { err = errors.Join(err, b.store.Close()) }()
	if err := b.checkSpace(); err != nil {
		return res, err
	}
	if b.node, err = node.Settle(b.store, b.cluster); err != nil {
		return res, err
	}
	if err := b.restoreMetadata(ctx); err != nil {
		return res, fmt.Errorf("restore group 0: %w", err)
	}
	for _, g := range b.groups {
		if err := b.restoreGroup(ctx, g); err != nil {
			return res, fmt.Errorf("restore group %d: %w", g.id, err)
		}
	}
	if err := b.settleTier(); err != nil {
		return res, err
	}
	finish := b.raise
	if b.Parts > 0 {
		finish = b.settlePart
	}
	if err := finish(); err != nil {
		return res, err
	}
	paused, err := b.pauseDelivery()
	if err != nil {
		return res, fmt.Errorf("pause delivery: %w", err)
	}
	if err := broker.Settle(b.store); err != nil {
		return res, err
	}
	return Result{Cluster: fmt.Sprintf("%x", b.cluster), Node: b.node, Paused: paused}, nil
}

// check reads everything that was built, as "runnel inspect" does.
func (b *building) check(ctx context.Context, res *Result) error {
	cfg := inspect.Config{Dir: b.dir, FS: b.fs, Logger: b.Logger}
	if b.dryRun {
		cfg.Bulk = func(store storage.Reader, each func(k, v []byte) error) error { return b.allBulkRows(ctx, store, each) }
	} else {
		cfg.Progress = func(done, total int64) { tell(b.Config, "checking", done, total) }
	}
	report, err := inspect.Run(ctx, cfg)
	if err != nil {
		return fmt.Errorf("verify the restored data: %w", err)
	}
	for _, f := range report.Findings {
		err = errors.Join(err, fmt.Errorf("%s: %s: %s", f.Where, f.Kind, f.Detail))
	}
	if err != nil {
		return fmt.Errorf("%w: %w", backup.ErrDamaged, err)
	}
	res.Streams = len(report.Streams)
	for _, g := range report.Groups {
		for _, s := range g.Shards {
			res.Records += s.Records
		}
	}
	return nil
}

func tell(cfg Config, doing string, done, total int64) {
	if cfg.Progress != nil {
		cfg.Progress(doing, done, total)
	}
}

// building is a store while it is made.
type building struct {
	Config

	share   []backup.Group // the groups to restore, the metadata first
	dir     string
	fs      storage.FS // nil: the machine's
	metaDir string     // "" if fs is in memory
	dryRun  bool       // bulk rows are not stored; check reads them from the backup
	keys    dataKeys   // collected by a dry run

	logs map[stream.StreamID]bool // the streams whose tiered records a dry run searches for keys

	store   *storage.Store
	cluster [16]byte
	tokens  [32]byte
	node    string
	version uint32 // of the formats
	groups  []*dataGroup
	objects []object

	done, total int64
}
