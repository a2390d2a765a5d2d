package metadata

import (
	"fmt"

	"github.com/runnel-io/runnel/stream"
)

// system is the one row that is about no stream.
type system struct {
	timeMs     int64 // greatest stamp of a command; never goes back
	nextStream stream.StreamID
	cluster    [16]byte // zero: not founded yet
	groups     uint32
	founding   uint32 // how many groups there were at first
	ready      []bool // by group - 1: bootstrapped
	keys       stream.Keyring
	kinds      groupSets // stored in a row of its own, so that the system row stays readable by every release
}

func (s system) founded() bool { return s.groups > 0 }

func (s *system) fields(f *codec) {
	f.time(&s.timeMs)
	f.streamID(&s.nextStream)
	f.array(s.cluster[:])
	f.uint32(&s.groups)
	f.uint32(&s.founding)
	if f.decoding && s.groups > 0 && f.in.Require(int(s.groups) <= f.in.Len()) {
		s.ready = make([]bool, s.groups)
	}
	for i := range s.ready {
		f.bool(&s.ready[i])
	}
	for _, k := range []*stream.TokenKey{&s.keys.Current, &s.keys.Previous} {
		f.uint32(&k.ID)
		f.array(k.Secret[:])
	}
}

func (s system) encode() []byte { return encode(s.fields) }

func decodeSystem(b []byte) (s system, err error) {
	err = decode(b, "metadata system row", s.fields)
	return s, err
}

func (s *Stream) fields(f *codec) {
	f.string(&s.Name)
	f.byte((*byte)(&s.Status))
	f.time(&s.CreatedMs)
	f.time(&s.CreatedSec)
	f.uint32(&s.RetentionHours)
	f.time(&s.FloorMs)
	f.uint32(&s.NextShard)
	f.times(&s.ScaledMs)
	f.require(s.Status >= Creating && s.Status <= Deleting)
	hasOp := s.Op != nil
	f.bool(&hasOp)
	if !hasOp {
		return
	}
	if f.decoding {
		s.Op = &Operation{}
	}
	f.operation(s.Op)
}

func (f *codec) operation(op *Operation) {
	f.byte((*byte)(&op.Kind))
	f.byte((*byte)(&op.Step))
	f.time(&op.DueMs)
	f.uint32(&op.Target)
	f.uint32(&op.First)
	f.uint32(&op.Count)
	f.uint32(&op.Hours)
	f.require(op.Kind >= OpCreate && op.Kind <= OpMove && op.Step >= StepOpen && op.Step <= StepFinish)
}

func (s *Stream) encode() []byte { return encode(s.fields) }

func decodeStream(id stream.StreamID, b []byte) (*Stream, error) {
	s := &Stream{ID: id, settings: &Settings{}, superseded: make(chan struct{})}
	return s, decode(b, fmt.Sprintf("metadata row of stream incarnation %d", id), s.fields)
}

func (f *codec) shard(sh *Shard) {
	f.byte((*byte)(&sh.Phase))
	f.hashRange(&sh.Range)
	f.uint32(&sh.Group)
	f.time(&sh.CreatedSec)
	f.time(&sh.OpenedMs)
	f.time(&sh.ClosedMs)
	f.position(&sh.End)
	f.optionalIndex(&sh.Parent)
	f.optionalIndex(&sh.Adjacent)
	f.require(sh.Phase >= Planned && sh.Phase <= Closed)
	f.added(1, &sh.MovingTo)
	var hasHistory uint32
	if sh.History != nil {
		hasHistory = 1
	}
	if f.added(2, &hasHistory); hasHistory != 0 {
		f.history(&sh.History)
	}
}

func encodeShard(sh *Shard) []byte { return encode(func(f *codec) { f.shard(sh) }) }

func decodeShard(id stream.ShardID, b []byte) (*Shard, error) {
	sh := &Shard{ID: id}
	return sh, decode(b, fmt.Sprintf("metadata row of shard %s", id), func(f *codec) { f.shard(sh) })
}

// A tombstone keeps the greatest creation second of a name's last stream as
// long as the clock has not passed it.
func encodeTombstone(sec int64) []byte { return encode(func(f *codec) { f.time(&sec) }) }

func decodeTombstone(name string, b []byte) (sec int64, err error) {
	err = decode(b, fmt.Sprintf("metadata tombstone of %q", name), func(f *codec) { f.time(&sec) })
	return sec, err
}
