package recovery

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
)

// ErrSurvivor: one of Config.Survivors can not be used. The recovery may be repeated without it.
var ErrSurvivor = errors.New("cannot use a survivor's data directory")

// borrow notes in a plan each data group of which the node in dir has a better replica.
func (c *Config) borrow(p *Plan, meta *metadata.Machine, dir string) (err error) {
	other := c.at(dir)
	store, err := other.open(true)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	theirs, err := other.metadata(store)
	if err != nil {
		return err
	}
	// An attempt gives a node a new identity; its metadata have the old one until it runs.
	if theirs.Cluster() != meta.Cluster() {
		return fmt.Errorf("it does not belong to cluster %x", meta.Cluster())
	}
	for i, own := range p.Groups {
		g, err := other.replica(store, own.ID, own.kind)
		switch {
		case err != nil:
			return err
		case g.Here && g.end.Index <= 1: // it was never replicated, and may have been made in vain
		case !g.better(own):
			p.passOver(g, dir)
		case g.ID == raftlog.MetadataGroup:
			return errors.New("it has newer metadata; run the recovery on that node instead, and pass this one as a survivor")
		default:
			p.passOver(own, cmp.Or(own.From, c.Dir))
			g.From, g.Shards, g.overSuspect = dir, own.Shards, own.overSuspect || own.From == "" && (own.suspect || own.damage != nil)
			p.Groups[i] = g
		}
	}
	return nil
}

// passOver notes a replica that is not taken, if it may have more than the one that is.
func (p *Plan) passOver(g Group, dir string) {
	switch {
	case g.damage != nil:
		p.PassedOver = append(p.PassedOver, fmt.Sprintf("%s has an unreadable replica: %v", dir, g.damage))
	case g.suspect:
		p.PassedOver = append(p.PassedOver, fmt.Sprintf("%s has a quarantined replica of group %d up to entry %d", dir, g.ID, g.Last))
	}
}

// better prefers a sound replica, and of two equally sound ones that which would win an election.
func (g Group) better(o Group) bool {
	switch {
	case !g.Here || !o.Here:
		return g.Here
	case g.suspect != o.suspect:
		return o.suspect
	}
	return o.end.Before(g.end)
}

// adopt gives the node the replica that the plan names.
func (c *Config) adopt(store *storage.Store, g Group) error {
	if g.From != "" {
		if err := c.copy(store, g); errors.Is(err, storage.ErrCorrupt) {
			return fmt.Errorf("%w: %s: %w", ErrSurvivor, g.From, err)
		} else if err != nil {
			return err
		}
	}
	if g.end.Index <= 1 { // as a group that the node has made in vain, which its start will find out
		return nil
	}
	return broker.Made(store, g.ID)
}

func (c *Config) copy(store *storage.Store, g Group) (err error) {
	from, err := c.at(g.From).open(true)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, from.Close()) }()
	if c.Copying != nil {
		c.Copying(g)
	}
	return raftlog.Adopt(store, from, g.ID, g.kind.NewMachine(g.ID, store, c.Logger), g.overSuspect)
}

// at is the same for another data directory.
func (c *Config) at(dir string) *Config {
	other := *c
	other.Dir = dir
	return &other
}
