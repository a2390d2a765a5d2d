package restore

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/stream"
)

// ErrNeedsTier is returned for a backup with objects if Config.Tier is nil.
var ErrNeedsTier = errors.New("the backup has records from tiered storage, and no store was given for them")

// ownerFile, in the stage, holds the cluster ID under which a restore uploads objects.
const ownerFile = "tier-owner"

// object is an object in the backup, and the restored cluster's reference to it.
type object struct {
	listed backup.Object
	ref    tier.Ref
}

// matchObjects pairs the objects that a group's restored rows refer to with those in the
// manifest, which are in the same order.
func (b *building) matchObjects(g *dataGroup) error {
	left := g.listed.Objects
	if g.kind.Objects != nil {
		err := g.kind.Objects.List(b.store, g.id, nil, func(_ []byte, ref tier.Ref) error {
			if len(left) > 0 {
				if listed, ok := left[0].As(ref); ok {
					b.objects, left = append(b.objects, object{listed, ref}), left[1:]
					return nil
				}
			}
			return fmt.Errorf("manifest %s has no copy for object %s", b.Manifest.ID, ref.Name)
		})
		if err != nil {
			return errBadState(err)
		}
	}
	if len(left) > 0 {
		return fmt.Errorf("%w: manifest %s lists object %s, which the group does not have", backup.ErrDamaged, b.Manifest.ID, left[0].Name)
	}
	return nil
}

// settleTier ties the new node to the store that receives its objects.
func (b *building) settleTier() error {
	if len(b.objects) == 0 || b.dryRun {
		return nil
	}
	location := "the location used for the restore"
	if named, ok := b.Tier.(fmt.Stringer); ok {
		location = named.String()
	}
	return node.SettleTier(b.store, location)
}

// restoreObjects streams the objects from the backup to the new cluster's store. It runs last, so
// that nothing is uploaded for a backup that fails the other checks.
func (b *building) restoreObjects(ctx context.Context, res *Result) error {
	if len(b.objects) > 0 && !b.dryRun {
		if err := os.WriteFile(filepath.Join(b.dir, ownerFile), b.cluster[:], 0o600); err != nil {
			return err
		}
	}
	for _, o := range b.objects {
		records, err := b.restoreObject(ctx, o)
		if err != nil {
			return fmt.Errorf("restore object %s: %w", o.listed.Name, err)
		}
		res.Records += records
		res.Objects++
		b.done += o.listed.Bytes
		tell(b.Config, "restoring", b.done, b.total)
	}
	return nil
}

func (b *building) restoreObject(ctx context.Context, o object) (records uint64, err error) {
	if b.dryRun {
		err = o.listed.Scan(ctx, b.From, func(id stream.ShardID, block stream.Block) error {
			records += uint64(block.Header().Count)
			if b.logs[id.Stream] { // Scan expands compressed pages, and the blocks of logs are never compressed
				b.keys.addRow(block.Encoded())
			}
			return nil
		})
		if errors.Is(err, tier.ErrCorrupt) {
			err = fmt.Errorf("%w: %w", backup.ErrDamaged, err)
		}
		return records, err
	}
	err = b.Tier.Put(ctx, o.ref.Name, func(w io.Writer) error {
		_, err := io.Copy(w, o.listed.Reader(ctx, b.From))
		return err
	})
	if err != nil {
		return 0, err
	}
	err = tier.Scan(ctx, b.Tier, o.ref, func(_ stream.ShardID, block stream.Block, _ uint64) error {
		records += uint64(block.Header().Count)
		return nil
	})
	return records, err
}

// removeUploads deletes the objects of a restore that did not finish. No cluster has its ID.
func removeUploads(ctx context.Context, stage string, store tier.Store) error {
	owner, err := os.ReadFile(filepath.Join(stage, ownerFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if len(owner) != 16 || store == nil {
		return nil
	}
	prefix := hex.EncodeToString(owner) + "/"
	for name, err := range store.List(ctx, prefix) {
		if err == nil {
			err = store.Remove(ctx, name)
		}
		if err != nil {
			return fmt.Errorf("remove the objects of an unfinished restore under %s: %w", prefix, err)
		}
	}
	return nil
}
