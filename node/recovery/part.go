package recovery

import (
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster/kind"
	"github.com/runnel-io/runnel/internal/core/parts"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/internal/assembly"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

func (c *Config) checkPart() error {
	switch {
	case c.Parts == 0 && len(c.Discard) > 0:
		return errors.New("only a part can discard groups")
	case c.Part == 0 && c.Parts == 0:
		return nil
	case len(c.Survivors) > 0:
		return errors.New("a part cannot take groups from other survivors; make each of them a part")
	}
	return parts.Check(c.Part, c.Parts)
}

// planPart describes the node as a part. No replica has to be readable, not even that of the metadata,
// because another part may have the group.
func (c *Config) planPart(store *storage.Store, p Plan) (Plan, error) {
	if s, err := assembly.Load(store); err == nil && s.Part != nil && s.Part.Backup != "" && s.Plan == nil {
		return Plan{}, ErrNoMember // a restored part that has not started
	}
	meta, origin, damage := c.latestMetadata(store)
	if errors.Is(damage, storage.ErrCorrupt) {
		meta = metadata.New(metadata.Config{Logger: c.Logger})
	} else if damage != nil {
		return Plan{}, damage
	}
	if err := c.survey(store, meta, &p); err != nil && (damage == nil || !errors.Is(err, ErrAlone)) {
		return p, err
	}
	if damage != nil {
		p.Groups[0] = Group{damage: damage}
	}
	if err := c.surveyAbove(store, meta.Founded(), &p); err != nil {
		return Plan{}, err
	}
	p.part = &parts.Part{
		Number: c.Part, Count: c.Parts, Origin: origin, Kinds: map[uint32]uint8{},
		Version: meta.Topology().Version, Replication: int(meta.Topology().Replication),
	}
	for id := uint32(1); id <= meta.Founded(); id++ {
		p.part.Kinds[id] = meta.GroupKind(id)
		if meta.Bootstrapped(id) {
			p.part.Required = append(p.part.Required, id)
		}
	}
	err := c.offerReplicas(&p)
	return p, err
}

// latestMetadata returns the metadata as it will be once its whole log is applied, which happens if this
// part becomes the founder. origin is the cluster ID before that, or empty if there is none.
func (c *Config) latestMetadata(store *storage.Store) (meta *metadata.Machine, origin string, err error) {
	if meta, err = c.metadata(store); err != nil {
		return nil, "", err
	}
	if meta.Founded() > 0 {
		origin = fmt.Sprintf("%x", meta.Cluster())
	}
	entries, err := c.unapplied(store, raftlog.MetadataGroup)
	if err != nil || len(entries) == 0 {
		return meta, origin, err
	}
	batch := store.NewBatch() // never committed
	defer batch.Close()
	if _, err := meta.ApplyBatch(batch, entries); err != nil {
		return nil, origin, err
	}
	meta.Published(entries[len(entries)-1].Index)
	return meta, origin, nil
}

// surveyAbove adds the groups that the store has beyond those that its metadata knows.
func (c *Config) surveyAbove(store *storage.Store, known uint32, p *Plan) error {
	stored, err := assembly.StoredGroups(store)
	if err != nil {
		return err
	}
	for _, id := range stored {
		if id <= known {
			continue
		}
		k, err := storedKind(store, id)
		if err != nil {
			return err
		}
		g, err := c.replica(store, id, k)
		if err != nil {
			return err
		}
		p.Groups = append(p.Groups, g)
	}
	return nil
}

// storedKind tells a group's kind without the metadata. Every kind but that of shards has a state row
// with its name, once it has applied a command.
func storedKind(store *storage.Store, group uint32) (*kind.Kind, error) {
	for _, k := range node.Kinds() {
		_, closer, err := store.Get(key.GroupState(group, k.Name))
		if err == nil {
			return k, closer.Close()
		}
		if errors.Is(err, storage.ErrCorrupt) {
			return k, nil // loading the replica reports it
		}
		if !errors.Is(err, storage.ErrNotFound) {
			return nil, err
		}
	}
	return broker.ShardKind(), nil
}

// offerReplicas lists the replicas in the plan's part. The metadata is always listed, so that it is rebuilt.
func (c *Config) offerReplicas(p *Plan) error {
	for _, g := range p.Groups {
		if !g.Here && g.damage == nil && g.ID != raftlog.MetadataGroup {
			continue
		}
		r := g.describe()
		if slices.Contains(c.Discard, g.ID) {
			r.State = parts.Discarded
			p.PassedOver = append(p.PassedOver, fmt.Sprintf("%s discards its replica of group %d up to entry %d", c.Dir, g.ID, g.Last))
		} else {
			p.passOver(g, c.Dir)
		}
		p.part.Replicas = append(p.part.Replicas, r)
	}
	for _, id := range c.Discard {
		if !slices.ContainsFunc(p.part.Replicas, func(r parts.Replica) bool { return r.Group == id }) {
			return fmt.Errorf("cannot discard group %d: %s has no replica of it", id, c.Dir)
		}
	}
	return nil
}

// settlePart takes the node out of its cluster, and describes its replicas to the other survivors.
func (c *Config) settlePart(store *storage.Store, p *parts.Part) error {
	var id [16]byte
	if _, err := io.ReadFull(c.Random, id[:]); err != nil {
		return err
	}
	p.Cluster = hex.EncodeToString(id[:])
	_, err := node.SettlePart(store, p)
	return err
}

func (g Group) describe() parts.Replica {
	r := parts.Replica{Group: g.ID, EndTerm: g.end.Term, EndIndex: g.end.Index, Last: g.Last, Term: g.Term, Next: g.Next}
	if g.kind != nil {
		r.Kind = g.kind.ID
	}
	switch {
	case !g.Here:
		r.State = parts.Unreadable
	case g.end.Index <= 1:
		r.State = parts.Unconfirmed
	case g.suspect:
		r.State = parts.Quarantined
	}
	return r
}
