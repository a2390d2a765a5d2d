package shardlog

import (
	"bytes"
	"errors"

	"github.com/runnel-io/runnel/broker/internal/dedup"
	"github.com/runnel-io/runnel/broker/internal/handover"
	"github.com/runnel-io/runnel/broker/internal/shardstate"
	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// These commands move shards between groups (docs/internals/design/streams.md#moving-shards). They need format
// version 6, may be repeated, and respond with each shard's state, which shows whether they had an effect.
type (
	// FenceShards makes open shards Moved. Their records and checkpoints in this group no longer change.
	FenceShards struct{ Shards []handover.Departure }
	// AdoptShards continues shards that are prepared here, or have been here before. If a history names
	// another head, as it does after a recovery, the group only takes note of it.
	AdoptShards struct{ Shards []handover.Shard }
	// RetireSpans hides records for good, by raising FloorMs, if they have expired or may go as read.
	RetireSpans struct{ Shards []handover.Retirement }
)

func (FenceShards) kind() kind { return kindFence }
func (AdoptShards) kind() kind { return kindAdopt }
func (RetireSpans) kind() kind { return kindRetire }

func (c FenceShards) encode(dst []byte) []byte { return putList(dst, c.Shards, handover.PutDeparture) }
func (c AdoptShards) encode(dst []byte) []byte { return putList(dst, c.Shards, handover.PutShard) }
func (c RetireSpans) encode(dst []byte) []byte { return putList(dst, c.Shards, handover.PutRetirement) }

func (c FenceShards) apply(m *Machine, _ *storage.Batch) (any, error) {
	return each(c.Shards, func(d handover.Departure) ShardAnswer {
		s, answer := m.known(d.ID)
		if s == nil {
			return answer
		}
		if s.Phase == Open && (s.History().Count() == d.Moves || planted.On(planted.MoveLateFence)) {
			seen := shardstate.Visible(s.state())
			left := spans.Span{Group: m.group, Last: seen.LastPosition, LastMs: seen.LastArrivalMs}
			shardstate.Leave(&s.ShardLife, s.History().Without(d.DroppedLast).After(left, d.To))
			// Strictly later, so that arrival times alone order the spans.
			s.ArrivalFloorMs = max(s.ArrivalFloorMs, m.state.timeMs+1)
			m.touch(s)
		}
		return ShardAnswer{State: s.state()}
	}), nil
}

// Handover returns what the next group needs of a shard that this group has fenced.
func (m *Machine) Handover(id stream.ShardID) (handover.Shard, error) {
	s, _, err := m.readable(id)
	if err != nil {
		return handover.Shard{}, err
	}
	h, move := handover.Of(s), shardstate.LastMove(&s.ShardLife)
	producers, forgottenMs := m.producers.OfShard(id, move.AdoptedAt)
	livedMs := m.lived()
	h.Next, h.Producers = m.NextPosition(), producers
	h.RememberedMs = max(0, livedMs-max(forgottenMs, move.ForgottenMs, livedMs-dedup.KeptMs))
	v, ok, err := get(m.store, key.GroupState(m.group, numbersRow))
	if ok && err == nil {
		h.Epoch, err = decodeNumbers(v)
	}
	if err != nil {
		return h, err
	}
	lo, hi := key.CheckpointBounds(m.group, id)
	err = scan(m.store, lo, hi, func(k, v []byte) error {
		_, _, name, err := key.ParseCheckpoint(k)
		h.Checkpoints = append(h.Checkpoints, handover.Checkpoint{Name: name, Row: bytes.Clone(v)})
		return err
	})
	return h, err
}

func (c AdoptShards) apply(m *Machine, b *storage.Batch) (_ any, err error) {
	a := each(c.Shards, func(h handover.Shard) ShardAnswer {
		s, answer := m.known(h.ID)
		switch {
		case s == nil:
			return answer
		case s.History().Count() >= h.History.Moves && !planted.On(planted.MoveLateAdoption):
		case h.History.Head != m.group:
			shardstate.Leave(&s.ShardLife, h.History)
			m.touch(s)
		default:
			err = errors.Join(err, m.adopt(b, s, &h))
		}
		return ShardAnswer{State: s.state()}
	})
	return a, err
}

func (m *Machine) adopt(b *storage.Batch, s *shard, h *handover.Shard) error {
	if !planted.On(planted.MoveLowPositions) {
		m.state.next = max(m.state.next, h.Next)
	}
	m.batch.retention = m.batch.retention || s.RetentionHours != h.RetentionHours
	s.ShardLife = h.Adopted(s.state(), m.state.next, m.state.livedMs)
	m.touch(s)
	if planted.On(planted.MoveLosesProducers) {
		h.Producers = nil
	}
	for _, p := range h.Producers {
		p.LivedMs, p.AdoptedAt = m.state.livedMs, m.state.next
		m.state.next++
		m.producers.Remember(b, m.group, dedup.ID{Shard: s.ID, Producer: p.Producer}, p.Batch)
	}
	if planted.On(planted.MoveLosesCheckpoints) {
		return nil
	}
	lo, hi := key.CheckpointBounds(m.group, s.ID)
	if err := m.deleteRows(b, lo, hi); err != nil { // those of an earlier stay
		return err
	}
	for _, c := range h.Checkpoints {
		m.batch.rows.Set(b, key.Checkpoint(m.group, s.ID, c.Name), c.Row)
	}
	last, err := m.lastNumber()
	m.batch.rows.Set(b, key.GroupState(m.group, numbersRow), encodeNumbers(max(last, h.Epoch)))
	return err
}

func (c RetireSpans) apply(m *Machine, _ *storage.Batch) (any, error) {
	return each(c.Shards, func(x handover.Retirement) ShardAnswer {
		s, answer := m.known(x.ID)
		if s == nil {
			return answer
		}
		stored := shardstate.Stored(s.ShardLife)
		if stored.FloorMs <= x.LastMs && (s.UntilRead && x.Read || x.LastMs < stored.HorizonMs(m.state.timeMs)) {
			shardstate.RaiseFloor(&s.ShardLife, x.LastMs+1)
			m.touch(s)
		}
		return ShardAnswer{State: s.state()}
	}), nil
}
