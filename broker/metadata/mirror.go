package metadata

import (
	"slices"

	"github.com/runnel-io/runnel/broker/metadata/internal/shardmap"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// CreateCopy creates a stream whose shards and times are those of a mirror's source.
type CreateCopy struct {
	Name           string
	Stream         stream.StreamID // must be NextStream, because the data key is wrapped for it
	CreatedMs      int64
	RetentionHours uint32
	Shards         []Shard // by index; they cover each hash key once
	Limits         Limits
	Settings       Settings
}

// ReshardCopy begins a round that repeats splits and merges of the source.
type ReshardCopy struct {
	Stream   stream.StreamID
	Parents  []Shard // only their indexes and OriginEnd count
	Children []Shard
	Limits   Limits
}

// SetRole begins an OpRole. It is valid in both states, so that it can be repeated.
type SetRole struct {
	Stream   stream.StreamID
	From, To mirror.State
	By       string
}

func (c *CreateCopy) fields(f *codec) {
	f.String(&c.Name)
	f.StreamID(&c.Stream)
	f.Time(&c.CreatedMs)
	f.Uint32(&c.RetentionHours)
	f.copiedShards(&c.Shards)
	c.Limits.fields(f)
	c.Settings.fields(f)
}

func (c *ReshardCopy) fields(f *codec) {
	f.StreamID(&c.Stream)
	list(f, &c.Parents, 2, func(sh *Shard) {
		f.Uint32(&sh.ID.Index)
		f.String(&sh.OriginEnd)
	})
	f.copiedShards(&c.Children)
	c.Limits.fields(f)
}

func (c *SetRole) fields(f *codec) {
	f.StreamID(&c.Stream)
	f.MirrorState(&c.From)
	f.MirrorState(&c.To)
	f.String(&c.By)
}

func (f *codec) copiedShards(v *[]Shard) {
	list(f, v, 39, func(sh *Shard) { f.CopiedShard((*shardmap.Shard)(sh)) })
	f.Require(len(*v) > 0)
}

func (s *Stream) copying() bool { return s.settings.Mirror.State == mirror.Copying }

// checkWritable rejects a change of the shards while a mirror fills the stream or has stopped it.
func (m *Machine) checkWritable(s *Stream) *stream.Error {
	return s.settings.Mirror.State.ReadOnly("Stream " + m.reject(s.Name).Name)
}

// activeByID is like active.
func (m *Machine) activeByID(id stream.StreamID) (*Stream, *stream.Error) {
	s, ok := m.streams[id]
	if !ok {
		return nil, stream.Errorf(stream.CodeNotFound, "stream incarnation %d does not exist", id)
	}
	return m.active(s.Name)
}

// addCopiedShards plans shards that are sorted by index, and returns their places. A copy drains its shards in
// any order, so they may precede those that it has.
func (m *Machine) addCopiedShards(s *Stream, shards []Shard) (places []int, _ *stream.Error) {
	for _, sh := range shards {
		if err := m.checkGroups(sh.Group); err != nil {
			return nil, err
		}
		i, exists := s.find(sh.ID.Index)
		if exists || len(places) > 0 && i <= places[len(places)-1] {
			return nil, errStale(sh.ID.Name(), s.ID)
		}
		sh.ID.Stream, sh.Phase = s.ID, Planned
		s.shards, s.NextShard, places = slices.Insert(s.shards, i, &sh), max(s.NextShard, sh.ID.Index+1), append(places, i)
	}
	return places, nil
}

func (m *Machine) createCopy(c *CreateCopy) *stream.Error {
	if err := m.checkNext(c.Stream, &CreateStream{Name: c.Name, Limits: c.Limits, Settings: c.Settings}); err != nil {
		return err
	}
	if err := m.checkShardLimit(c.Name, c.Limits, len(c.Shards)); err != nil {
		return err
	}
	s := &Stream{
		ID: c.Stream, Name: c.Name, Status: Creating, RetentionHours: c.RetentionHours, CreatedMs: c.CreatedMs, CreatedSec: c.Shards[0].CreatedSec,
		Op: &Operation{Kind: OpCreate, Step: StepOpen}, settings: &c.Settings, superseded: make(chan struct{}),
	}
	places, err := m.addCopiedShards(s, c.Shards)
	if err == nil {
		m.addStream(s, places)
	}
	return err
}

func (m *Machine) reshardCopy(c *ReshardCopy) *stream.Error {
	old, err := m.activeByID(c.Stream)
	if err != nil {
		return err
	}
	var children []Child
	for _, sh := range c.Children {
		children = append(children, Child{Range: sh.Range, Parent: uint32(sh.Parent), Adjacent: sh.Adjacent})
	}
	if !old.copying() || !shardmap.Succeeds(unwrap(old.open), children) {
		return errStale("the source's reshard", c.Stream)
	}
	if err := m.checkShardLimit(old.Name, c.Limits, len(children)-len(c.Parents)); err != nil {
		return err
	}
	s := old.clone()
	places, err := m.addCopiedShards(s, c.Children)
	if err != nil {
		return err
	}
	for _, parent := range c.Parents {
		if sh := s.editShard(parent.ID.Index, &places); sh != nil {
			sh.OriginEnd = parent.OriginEnd
		}
	}
	s.Op = &Operation{Kind: OpRescale, Step: StepClose, First: c.Children[0].ID.Index, Count: uint32(len(children))}
	s.remap()
	m.put(old, s, places...)
	return nil
}

// copiedRound is Round for a copy, whose children need not be consecutive. Once they are in the map it
// returns all open shards, for which opening again has no effect.
func (s *Stream) copiedRound() []*Shard {
	if s.Op.Step != StepClose {
		return s.open
	}
	return slices.DeleteFunc(slices.Clone(s.shards), func(sh *Shard) bool { return sh.Phase != Planned })
}

func (m *Machine) setRole(c *SetRole) *stream.Error {
	old, err := m.activeByID(c.Stream)
	if err != nil {
		return err
	}
	set := *old.settings
	if err := set.Mirror.Change(c.From, c.To, c.By); err != nil {
		return err
	}
	s := m.configure(old, set)
	s.Op = &Operation{Kind: OpRole, Step: StepOpen, First: set.Mirror.Epoch}
	m.put(old, s)
	return nil
}
