package recovery

import (
	"encoding/hex"
	"errors"
	"fmt"
	"io"

	"github.com/runnel-io/runnel/internal/domain/parts"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
)

func (c *Config) checkPart() error {
	switch {
	case c.Part == 0 && c.Parts == 0:
		return nil
	case len(c.Survivors) > 0:
		return errors.New("a part cannot take groups from other survivors; make each of them a part")
	}
	return parts.Check(c.Part, c.Parts)
}

// settlePart takes the node out of its cluster, and describes its replicas to the other survivors.
func (c *Config) settlePart(store *storage.Store, plan *Plan) error {
	meta, err := c.metadata(store)
	if err != nil {
		return err
	}
	var id [16]byte
	if _, err := io.ReadFull(c.Random, id[:]); err != nil {
		return err
	}
	p := &parts.Part{
		Number: c.Part, Count: c.Parts, Origin: fmt.Sprintf("%x", meta.Cluster()), Cluster: hex.EncodeToString(id[:]),
		Version: meta.Topology().Version, Replication: int(meta.Topology().Replication),
	}
	for _, g := range plan.Groups {
		if g.ID != raftlog.MetadataGroup && meta.Bootstrapped(g.ID) {
			p.Required = append(p.Required, g.ID)
		}
		if g.Here || g.damage != nil {
			p.Replicas = append(p.Replicas, g.describe())
		}
	}
	_, err = node.SettlePart(store, p)
	return err
}

func (g Group) describe() parts.Replica {
	r := parts.Replica{Group: g.ID, EndTerm: g.end.Term, EndIndex: g.end.Index, Last: g.Last, Term: g.Term, Next: g.Next}
	if g.kind != nil {
		r.Kind = g.kind.ID
	}
	switch {
	case g.damage != nil:
		r.State = parts.Unreadable
	case g.end.Index <= 1:
		r.State = parts.Unconfirmed
	case g.suspect:
		r.State = parts.Quarantined
	}
	return r
}
