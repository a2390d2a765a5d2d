package shardlog

import (
	"fmt"

	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// ConsumerGroup names a consumer group. Its row is in the data group of its
// coordinator; its checkpoints are with their shards, and so are the leases that they
// are held against.
type ConsumerGroup struct {
	Stream stream.StreamID `json:"Stream"`
	Name   string          `json:"Name"`
}

// GroupRecord is the row of a consumer group.
type GroupRecord struct {
	ConsumerGroup
	CreatedMs  int64  `json:"CreatedMs"`
	Generation uint64 `json:"Generation"`      // grows with every KeepGroup
	Filter     string `json:"Filter,omitzero"` // the pattern that all members must have
}

// Owner is a member of a consumer group that a shard is leased to.
type Owner struct {
	ID        string `json:"ID"`
	Label     string `json:"Label"`
	SessionMs uint32 `json:"SessionMs"` // how long it may be silent
	JoinedMs  int64  `json:"JoinedMs"`
}

// Checkpoint is how far a consumer group has come in a shard, and whose it is.
type Checkpoint struct {
	Shard    uint32          `json:"Shard"`
	Epoch    uint64          `json:"Epoch"` // of the last lease; 0: the group has never had the shard
	Owner    Owner           `json:"Owner"` // zero: nobody's
	Next     stream.Position `json:"Next"`
	Finished bool            `json:"Finished"` // the shard is closed, and everything in it is done
	SavedMs  int64           `json:"SavedMs"`
	Note     []byte          `json:"Note"`
}

// CheckpointAnswer is a checkpoint as it stands, and why it was not changed.
type CheckpointAnswer struct {
	Checkpoint
	Refused *stream.Error `json:"Refused"`
}

// consumerCommand is a command for consumer groups.
type consumerCommand interface {
	Command
	apply(m *Machine, b *storage.Batch) (Answer, error)
}

// KeepGroup raises the generation of a consumer group. One that is not there is made,
// or, unless Make is set, refused with CodeNotFound in Answer.Refusal.
type KeepGroup struct {
	Of   ConsumerGroup
	Make bool
}

// DropGroups deletes the rows of consumer groups of a stream; without names, all.
type DropGroups struct {
	Stream stream.StreamID
	Names  []string
}

// LeaseShards gives shards to a member, or, if Owner is zero, to nobody: whoever had
// them can not save checkpoints any more. A shard whose epoch is not the expected one,
// or that is finished, stays as it is, which the answer tells.
type LeaseShards struct {
	Of     ConsumerGroup
	Owner  Owner
	Shards []ExpectedLease
}

// ExpectedLease is a shard with the epoch that whoever gives it away knows.
type ExpectedLease struct {
	Shard uint32
	Epoch uint64
}

// SaveCheckpoints stores how far a member has come in shards that are leased to it.
type SaveCheckpoints struct {
	Of     ConsumerGroup
	Member string
	Saves  []Save
}

// Save is one checkpoint of SaveCheckpoints.
type Save struct {
	ExpectedLease
	Next     stream.Position // everything before it is done
	Finished bool
	Note     []byte
}

// MoveCheckpoints sets where a consumer group goes on, and ends all leases of the shards. The
// owners stay: the next lease is theirs, with the epoch that the answer tells.
type MoveCheckpoints struct {
	Of    ConsumerGroup
	To    []Place
	Fence Fence
}

// Fence keeps a command that comes late from undoing what was done since it was decided: it
// is one more than the highest epoch that was seen then in this data group. A checkpoint that was
// leased or moved since is refused with CodeUnavailable. 0 refuses none.
type Fence uint64

func (f Fence) refuses(p *Checkpoint) *stream.Error {
	if f == 0 || p.Epoch < uint64(f) || planted.On(planted.LateMove) {
		return nil
	}
	return stream.Errorf(stream.CodeUnavailable, "the lease on %s changed concurrently", stream.ShardName(p.Shard))
}

// Place is where to go on in a shard: 0 is the horizon, and everything behind the last
// record is just there.
type Place struct {
	Shard uint32
	Next  stream.Position
}

// DropCheckpoints forgets the checkpoints of a consumer group in shards. The answer has
// those that were refused.
type DropCheckpoints struct {
	Of     ConsumerGroup
	Shards []uint32
	Fence  Fence
}

func (c KeepGroup) apply(m *Machine, b *storage.Batch) (Answer, error) { return c.keep(m, b, nil) }

// keep also replaces the group's filter, unless that is nil.
func (c KeepGroup) keep(m *Machine, b *storage.Batch, filter *string) (Answer, error) {
	k := key.ConsumerGroup(m.group, c.Of.Stream, c.Of.Name)
	v, ok, err := m.batch.rows.Get(m.store, k)
	if err != nil {
		return Answer{}, err
	}
	row := GroupRecord{CreatedMs: m.state.timeMs}
	if ok {
		if row, err = decodeGroupRecord(v); err != nil {
			return Answer{}, err
		}
	} else if !c.Make {
		return Answer{Refusal: stream.Errorf(stream.CodeNotFound, "consumer group %s not found", c.Of.Name)}, nil
	}
	if row.ConsumerGroup = c.Of; filter != nil {
		row.Filter = *filter
	}
	if row.Generation, err = m.takeNumber(b); err != nil {
		return Answer{}, err
	}
	m.batch.rows.Set(b, k, row.encode())
	return Answer{Group: row}, nil
}

func (c DropGroups) apply(m *Machine, b *storage.Batch) (Answer, error) {
	for _, name := range c.Names {
		m.batch.rows.Delete(b, key.ConsumerGroup(m.group, c.Stream, name))
	}
	if len(c.Names) > 0 {
		return Answer{}, nil
	}
	lo, hi := key.ConsumerGroupBounds(m.group, c.Stream)
	return Answer{}, m.deleteRows(b, lo, hi)
}

// deleteRows removes small rows one by one: entries of the same batch have to see it.
func (m *Machine) deleteRows(b *storage.Batch, lo, hi []byte) error {
	rows, err := m.batch.rows.First(m.store, lo, hi, allRows)
	for _, r := range rows {
		m.batch.rows.Delete(b, r.Key)
	}
	return err
}

func (c LeaseShards) apply(m *Machine, b *storage.Batch) (Answer, error) {
	return m.eachCheckpoint(b, c.Of, len(c.Shards), func(i int) (uint32, change) {
		expected := c.Shards[i]
		return expected.Shard, func(_ *shard, p *Checkpoint) (*stream.Error, error) {
			if p.Epoch != expected.Epoch || p.Finished {
				return nil, nil
			}
			var err error
			p.Owner = c.Owner
			p.Epoch, err = m.takeNumber(b)
			return nil, err
		}
	})
}

func (c SaveCheckpoints) apply(m *Machine, b *storage.Batch) (Answer, error) {
	return m.eachCheckpoint(b, c.Of, len(c.Saves), func(i int) (uint32, change) {
		save := c.Saves[i]
		return save.Shard, func(s *shard, p *Checkpoint) (*stream.Error, error) {
			if err := m.mayBeSaved(s, p, c.Member, save); err != nil || p.Finished {
				return err, nil
			}
			p.Next, p.Finished, p.Note, p.SavedMs = save.Next, save.Finished, save.Note, m.state.timeMs
			return nil, nil
		}
	})
}

// mayBeSaved holds a checkpoint against the lease, the one before and the shard.
func (m *Machine) mayBeSaved(s *shard, p *Checkpoint, member string, save Save) *stream.Error {
	name := s.ID.Name()
	switch {
	case p.Owner.ID != member || p.Epoch != save.Epoch && !planted.On(planted.StaleLease):
		return stream.Errorf(stream.CodeFenced, "the lease on %s with epoch %d is no longer valid", name, save.Epoch)
	case p.Finished && (save.Finished || save.Next >= p.Next):
		return nil // it stays as it is, and says no less than this
	case save.Next < p.Next && !planted.On(planted.BackwardSave):
		return stream.Errorf(stream.CodeInvalidArgument, "the checkpoint of %s is at position %d and cannot move back to %d", name, p.Next, save.Next)
	case save.Next > max(m.state.next, s.Mirror.Get().Last.Position+1):
		return stream.Errorf(stream.CodeInvalidArgument, "position %d is beyond the last position assigned in %s", save.Next, name)
	case save.Finished && s.Phase != Closed:
		return stream.Errorf(stream.CodeInvalidArgument, "cannot mark %s as finished: the shard is still open", name)
	case save.Finished && save.Next <= s.EndPosition && s.state().Total().LastArrivalMs >= s.HorizonMs(m.state.timeMs):
		return stream.Errorf(stream.CodeInvalidArgument, "cannot mark %s as finished: records from position %d to %d are unprocessed", name, save.Next, s.EndPosition)
	}
	return nil
}

func (c MoveCheckpoints) apply(m *Machine, b *storage.Batch) (Answer, error) {
	return m.eachCheckpoint(b, c.Of, len(c.To), func(i int) (uint32, change) {
		to := c.To[i]
		return to.Shard, func(s *shard, p *Checkpoint) (_ *stream.Error, err error) {
			if late := c.Fence.refuses(p); late != nil {
				return late, nil
			}
			p.Next = min(to.Next, s.state().Total().LastPosition+1)
			p.Finished = s.Phase == Closed && p.Next > s.EndPosition
			p.Note, p.SavedMs = nil, m.state.timeMs
			p.Epoch, err = m.takeNumber(b)
			return nil, err
		}
	})
}

func (c DropCheckpoints) apply(m *Machine, b *storage.Batch) (a Answer, _ error) {
	for _, index := range c.Shards {
		id := stream.ShardID{Stream: c.Of.Stream, Index: index}
		if s := m.shards[id]; s != nil && s.Phase == Moved {
			a.Checkpoints = append(a.Checkpoints, CheckpointAnswer{Checkpoint{Shard: index}, Moving(id)})
			continue
		}
		k := key.Checkpoint(m.group, id, c.Of.Name)
		p, err := m.checkpointAt(k, index)
		if err != nil {
			return Answer{}, fmt.Errorf("checkpoint of %s in %s: %w", c.Of.Name, stream.ShardName(index), err)
		}
		if late := c.Fence.refuses(&p); late != nil {
			a.Checkpoints = append(a.Checkpoints, CheckpointAnswer{p, late})
			continue
		}
		m.batch.rows.Delete(b, k)
	}
	return a, nil
}

// checkpointAt reads a checkpoint as the entries before have left it.
func (m *Machine) checkpointAt(k []byte, index uint32) (Checkpoint, error) {
	v, ok, err := m.batch.rows.Get(m.store, k)
	if err != nil || !ok {
		return Checkpoint{Shard: index}, err
	}
	return decodeCheckpoint(index, v)
}

// change changes a checkpoint, or tells why not. err is for what must halt the group.
type change func(s *shard, p *Checkpoint) (refused *stream.Error, err error)

// eachCheckpoint changes the checkpoints of a consumer group, one after the other, and
// answers with each as it then is.
func (m *Machine) eachCheckpoint(b *storage.Batch, of ConsumerGroup, n int, f func(i int) (uint32, change)) (Answer, error) {
	a := Answer{Checkpoints: make([]CheckpointAnswer, n)}
	for i := range a.Checkpoints {
		index, change := f(i)
		to := &a.Checkpoints[i]
		to.Shard = index
		s, _ := m.known(stream.ShardID{Stream: of.Stream, Index: index})
		if s == nil {
			to.Refused = stream.Errorf(stream.CodeNotFound, "%s no longer exists", stream.ShardName(index))
			continue
		}
		if s.Phase == Moved {
			to.Refused = Moving(s.ID)
			continue
		}
		if err := m.changeCheckpoint(b, of, s, to, change); err != nil {
			return Answer{}, fmt.Errorf("checkpoint of %s in %s: %w", of.Name, s.ID.Name(), err)
		}
	}
	return a, nil
}

func (m *Machine) changeCheckpoint(b *storage.Batch, of ConsumerGroup, s *shard, to *CheckpointAnswer, f change) (err error) {
	k := key.Checkpoint(m.group, s.ID, of.Name)
	if to.Checkpoint, err = m.checkpointAt(k, s.ID.Index); err != nil {
		return err
	}
	to.Refused, err = f(s, &to.Checkpoint)
	if err != nil || to.Refused != nil {
		return err
	}
	if to.Epoch != 0 {
		m.batch.rows.Set(b, k, to.encode())
	}
	return nil
}

// numbersRow holds the last epoch or generation that was given in the group. One counter
// for all of them: none comes again, whatever is deleted and made anew.
const numbersRow = "numbers"

func (m *Machine) takeNumber(b *storage.Batch) (uint64, error) {
	last, err := m.lastNumber()
	if err != nil {
		return 0, err
	}
	m.batch.rows.Set(b, key.GroupState(m.group, numbersRow), encodeNumbers(last+1))
	return last + 1, nil
}

func (m *Machine) lastNumber() (uint64, error) {
	v, ok, err := m.batch.rows.Get(m.store, key.GroupState(m.group, numbersRow))
	if err != nil || !ok {
		return 0, err
	}
	return decodeNumbers(v)
}
