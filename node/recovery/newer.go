package recovery

import (
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/internal/assembly"
	"github.com/runnel-io/runnel/storage"
)

// This file handles the groups that are newer than a node's applied metadata, in a recovery without parts.

// surveyUnapplied adds the groups that the metadata gains when the recovery commits the rest of its log.
// Left out, such a group would wait for its lost members for ever. It returns the highest group then known.
func (c *Config) surveyUnapplied(store *storage.Store, applied uint32, p *Plan) (known uint32, err error) {
	if p.Groups[0].damage != nil { // the plan fails for that
		return applied, nil
	}
	meta, _, err := c.latestMetadata(store)
	if err != nil {
		return 0, err
	}
	for id := applied + 1; id <= meta.Founded(); id++ {
		k, err := node.Kinds().ByID(id, meta.GroupKind(id))
		if err != nil {
			return 0, err
		}
		g, err := c.replica(store, id, k)
		if err != nil {
			return 0, err
		}
		if g.Shards = meta.Load(id); g.Here || g.damage != nil || meta.Bootstrapped(id) {
			p.Groups = append(p.Groups, g)
		}
	}
	return meta.Founded(), nil
}

// rejectUnknownGroups fails if the store has a group that its metadata has never heard of. The recovered
// cluster would give that number to a new group, and find the old replica in its place.
func rejectUnknownGroups(store *storage.Store, known uint32) error {
	stored, err := assembly.StoredGroups(store)
	if err != nil {
		return err
	}
	if unknown := slices.DeleteFunc(stored, func(id uint32) bool { return id <= known }); len(unknown) > 0 {
		return fmt.Errorf("groups %v are newer than this node's metadata; recover a node with newer metadata, or use --part, which discards them (--part 1/1 for a single survivor)", unknown)
	}
	return nil
}
