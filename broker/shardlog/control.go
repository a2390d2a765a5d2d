package shardlog

import (
	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// each answers a command that treats its shards one by one.
func each[T any](of []T, f func(T) ShardAnswer) Answer {
	a := Answer{Shards: make([]ShardAnswer, len(of))}
	for i, x := range of {
		a.Shards[i] = f(x)
	}
	return a
}

// known finds a shard that exists for its users.
func (m *Machine) known(id stream.ShardID) (*shard, ShardAnswer) {
	s := m.shards[id]
	if s == nil || s.Phase == Deleting {
		return nil, ShardAnswer{Err: errUnknownShard(id)}
	}
	return s, ShardAnswer{}
}

func (m *Machine) prepare(c Prepare) Answer {
	return each(c.Shards, func(spec ShardSpec) ShardAnswer {
		s := m.shards[spec.ID]
		if s == nil {
			s = &shard{ShardLife: ShardLife{ShardSpec: spec, Phase: Prepared}}
			m.shards[spec.ID] = s
			m.touch(s)
		}
		if s.Phase == Deleting {
			return ShardAnswer{Err: errUnknownShard(spec.ID)}
		}
		return ShardAnswer{State: s.state()}
	})
}

func (m *Machine) open(c OpenShards) Answer {
	return each(c.Shards, func(o Opening) ShardAnswer {
		s, answer := m.known(o.ID)
		if s == nil {
			return answer
		}
		if s.Phase == Prepared {
			s.Phase = Open
			s.ArrivalFloorMs = max(s.ArrivalFloorMs, o.ArrivalFloorMs)
			s.OpenedMs = max(m.state.timeMs, s.ArrivalFloorMs)
			m.touch(s)
		}
		return ShardAnswer{State: s.state()}
	})
}

func (m *Machine) closeShards(c CloseShards) Answer {
	return each(c.Shards, func(id stream.ShardID) ShardAnswer {
		s, answer := m.known(id)
		if s == nil {
			return answer
		}
		if s.Phase == Moved {
			return ShardAnswer{Err: Moving(id)}
		}
		if s.Phase != Closed {
			s.Phase = Closed
			s.ClosedMs = max(m.state.timeMs, s.ArrivalFloorMs)
			s.EndPosition = s.state().Total().LastPosition
			s.MetaIndex = c.MetaIndex
			m.touch(s)
		}
		return ShardAnswer{State: s.state()}
	})
}

// setRetention also raises the floor, so that what has expired stays hidden
// when the retention grows.
func (m *Machine) setRetention(c SetRetention) Answer {
	return each(c.Shards, func(id stream.ShardID) ShardAnswer {
		s, answer := m.known(id)
		if s == nil {
			return answer
		}
		m.changeRetention(s, c.Hours)
		return ShardAnswer{State: s.state()}
	})
}

func (m *Machine) changeRetention(s *shard, hours uint32) {
	if s.RetentionHours != hours {
		s.FloorMs = max(0, s.HorizonMs(m.state.timeMs))
		s.Mirror = s.Mirror.WithFloor(m.state.timeMs, s.RetentionMs())
		s.RetentionHours = hours
		m.batch.retention = true
		m.touch(s)
	}
}

func (m *Machine) setSealing(c SetSealing) Answer {
	return each(c.Shards, func(id stream.ShardID) ShardAnswer {
		s, answer := m.known(id)
		if s == nil {
			return answer
		}
		if shardstate.Precedes(s.Sealing, c.Sealing) {
			s.Sealing = c.Sealing
			m.touch(s)
		}
		return ShardAnswer{State: s.state()}
	})
}

func (m *Machine) deleteShards(c DeleteShards) Answer {
	return each(c.Shards, func(id stream.ShardID) ShardAnswer {
		s := m.shards[id]
		if s == nil {
			return ShardAnswer{}
		}
		if s.Phase != Deleting {
			s.Phase = Deleting
			m.lookup = lookup{}
			s.dropRun() // nobody needs its list
			m.batch.retention = true
			m.touch(s)
		}
		return ShardAnswer{State: s.state()}
	})
}

func (m *Machine) raise(b *storage.Batch, c Raise) (any, error) {
	if c.To >= stream.MaxPosition {
		return stream.Errorf(stream.CodeInvalidArgument, "cannot continue from position %d: it is out of range", c.To), nil
	}
	m.state.next = max(m.state.next, c.To)
	last, err := m.lastNumber()
	if err == nil {
		m.batch.rows.Set(b, key.GroupState(m.group, numbersRow), encodeNumbers(max(last, uint64(c.To))))
		err = m.disownUploads(b)
	}
	return Answer{}, err
}
