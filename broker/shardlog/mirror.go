package shardlog

import (
	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// SetRole changes who may add records to shards. It needs format version 6.
type SetRole struct {
	Change shardstate.RoleChange
	Shards []stream.ShardID
}

func (SetRole) kind() kind { return kindSetRole }

func (c SetRole) encode(dst []byte) []byte {
	return putShards(shardstate.PutRoleChange(dst, c.Change), c.Shards)
}

func (c SetRole) apply(m *Machine, _ *storage.Batch) (any, error) {
	return each(c.Shards, func(id stream.ShardID) ShardAnswer {
		s, answer := m.known(id)
		if s == nil {
			return answer
		}
		m.state.next = max(m.state.next, c.Change.Apply(&s.ShardLife))
		m.touch(s)
		return ShardAnswer{State: s.state()}
	}), nil
}

// RejoinShards makes the shards of a former primary take copies again. It needs format version 7.
type RejoinShards struct {
	Epoch  uint32 // as in SetRole
	Shards []stream.ShardID
}

func (RejoinShards) kind() kind { return kindRejoin }

func (c RejoinShards) encode(dst []byte) []byte { return putShards(putUint(dst, c.Epoch), c.Shards) }

func (c RejoinShards) apply(m *Machine, _ *storage.Batch) (any, error) {
	return each(c.Shards, func(id stream.ShardID) ShardAnswer {
		s, answer := m.known(id)
		if s == nil {
			return answer
		}
		state := s.state()
		shardstate.Rejoin(&state, c.Epoch, m.state.timeMs)
		s.Mirror = state.Mirror
		m.touch(s)
		return ShardAnswer{State: state}
	}), nil
}

func (c Append) kind() kind {
	if len(c.Marks) > 0 {
		return kindAppendMarks
	}
	if len(c.Copied) > 0 {
		return kindAppendCopies
	}
	return kindAppend
}

func decodeAppendCopies(r *reader) Command {
	copied := list(r, 6, func() shardstate.CopiedBlock { return shardstate.ReadCopiedBlock(r.Reader) })
	r.Require(len(copied) > 0)
	return Append{Copied: copied, Once: decodeAppend(r).Once}
}

// takeCopied returns the mark of the entry's next block, or nil if its records were put.
func (a *appending) takeCopied() (mark *shardstate.CopiedBlock) {
	if len(a.copied) > 0 && int(a.copied[0].Block) == a.blocks {
		mark, a.copied = &a.copied[0], a.copied[1:]
	}
	return mark
}
