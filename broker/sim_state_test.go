package broker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"maps"
	"slices"
	"testing/synctest"

	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/internal/testkit/blockmix"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

// exporter is a state machine that can tell all of its state.
type exporter interface {
	Export(r storage.Reader, each func(k, v []byte) error) error
}

// state is everything that a replica has of a group.
func state(s *storage.Store, m exporter) (rows map[string]string, err error) {
	snap := s.NewSnapshot()
	rows = map[string]string{}
	err = m.Export(snap, func(k, v []byte) error {
		rows[string(k)] = string(v)
		return nil
	})
	return rows, errors.Join(err, snap.Close())
}

// simStates is what replicas were seen to have, at which index.
type simStates struct {
	hashes   map[simIndex]simHash
	segments map[simSegment]simSpan
	rows     map[string]blockmix.Stored // by key
	compared int                        // replicas that had an index at which another was seen
	trims    int
}

type simIndex struct {
	group uint32
	index uint64
}

type simHash struct {
	hash uint64
	node string
}

// simSpan is from which index on a segment was seen, and from which on it was not
// any more, 0 if it always was.
type simSpan struct{ seen, gone uint64 }

var simSeed = maphash.MakeSeed()

func newSimStates() *simStates {
	return &simStates{hashes: map[simIndex]simHash{}, segments: map[simSegment]simSpan{}, rows: map[string]blockmix.Stored{}}
}

// trimmed is how many of the segments were seen to go.
func (s *simStates) trimmed(ids []simSegment) (n int) {
	for _, id := range ids {
		if s.segments[id].gone > 0 {
			n++
		}
	}
	return n
}

// compareNow holds all replicas, as they are at the moment, against what was seen
// before: at the same index they have the same state, and what was trimmed does not
// come back.
func (w *simWorld) compareNow() error {
	synctest.Wait() // who has heard of an entry has applied it
	for _, n := range w.living() {
		v := n.life.Load()
		b := v.broker.Load()
		if b == nil || v.dead.Load() {
			continue
		}
		if err := w.states.note(v, 0, b.meta); err != nil {
			return err
		}
		for _, g := range b.groups.All() {
			if err := w.states.note(v, g.ID, g.Machine); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *simStates) note(v *simLife, group uint32, m exporter) (err error) {
	snap := v.store.NewSnapshot()
	defer func() { err = errors.Join(err, snap.Close()) }()
	at := simIndex{group: group}
	if at.index, err = raftlog.AppliedIn(snap, group); err != nil || at.index == 0 {
		return err
	}
	var h maphash.Hash
	h.SetSeed(simSeed)
	lo, hi := key.AllSegmentsBounds(group)
	here := map[simSegment]bool{}
	err = m.Export(snap, func(k, v []byte) error {
		_, _ = h.Write(k)
		_, _ = h.Write(v)
		s.countRow(k, v)
		if group == 0 || bytes.Compare(k, lo) < 0 || bytes.Compare(k, hi) >= 0 {
			return nil
		}
		_, class, number, err := key.ParseSegment(k)
		here[simSegment{group, shardlog.SegmentID{Class: class, Segment: number}}] = true
		return err
	})
	if err != nil {
		return err
	}
	if was, ok := s.hashes[at]; !ok {
		s.hashes[at] = simHash{h.Sum64(), v.node.id}
	} else if was.hash != h.Sum64() {
		return fmt.Errorf("group %d: the states of %s and %s differ at index %d", group, v.node.id, was.node, at.index)
	} else if was.node != v.node.id {
		s.compared++
	}
	return s.follow(at, here)
}

// follow keeps up with the segments of a group.
func (s *simStates) follow(at simIndex, here map[simSegment]bool) error {
	for id := range here {
		x, known := s.segments[id]
		if !known || at.index < x.seen {
			x.seen = at.index
		}
		if x.gone > 0 && at.index >= x.gone {
			return fmt.Errorf("%s of group %d was trimmed at index %d and is there at index %d", id.SegmentID, id.group, x.gone, at.index)
		}
		s.segments[id] = x
	}
	for id, x := range s.segments {
		if id.group != at.group || here[id] || at.index < x.seen || x.gone > 0 && x.gone <= at.index {
			continue
		}
		if x.gone == 0 {
			s.trims++
		}
		x.gone = at.index
		s.segments[id] = x
	}
	return nil
}

// compare wants the same state on all replicas of each group.
func (w *simWorld) compare() error {
	for group := range w.leading().meta.Founded() + 1 {
		if err := retry(fmt.Sprintf("compare group %d", group), func(context.Context) error { return w.same(group) }); err != nil {
			return err
		}
	}
	return nil
}

func (w *simWorld) same(group uint32) error {
	var first map[string]string
	var from string
	var index uint64
	for _, n := range w.living() {
		v := n.life.Load()
		b := v.broker.Load()
		g, m := b.metaGroup(), exporter(b.meta)
		if group > 0 {
			if !slices.Contains(b.meta.Topology().Replicas(group), n.id) {
				continue
			}
			d := b.groups.Get(group)
			if d == nil {
				return fmt.Errorf("%s has no replica", n.id)
			}
			g, m = d.Raft, d.Machine
		}
		at := g.Applied()
		rows, err := state(v.store, m)
		switch {
		case err != nil:
			return err
		case g.Applied() != at:
			return fmt.Errorf("%s has applied %d and goes on", n.id, at)
		case from == "":
			first, from, index = rows, n.id, at
		case maps.Equal(rows, first): // whoever got a snapshot may count an entry more that is none of the machine's
		case at != index:
			return fmt.Errorf("%s has applied %d, %s %d", n.id, at, from, index)
		default:
			w.register.fail("group %d: the states of %s and %s differ at index %d", group, n.id, from, at)
		}
	}
	if index == 0 {
		return errors.New("it has no replicas")
	}
	return nil
}
