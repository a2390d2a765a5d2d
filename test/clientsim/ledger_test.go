package clientsim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/packing"
	"github.com/runnel-io/runnel/stream"
)

const retention = 24 * time.Hour

// ledger knows every record that was put into a stream, and where it was stored. It learns the places from
// acknowledgements, from readers, and from audits of the whole stream. world.mu guards it.
type ledger struct {
	w        *world
	name     string
	records  []*record // by ID
	readings []*reading
	parents  map[shard][]shard

	// births has the first second of each incarnation of the stream but the first. The shards of
	// an incarnation are created in or after that second, and before the next birth.
	births []int64
	// changes counts the beginnings and ends of recreations, so it is odd during one.
	changes     int
	newestShard int64 // the greatest CreatedSec
}

// shard identifies a shard across the incarnations of its stream.
type shard struct {
	incarnation int
	index       uint32
}

// location is where a record is stored.
type location struct {
	shard
	position stream.Position
	place    int // in an aggregated record
}

func (a location) compare(b location) int {
	return cmp.Or(
		cmp.Compare(a.incarnation, b.incarnation),
		cmp.Compare(a.index, b.index), // a child has a greater index than its parents
		cmp.Compare(a.position, b.position),
		cmp.Compare(a.place, b.place),
	)
}

func (a location) String() string {
	return fmt.Sprintf("position %d.%d of shard %d of incarnation %d", a.position, a.place, a.index, a.incarnation)
}

type record struct {
	id       int
	key      string
	writer   *writer
	changes  int       // ledger.changes when it was put
	queued   time.Time // when Put returned
	answered bool
	err      error

	at      *location // nil unless the record is known to be stored
	arrived time.Time // rounded down to a second
}

func (r *record) String() string {
	if r.at == nil {
		return fmt.Sprintf("record %d (key %s)", r.id, r.key)
	}
	return fmt.Sprintf("record %d (key %s, %v)", r.id, r.key, *r.at)
}

func (r *record) acknowledged() bool { return r.answered && r.err == nil }

// data is long enough to be compressed.
func (r *record) data() []byte { return fmt.Appendf(nil, "%080d", r.id) }

func newLedger(w *world, name string) *ledger {
	return &ledger{w: w, name: name, parents: map[shard][]shard{}}
}

// incarnation returns the number of the stream that has the name now, or will have it next.
func (l *ledger) incarnation() int { return len(l.births) }

func (l *ledger) shardOf(s stream.Sequence) shard {
	l.newestShard = max(l.newestShard, s.CreatedSec)
	at := shard{index: s.Shard}
	for at.incarnation < len(l.births) && l.births[at.incarnation] <= s.CreatedSec {
		at.incarnation++
	}
	return at
}

// deletedSince reports whether the stream may have been missing at some time since l.changes had a value.
func (l *ledger) deletedSince(changes int) bool { return l.changes != changes || changes%2 == 1 }

func (l *ledger) mayHaveExpired(r *record) bool { return l.w.now().Sub(r.arrived) >= retention }

// locate notes where a record is stored.
func (l *ledger) locate(r *record, s stream.Sequence, place int) {
	at := location{l.shardOf(s), s.Position, place}
	switch {
	case r.at == nil:
		r.at, r.arrived = &at, time.Unix(s.ArrivedSec, 0)
	case *r.at != at && !r.writer.cfg.AtLeastOnce:
		l.w.violate("%v is stored twice: also at %v", r, at)
	}
}

// identify returns the record that a reader has got, or nil if nobody has put it.
func (l *ledger) identify(stored client.StoredRecord, place int) *record {
	id, err := strconv.Atoi(string(stored.Data))
	if err != nil || id < 0 || id >= len(l.records) || l.records[id].key != stored.PartitionKey {
		l.w.violate("nobody has put the record with key %q and data %q into %s", stored.PartitionKey, stored.Data, l.name)
		return nil
	}
	l.locate(l.records[id], stored.Sequence, place)
	return l.records[id]
}

// unpack returns the records in a stored record, which may be aggregated or compressed.
func (l *ledger) unpack(stored client.StoredRecord) (records []*record) {
	parts, err := packing.Open(stored)
	if err != nil {
		l.w.violate("cannot unpack record %v: %w", stored.Sequence, err)
	}
	for _, part := range parts {
		if r := l.identify(part.StoredRecord, part.Place); r != nil {
			records = append(records, r)
		}
	}
	return records
}

// audit reads the whole stream by polling, which none of the programs does, and checks that it has every
// record that was acknowledged before. It must precede the deletion or expiry of records.
func (l *ledger) audit() error {
	var due []*record
	l.w.locked(func() {
		for _, r := range l.records {
			if r.acknowledged() && r.at.incarnation == l.incarnation() {
				due = append(due, r)
			}
		}
	})
	found := map[*record]bool{}
	if err := within("stream "+l.name+" is audited", func(ctx context.Context) error { return l.readAll(ctx, found) }); err != nil {
		return err
	}
	l.w.mu.Lock()
	defer l.w.mu.Unlock()
	for _, r := range due {
		if !found[r] && !l.mayHaveExpired(r) {
			return fmt.Errorf("%v was acknowledged, but is not in %s", r, l.name)
		}
	}
	return nil
}

func (l *ledger) readAll(ctx context.Context, found map[*record]bool) error {
	shards, err := l.w.admin.ListShards(ctx, l.name, client.ShardFilter{})
	if err != nil {
		return err
	}
	for _, info := range shards {
		l.w.locked(func() { l.learnParents(info) })
		for stored, err := range l.w.admin.ReadShard(ctx, l.name, info.ID, client.Horizon()) {
			if err != nil {
				return err
			}
			l.w.locked(func() {
				for _, r := range l.unpack(stored) {
					found[r] = true
				}
			})
		}
	}
	return nil
}

func (l *ledger) learnParents(info client.ShardInfo) {
	child := l.shardOf(info.Start)
	if _, known := l.parents[child]; known {
		return
	}
	l.parents[child] = nil
	for _, name := range []string{info.Parent, info.AdjacentParent} {
		if index, err := stream.ParseShardName(name); err == nil { // it is empty if there is no such parent
			l.parents[child] = append(l.parents[child], shard{child.incarnation, index})
		}
	}
}

func (l *ledger) descends(s, ancestor shard) bool {
	return slices.ContainsFunc(l.parents[s], func(p shard) bool { return p == ancestor || l.descends(p, ancestor) })
}

// checkWrites checks that rejected records are absent, and that the records of each key are stored in order.
func (l *ledger) checkWrites() error {
	latest := map[string]*record{}
	for _, r := range l.records {
		if r.at == nil {
			continue
		}
		if r.err != nil && !mayBeStored(r.err) {
			return fmt.Errorf("%v is stored, although it failed with code %v: %w", r, stream.CodeOf(r.err), r.err)
		}
		if r.writer.cfg.AtLeastOnce || r.err != nil { // a request that was given up can still arrive
			continue
		}
		if before := latest[r.key]; before != nil && before.at.compare(*r.at) >= 0 {
			return fmt.Errorf("%v is stored before %v, which was put first", r, before)
		}
		latest[r.key] = r
	}
	return nil
}

func mayBeStored(err error) bool {
	return stream.CodeOf(err) == stream.CodeUnknownOutcome || stream.CodeOf(err) == stream.CodeForgotten
}

func (l *ledger) checkReadings() error {
	var errs []error
	for _, r := range l.readings {
		errs = append(errs, r.check(false))
	}
	return errors.Join(errs...)
}
