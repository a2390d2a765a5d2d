package metadata

import (
	"slices"

	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/stream"
)

// BeginMove starts an OpMove. A move to the shard's own group makes the metadata and the data groups
// agree on its history again, and is also allowed for a shard that cannot move.
type BeginMove struct {
	Stream stream.StreamID
	Moves  []spans.Move
}

// FinishMove records the new histories of some moving shards. The OpMove ends with the last of them.
type FinishMove struct {
	Stream stream.StreamID
	Shards []ShardHistory
}

// DropSpans drops the spans up to the DroppedLast of each history. Their records have expired.
type DropSpans FinishMove

// ShardHistory is a shard's index and its history, which is not nil.
type ShardHistory struct {
	Shard   uint32
	History *spans.History
}

func (c *BeginMove) fields(f *codec) {
	f.StreamID(&c.Stream)
	list(f, &c.Moves, 2, func(move *spans.Move) {
		f.Uint32(&move.Shard)
		f.Uint32(&move.To)
	})
}

func (c *FinishMove) fields(f *codec) {
	f.StreamID(&c.Stream)
	list(f, &c.Shards, 6, func(sh *ShardHistory) {
		f.Uint32(&sh.Shard)
		f.History(&sh.History)
	})
}

func (c *DropSpans) fields(f *codec) { (*FinishMove)(c).fields(f) }

// editShard replaces a shard of a cloned stream with a copy, and adds its place to those to write. It
// returns nil if the stream has no such shard.
func (s *Stream) editShard(index uint32, places *[]int) *Shard {
	i, ok := s.find(index)
	if !ok {
		return nil
	}
	s.shards[i], *places = new(*s.shards[i]), append(*places, i)
	return s.shards[i]
}

func (m *Machine) beginMove(c *BeginMove) *stream.Error {
	old, err := m.activeByID(c.Stream)
	if err != nil || len(c.Moves) == 0 {
		return err
	}
	s, places := old.clone(), []int(nil)
	for _, move := range c.Moves {
		if err := m.checkGroups(move.To); err != nil {
			return err
		}
		sh, name := s.editShard(move.Shard, &places), stream.ShardName(move.Shard)
		switch {
		case sh == nil:
			return m.cfg.Account.NoShard(name, s.Name)
		case sh.MovingTo != 0:
			return stream.Errorf(stream.CodeInvalidArgument, "%s is named twice", name)
		case move.To == sh.Group:
		case m.checkWritable(s) != nil:
			return m.checkWritable(s)
		case sh.Phase != Open:
			return stream.Errorf(stream.CodeInvalidArgument, "%s is closed, and only open shards can move", name)
		case !sh.CanMove():
			return stream.Errorf(stream.CodeLimitExceeded, "the records of %s are in %d pieces; it can move again when the oldest has expired", name, spans.Max)
		}
		sh.MovingTo = move.To
	}
	s.Op = &Operation{Kind: OpMove, Step: StepData}
	s.remap()
	m.put(old, s, places...)
	return nil
}

func (m *Machine) finishMove(c *FinishMove) *stream.Error {
	old, ok := m.streams[c.Stream]
	if !ok || old.Op == nil || old.Op.Kind != OpMove {
		return errStale("the end of a move", c.Stream)
	}
	s, places := old.clone(), []int(nil)
	for _, moved := range c.Shards {
		sh, h := s.editShard(moved.Shard, &places), moved.History
		if sh == nil || sh.MovingTo == 0 || h.Head != sh.MovingTo || h.Moves <= sh.History.Count() {
			return errStale("the end of a move", c.Stream)
		}
		sh.Group, sh.History, sh.MovingTo = h.Head, h.Without(sh.History.Dropped()), 0
	}
	if !slices.ContainsFunc(s.shards, func(sh *Shard) bool { return sh.MovingTo != 0 }) {
		s.Op = nil
	}
	s.remap()
	m.put(old, s, places...)
	return nil
}

func (m *Machine) dropSpans(c *DropSpans) *stream.Error {
	old, ok := m.streams[c.Stream]
	if !ok {
		return nil
	}
	s, places := old.clone(), []int(nil)
	for _, dropped := range c.Shards {
		if sh := s.editShard(dropped.Shard, &places); sh != nil {
			sh.History = sh.History.Without(dropped.History.DroppedLast)
		}
	}
	s.remap()
	m.put(old, s, places...)
	return nil
}
