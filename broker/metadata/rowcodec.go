package metadata

import (
	"fmt"

	"github.com/runnel-io/runnel/broker/metadata/internal/shardmap"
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
	f.Time(&s.timeMs)
	f.StreamID(&s.nextStream)
	f.Array(s.cluster[:])
	f.Uint32(&s.groups)
	f.Uint32(&s.founding)
	if f.Decoding && s.groups > 0 && f.In.Require(int(s.groups) <= f.In.Len()) {
		s.ready = make([]bool, s.groups)
	}
	for i := range s.ready {
		f.Bool(&s.ready[i])
	}
	for _, k := range []*stream.TokenKey{&s.keys.Current, &s.keys.Previous} {
		f.Uint32(&k.ID)
		f.Array(k.Secret[:])
	}
}

func (s system) encode() []byte { return encode(s.fields) }

func decodeSystem(b []byte) (s system, err error) {
	err = decode(b, "metadata system row", s.fields)
	return s, err
}

func (s *Stream) fields(f *codec) {
	f.String(&s.Name)
	f.Byte((*byte)(&s.Status))
	f.Time(&s.CreatedMs)
	f.Time(&s.CreatedSec)
	f.Uint32(&s.RetentionHours)
	f.Time(&s.FloorMs)
	f.Uint32(&s.NextShard)
	f.Times(&s.ScaledMs)
	f.Require(s.Status >= Creating && s.Status <= Deleting)
	hasOp := s.Op != nil
	f.Bool(&hasOp)
	if !hasOp {
		return
	}
	if f.Decoding {
		s.Op = &Operation{}
	}
	s.Op.fields(f)
}

func (op *Operation) fields(f *codec) { f.Operation((*shardmap.Operation)(op)) }

func (s *Stream) encode() []byte { return encode(s.fields) }

func decodeStream(id stream.StreamID, b []byte) (*Stream, error) {
	s := &Stream{ID: id, settings: &Settings{}, superseded: make(chan struct{})}
	return s, decode(b, fmt.Sprintf("metadata row of stream incarnation %d", id), s.fields)
}

func (sh *Shard) fields(f *codec) { f.Shard((*shardmap.Shard)(sh)) }

func encodeShard(sh *Shard) []byte { return encode(sh.fields) }

func decodeShard(id stream.ShardID, b []byte) (*Shard, error) {
	sh := &Shard{ID: id}
	return sh, decode(b, fmt.Sprintf("metadata row of shard %s", id), sh.fields)
}

// A tombstone keeps the greatest creation second of a name's last stream as
// long as the clock has not passed it.
func encodeTombstone(sec int64) []byte { return encode(func(f *codec) { f.Time(&sec) }) }

func decodeTombstone(name string, b []byte) (sec int64, err error) {
	err = decode(b, fmt.Sprintf("metadata tombstone of %q", name), func(f *codec) { f.Time(&sec) })
	return sec, err
}
