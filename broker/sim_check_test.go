package broker

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/blockmix"
	"github.com/runnel-io/runnel/stream"
)

// simRegister is what all clients together were told. It finds contradictions.
type simRegister struct {
	mu      sync.Mutex
	wrong   []error
	records []simRecord // by number
	places  map[simPlace]uint64
	floors  map[simShard]stream.Position // the highest that was acknowledged
	kept    map[string]simRetention      // by stream
	forms   map[simShard]blockmix.Counts
	acks    int
	reads   int
	near    int // times that a replica told a subscriber all it had
	changes int // of streams that were done
	moves   int // of nodes and replicas

	replaced int // nodes whose disk was lost

	once, doubted int       // batches that were stored once; of which that was in doubt
	retried       int       // records that a second attempt of an SDK call has acknowledged
	undeleted     int       // streams that came back with all their records
	brokers       []*Broker // of all lives
}

type simShard struct {
	stream string
	index  uint32
}

type simPlace struct {
	simShard
	position stream.Position
}

type simRecord struct {
	stream          string
	stored, refused bool
	mayRepeat       bool // the cluster was allowed to store its retry again
	at              simPlace
	arrivedSec      int64
}

func newSimRegister() *simRegister {
	r := &simRegister{places: map[simPlace]uint64{}, floors: map[simShard]stream.Position{}, kept: map[string]simRetention{}}
	r.forms = map[simShard]blockmix.Counts{}
	for _, name := range simStreams {
		r.kept[name] = simDefaultRetention()
	}
	return r
}

func (r *simRegister) fail(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failLocked(format, args...)
}

func (r *simRegister) failLocked(format string, args ...any) {
	if len(r.wrong) < 10 {
		r.wrong = append(r.wrong, fmt.Errorf(format, args...))
	}
}

func (r *simRegister) errors() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return errors.Join(r.wrong...)
}

// begin gives records their numbers, and tells what was acknowledged before.
func (r *simRegister) begin(name string, n int) (first uint64, floors map[simShard]stream.Position) {
	r.mu.Lock()
	defer r.mu.Unlock()
	first = uint64(len(r.records))
	for range n {
		r.records = append(r.records, simRecord{stream: name})
	}
	return first, maps.Clone(r.floors)
}

// mayBeStored tells whether a put that failed may have stored the record.
func mayBeStored(err error) bool {
	switch stream.CodeOf(err) {
	case stream.CodeUnknownOutcome, stream.CodeInternal:
		return true
	}
	return false
}

// put notes what became of a record.
func (r *simRegister) put(v *simLife, number uint64, res PutResult, floors map[simShard]stream.Position) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if v.dead.Load() {
		return // nobody has heard it
	}
	rec := &r.records[number]
	if res.Err != nil {
		if c := stream.CodeOf(res.Err); c == stream.CodeInternal || c == stream.CodeCorrupt {
			r.failLocked("a put to %s failed: %v", v.node.id, res.Err)
		}
		rec.refused = !mayBeStored(res.Err)
		return
	}
	r.acks++
	shard := simShard{rec.stream, res.Shard}
	rec.stored, rec.at, rec.arrivedSec = true, simPlace{shard, res.Sequence.Position}, res.Sequence.ArrivedSec
	if res.Sequence.Position <= floors[shard] {
		r.failLocked("record %d has number %v in %v, though %d was acknowledged before it was sent", number, res.Sequence, shard, floors[shard])
	}
	r.floors[shard] = max(r.floors[shard], res.Sequence.Position)
	r.holdLocked(rec.at, number)
}

// hold notes that somebody has seen a record at a place.
func (r *simRegister) hold(at simPlace, data []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(data) < 8 {
		r.failLocked("%v holds a record of nobody", at)
		return
	}
	number := binary.LittleEndian.Uint64(data)
	if number >= uint64(len(r.records)) || !bytes.Equal(data, payload(at.stream, number)) {
		r.failLocked("%v holds a record of nobody", at)
		return
	}
	if rec := r.records[number]; rec.refused {
		r.failLocked("record %d was refused, and is at %v", number, at)
	} else if rec.stream != at.stream {
		r.failLocked("record %d of stream %s is at %v", number, rec.stream, at)
	}
	r.holdLocked(at, number)
}

func (r *simRegister) holdLocked(at simPlace, number uint64) {
	if was, ok := r.places[at]; ok && was != number {
		r.failLocked("%v has held record %d and holds record %d", at, was, number)
	}
	r.places[at] = number
}

// complete wants every acknowledged record of a stream that has not expired by now
// in what was read of it, and each record once.
func (r *simRegister) complete(reader, name string, got map[simPlace]uint64, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	promised := r.kept[name].at(now)
	at := map[uint64]simPlace{}
	for place, number := range got {
		if other, ok := at[number]; ok && !r.records[number].mayRepeat {
			r.failLocked("record %d is at %v and at %v", number, other, place)
		}
		at[number] = place
	}
	for number, rec := range r.records {
		if rec.stream != name || !rec.stored {
			continue
		}
		place, there := at[uint64(number)]
		if !there && rec.mayBeGone(promised) {
			continue
		}
		if again, ok := got[rec.at]; rec.mayRepeat && (ok && again == uint64(number) || rec.mayBeGone(promised)) {
			continue
		}
		if place != rec.at {
			r.failLocked("record %d was acknowledged at %v; read by %s it is at %v", number, rec.at, reader, place)
		}
	}
}

// tiled tells how open shards fail to cover the hash space exactly once.
func tiled(shards []ShardInfo) error {
	var open []ShardInfo
	for _, s := range shards {
		if !s.Closed {
			open = append(open, s)
		}
	}
	slices.SortFunc(open, func(a, b ShardInfo) int { return a.Range.Start.Compare(b.Range.Start) })
	at := stream.HashKey{}
	for _, s := range open {
		if s.Range.Start != at {
			return fmt.Errorf("a gap or an overlap at %v", at)
		}
		at = s.Range.End.Next()
	}
	if at != (stream.HashKey{}) || len(open) == 0 {
		return fmt.Errorf("covered up to %v only", at)
	}
	return nil
}

// simLog keeps the last lines that the nodes have logged.
type simLog struct {
	mu    sync.Mutex
	lines []string
}

const simLogLines = 200

func (l *simLog) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.lines) == 2*simLogLines {
		l.lines = append(l.lines[:0], l.lines[simLogLines:]...)
	}
	l.lines = append(l.lines, string(line))
	return len(line), nil
}

func (l *simLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Join(l.lines[max(0, len(l.lines)-simLogLines):], "")
}
