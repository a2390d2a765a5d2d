package metadata

import (
	"github.com/runnel-io/runnel/broker/metadata/internal/shardmap"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// Restoring reports whether the stream is being restored from a backup. Once its shards are prepared,
// it is CREATING without an operation, so neither the reconciler nor a backup waits for it.
func (s *Stream) Restoring() bool { return s.Status == Creating && s.settings.RestoredFrom != 0 }

// BeginRestore creates a stream with the given shards, which stay planned until FinishRestore.
type BeginRestore struct {
	Name           string
	Stream         stream.StreamID // must be NextStream, because the data key is wrapped for it
	RetentionHours uint32
	Shards         []Shard // by index; CreatedSec counts from the stream's creation
	MinCreatedSec  int64   // exceeds that of every original shard
	Consumers      []Consumer
	Limits         Limits
	Settings       Settings
}

func (c *BeginRestore) fields(f *codec) {
	f.String(&c.Name)
	f.StreamID(&c.Stream)
	f.Uint32(&c.RetentionHours)
	list(f, &c.Shards, 37, func(sh *Shard) { f.PlannedShard((*shardmap.Shard)(sh)) })
	f.Require(len(c.Shards) > 0)
	f.Time(&c.MinCreatedSec)
	list(f, &c.Consumers, 6, func(consumer *Consumer) {
		f.String(&consumer.Name)
		consumer.fields(f)
	})
	c.Limits.fields(f)
	c.Settings.fields(f)
}

// NextStream returns the ID that the next new stream gets.
func (m *Machine) NextStream() stream.StreamID { return m.view.sys.Load().nextStream }

// checkNext checks a new stream whose ID its proposer has predicted.
func (m *Machine) checkNext(id stream.StreamID, c *CreateStream) *stream.Error {
	if _, taken := m.names[c.Name]; taken || id != m.sys.nextStream {
		return stream.Errorf(stream.CodeUnavailable, "another stream was created at the same time; retry")
	}
	return m.checkNewSettings(c)
}

func (m *Machine) beginRestore(c *BeginRestore) *stream.Error {
	if err := m.checkNext(c.Stream, &CreateStream{Name: c.Name, Limits: c.Limits, Settings: c.Settings}); err != nil {
		return err
	}
	s := &Stream{
		ID: c.Stream, Name: c.Name, Status: Creating, RetentionHours: c.RetentionHours,
		CreatedMs: m.sys.timeMs, CreatedSec: max(m.sys.timeMs/1000, m.afterTombstone(c.Name), c.MinCreatedSec),
		Op: &Operation{Kind: OpCreate, Step: StepOpen}, settings: &c.Settings, superseded: make(chan struct{}),
	}
	var places []int
	for i, sh := range c.Shards {
		if err := m.checkGroups(sh.Group); err != nil {
			return err
		}
		sh.ID.Stream, sh.Phase, sh.OpenedMs = s.ID, Planned, s.CreatedMs
		sh.CreatedSec += s.CreatedSec
		s.shards, s.NextShard, places = append(s.shards, &sh), sh.ID.Index+1, append(places, i)
	}
	for _, consumer := range c.Consumers {
		s.consumers = append(s.consumers, &consumer)
		m.batch.Set(key.MetaConsumer(s.ID, consumer.Name), encodeConsumer(&consumer))
	}
	m.addStream(s, places)
	return nil
}

// FinishRestore makes a restored stream ACTIVE.
type FinishRestore struct {
	Stream  stream.StreamID
	Endings []Ending // one for each shard, in order; ClosedMs is 0 for an open shard
	Limits  Limits
}

func (c *FinishRestore) fields(f *codec) {
	f.StreamID(&c.Stream)
	list(f, &c.Endings, 2, func(e *Ending) {
		f.Position(&e.End)
		f.Time(&e.ClosedMs)
	})
	c.Limits.fields(f)
}

func (m *Machine) finishRestore(c *FinishRestore) *stream.Error {
	old, ok := m.streams[c.Stream]
	if !ok || !old.Restoring() || old.Op != nil || len(c.Endings) != len(old.shards) {
		return stream.Errorf(stream.CodeUnavailable, "stream incarnation %d has changed during its restore; retry", c.Stream)
	}
	s, latestMs := old.clone(), m.sys.timeMs
	places := s.openAll(s.CreatedMs) // copies the shards
	for i, sh := range s.shards {
		if parent, ok := s.Shard(uint32(sh.Parent)); ok {
			sh.OpenedMs = parent.ClosedMs
		}
		if e := c.Endings[i]; e.ClosedMs != 0 {
			sh.Phase, sh.End, sh.ClosedMs = Closed, e.End, e.ClosedMs
			latestMs = max(latestMs, e.ClosedMs)
		}
	}
	if s.remap(); !s.tiles() {
		return stream.Errorf(stream.CodeInvalidArgument, "the open shards of stream %s do not cover the hash keys exactly once", s.Name)
	}
	if err := m.checkShardLimit(s.Name, c.Limits, len(s.open)); err != nil {
		return err
	}
	s.Status, m.sys.timeMs = Active, latestMs
	m.put(old, s, places...)
	return nil
}
