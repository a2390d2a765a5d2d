package shardlog

import "github.com/runnel-io/runnel/stream"

const (
	kindKeepGroup       kind = 20
	kindDropGroups      kind = 21
	kindLeaseShards     kind = 22
	kindSaveCheckpoints kind = 23
	kindMoveCheckpoints kind = 24
	kindDropCheckpoints kind = 25
	kindFencedMove      kind = 26
	kindFencedDrop      kind = 27
)

func (KeepGroup) kind() kind       { return kindKeepGroup }
func (DropGroups) kind() kind      { return kindDropGroups }
func (LeaseShards) kind() kind     { return kindLeaseShards }
func (SaveCheckpoints) kind() kind { return kindSaveCheckpoints }

func (c MoveCheckpoints) kind() kind { return c.Fence.choose(kindMoveCheckpoints, kindFencedMove) }
func (c DropCheckpoints) kind() kind { return c.Fence.choose(kindDropCheckpoints, kindFencedDrop) }

func (f Fence) choose(without, with kind) kind {
	if f == 0 {
		return without
	}
	return with
}

func putFence(dst []byte, f Fence) []byte {
	if f == 0 {
		return dst
	}
	return putUint(dst, uint64(f))
}

func (r *reader) fence(there bool) Fence {
	if !there {
		return 0
	}
	return Fence(r.Uint64())
}

// decodeConsumers reads the body of a command for consumer groups, nil if it is none.
func decodeConsumers(r *reader, k kind) Command {
	switch k {
	case kindKeepGroup:
		return KeepGroup{Of: r.consumerGroup(), Make: r.bool()}
	case kindSetGroupFilter:
		return SetGroupFilter{KeepGroup{Of: r.consumerGroup(), Make: r.bool()}, r.Text()}
	case kindDropGroups:
		return DropGroups{Stream: stream.StreamID(r.Uint64()), Names: list(r, 1, r.Text)}
	case kindLeaseShards:
		return LeaseShards{Of: r.consumerGroup(), Owner: r.owner(), Shards: list(r, 2, r.expectedLease)}
	case kindSaveCheckpoints:
		return SaveCheckpoints{Of: r.consumerGroup(), Member: r.Text(), Saves: list(r, 5, func() Save {
			return Save{ExpectedLease: r.expectedLease(), Next: r.Position(), Finished: r.bool(), Note: r.Bytes()}
		})}
	case kindMoveCheckpoints, kindFencedMove:
		return MoveCheckpoints{Of: r.consumerGroup(), Fence: r.fence(k == kindFencedMove), To: list(r, 2, func() Place {
			return Place{Shard: r.Uint32(), Next: r.Position()}
		})}
	case kindDropCheckpoints, kindFencedDrop:
		return DropCheckpoints{Of: r.consumerGroup(), Fence: r.fence(k == kindFencedDrop), Shards: list(r, 1, r.Uint32)}
	}
	return nil
}

func (c KeepGroup) encode(dst []byte) []byte { return putBool(putConsumerGroup(dst, c.Of), c.Make) }

func (c DropGroups) encode(dst []byte) []byte {
	return putList(putUint(dst, uint64(c.Stream)), c.Names, putText)
}

func (c LeaseShards) encode(dst []byte) []byte {
	return putList(putOwner(putConsumerGroup(dst, c.Of), c.Owner), c.Shards, putExpectedLease)
}

func (c SaveCheckpoints) encode(dst []byte) []byte {
	return putList(putText(putConsumerGroup(dst, c.Of), c.Member), c.Saves, func(dst []byte, s Save) []byte {
		dst = putUint(putExpectedLease(dst, s.ExpectedLease), uint64(s.Next))
		return putText(putBool(dst, s.Finished), string(s.Note))
	})
}

func (c MoveCheckpoints) encode(dst []byte) []byte {
	return putList(putFence(putConsumerGroup(dst, c.Of), c.Fence), c.To, func(dst []byte, p Place) []byte {
		return putUint(putUint(dst, p.Shard), uint64(p.Next))
	})
}

func (c DropCheckpoints) encode(dst []byte) []byte {
	return putList(putFence(putConsumerGroup(dst, c.Of), c.Fence), c.Shards, putUint[uint32])
}

func (g GroupRecord) encode() []byte {
	row := putUint(putUint(append(make([]byte, 0, 16), rowVersion), g.CreatedMs), g.Generation)
	if g.Filter != "" {
		row[0] = groupRowWithFilter
		row = putText(row, g.Filter)
	}
	return row
}

func decodeGroupRecord(b []byte) (GroupRecord, error) {
	r := newReader(b)
	filtered := len(b) > 0 && b[0] == groupRowWithFilter
	if filtered {
		r.Byte()
	} else if err := r.Version("consumer group row"); err != nil {
		return GroupRecord{}, err
	}
	g := GroupRecord{CreatedMs: r.Int64(), Generation: r.Uint64()}
	if filtered {
		g.Filter = r.Text()
		r.Require(g.Filter != "")
	}
	return g, r.End("consumer group row")
}

func (p Checkpoint) encode() []byte {
	dst := append(make([]byte, 0, 96), rowVersion)
	dst = putOwner(putUint(dst, p.Epoch), p.Owner)
	dst = putBool(putUint(dst, uint64(p.Next)), p.Finished)
	return putText(putUint(dst, p.SavedMs), string(p.Note))
}

func decodeCheckpoint(index uint32, b []byte) (Checkpoint, error) {
	r := newReader(b)
	if err := r.Version("checkpoint row"); err != nil {
		return Checkpoint{}, err
	}
	p := Checkpoint{
		Shard: index, Epoch: r.Uint64(), Owner: r.owner(), Next: r.Position(), Finished: r.bool(), SavedMs: r.Int64(), Note: r.Bytes(),
	}
	return p, r.End("checkpoint row")
}

func encodeNumbers(last uint64) []byte { return putUint([]byte{rowVersion}, last) }

func decodeNumbers(b []byte) (last uint64, err error) {
	r := newReader(b)
	if err := r.Version("numbers row"); err != nil {
		return 0, err
	}
	last = r.Uint64()
	return last, r.End("numbers row")
}

func putConsumerGroup(dst []byte, g ConsumerGroup) []byte {
	return putText(putUint(dst, uint64(g.Stream)), g.Name)
}

func (r *reader) consumerGroup() ConsumerGroup {
	return ConsumerGroup{Stream: stream.StreamID(r.Uint64()), Name: r.Text()}
}

func putOwner(dst []byte, o Owner) []byte {
	dst = putText(putText(dst, o.ID), o.Label)
	return putUint(putUint(dst, o.SessionMs), o.JoinedMs)
}

func (r *reader) owner() Owner {
	return Owner{ID: r.Text(), Label: r.Text(), SessionMs: r.Uint32(), JoinedMs: r.Int64()}
}

func putExpectedLease(dst []byte, l ExpectedLease) []byte {
	return putUint(putUint(dst, l.Shard), l.Epoch)
}

func (r *reader) expectedLease() ExpectedLease {
	return ExpectedLease{Shard: r.Uint32(), Epoch: r.Uint64()}
}

func putText(dst []byte, s string) []byte { return append(putUint(dst, len(s)), s...) }

func putBool(dst []byte, is bool) []byte {
	if is {
		return append(dst, 1)
	}
	return append(dst, 0)
}

func (r *reader) bool() bool {
	b := r.Byte()
	r.Require(b <= 1)
	return b == 1
}

func putList[T any](dst []byte, of []T, put func([]byte, T) []byte) []byte {
	dst = putUint(dst, len(of))
	for _, x := range of {
		dst = put(dst, x)
	}
	return dst
}

// list reads a count and as many elements, each of at least size bytes.
func list[T any](r *reader, size int, read func() T) []T {
	out := make([]T, r.Count(size))
	for i := range out {
		out[i] = read()
	}
	return out
}
