package metadata

import (
	"fmt"

	"github.com/runnel-io/runnel/internal/core/logstore"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

func (m *Machine) byName(name string) (*Stream, *stream.Error) {
	id, ok := m.names[name]
	if !ok {
		return nil, m.cfg.Account.NoStream(name)
	}
	return m.streams[id], nil
}

// active finds a stream that may be changed.
func (m *Machine) active(name string) (*Stream, *stream.Error) {
	s, err := m.byName(name)
	if err != nil {
		return nil, err
	}
	if s.Status != Active {
		return nil, m.cfg.Account.NotActive(name, s.Status)
	}
	if s.Op != nil {
		return nil, errRescaling(s)
	}
	return s, nil
}

// Rescaling is why a change is refused while the cluster splits or merges shards of its
// own. Whoever asks is not to hear of it, but to ask again when the stream has changed.
type Rescaling struct{ Stream stream.StreamID }

func (r *Rescaling) Error() string {
	return fmt.Sprintf("stream incarnation %d is being scaled or balanced automatically", r.Stream)
}

func errRescaling(s *Stream) *stream.Error {
	if s.Op.Kind == OpRole || s.copying() {
		return stream.Wrap(stream.CodeUnavailable, &Rescaling{s.ID}, "a mirror is changing the stream")
	}
	if s.Op.Kind == OpKeep {
		return stream.Wrap(stream.CodeUnavailable, &Rescaling{s.ID}, "records that the stream has kept since a retention cut are being purged")
	}
	if s.Op.Kind == OpMove {
		return stream.Wrap(stream.CodeUnavailable, &Rescaling{s.ID}, "shards of the stream are moving to other groups")
	}
	return stream.Wrap(stream.CodeUnavailable, &Rescaling{s.ID}, "the stream is being scaled automatically to match its traffic")
}

func (m *Machine) checkShardLimit(name string, l Limits, more int) *stream.Error {
	if l.Shards > 0 && more > 0 && m.charged+more > int(l.Shards) {
		return m.cfg.Account.ShardLimit(name, m.charged, int(l.Shards), more)
	}
	return nil
}

func (m *Machine) createStream(c *CreateStream) *stream.Error {
	if _, ok := m.names[c.Name]; ok {
		return m.cfg.Account.Exists(c.Name)
	}
	if c.Limits.Creating > 0 && m.creating >= int(c.Limits.Creating) {
		return m.cfg.Account.TooManyCreating(c.Name, c.Limits.Creating)
	}
	if err := m.checkShardLimit(c.Name, c.Limits, len(c.Groups)); err != nil {
		return err
	}
	if err := m.checkGroups(c.Groups...); err != nil {
		return err
	}
	if err := m.checkNewSettings(c); err != nil {
		return err
	}
	if len(c.Groups) == 0 || c.RetentionHours == 0 {
		return stream.Errorf(stream.CodeInvalidArgument, "a stream requires a shard count and a retention period")
	}
	m.sweep()
	s := &Stream{
		ID: m.sys.nextStream, Name: c.Name, Status: Creating,
		CreatedMs: m.sys.timeMs, CreatedSec: max(m.sys.timeMs/1000, m.afterTombstone(c.Name)),
		RetentionHours: c.RetentionHours, NextShard: uint32(len(c.Groups)),
		Op:         &Operation{Kind: OpCreate, Step: StepOpen, DueMs: c.DueMs, Count: uint32(len(c.Groups))},
		settings:   newSettings(c.Settings),
		superseded: make(chan struct{}),
	}
	places := make([]int, len(c.Groups))
	for i, r := range stream.EvenRanges(len(c.Groups)) {
		s.shards = append(s.shards, &Shard{
			ID: stream.ShardID{Stream: s.ID, Index: uint32(i)}, Range: r, Group: c.Groups[i], Phase: Planned,
			CreatedSec: s.CreatedSec, OpenedMs: s.CreatedMs, Parent: -1, Adjacent: -1,
		})
		places[i] = i
	}
	m.addStream(s, places)
	return nil
}

// addStream stores a new stream. The coordinators of an original may not exist in this cluster.
func (m *Machine) addStream(s *Stream, places []int) {
	s.settings.LastCoordinator = m.lastCoordinator()
	m.sys.nextStream++
	m.names[s.Name] = s.ID
	m.putSettings(s)
	m.put(nil, s, places...)
}

func (m *Machine) checkGroups(groups ...uint32) *stream.Error {
	for _, g := range groups {
		if !m.hasGroup(g) {
			return stream.Errorf(stream.CodeInvalidArgument, "data group %d does not exist", g)
		}
		if kind := m.sys.kinds.KindOf(g); kind != KindShards {
			return stream.Errorf(stream.CodeInvalidArgument, "data group %d is of kind %d and cannot hold shards", g, kind)
		}
		if !m.topology.Complete(g) {
			return stream.Errorf(stream.CodeUnavailable, "data group %d does not have enough replicas yet", g)
		}
	}
	return nil
}

func (m *Machine) deleteStream(c *DeleteStream) *stream.Error { return m.beginDeletion(c, true) }

func (m *Machine) beginDeletion(c *DeleteStream, mayKeep bool) *stream.Error {
	old, err := m.byName(c.Name)
	if err != nil {
		return err
	}
	if old.Status != Active && old.Status != Creating {
		return m.cfg.Account.NotActive(c.Name, old.Status)
	}
	if old.settings.Protected && !old.Restoring() { // a failed restore deletes its stream
		return ProtectedError(c.Name, "be deleted")
	}
	if old.settings.Queues > 0 {
		return m.cfg.Account.hasQueues(old.Name, old.settings.Queues)
	}
	if n := len(old.Consumers(m.sys.timeMs)); n > 0 && !c.EnforceConsumers {
		return m.reject(c.Name).HasConsumers(n)
	}
	if channel := m.channelOf(c.Name); channel != nil {
		return m.cfg.Account.hasChannel(c.Name, channel.Name)
	}
	s := old.clone()
	if mayKeep && m.keeps(old) {
		s = m.withKept(old, func(k *Kept) {
			if k.DeletedMs = m.sys.timeMs; old.Op != nil && old.Op.Kind != OpKeep { // the deletion sends all of Kept
				k.Interrupted = old.Op
			}
		})
	}
	s.Status = Deleting
	s.Op = &Operation{Kind: OpDelete, Step: StepData, DueMs: c.DueMs}
	m.put(old, s)
	return nil
}

func (m *Machine) removed(c *Removed) *stream.Error {
	s, ok := m.streams[c.Stream]
	if !ok {
		return nil // done before
	}
	if s.Op == nil || s.Op.Kind != OpDelete || m.sys.timeMs < s.Op.DueMs {
		return errStale("removal", c.Stream)
	}
	m.sweep()
	m.bury(s.Name, s.lastSec())
	m.count(s, nil)
	delete(m.streams, s.ID)
	delete(m.names, s.Name)
	m.gone = append(m.gone, s)
	if s.settings.Kept.DeletedMs != 0 {
		m.setAside(s.clone())
	} else {
		m.deleteRows(s.ID)
	}
	return nil
}

func (m *Machine) deleteRows(id stream.StreamID) {
	m.batch.DeleteRange(key.MetaShardBounds(id))
	m.batch.DeleteRange(key.MetaConsumerBounds(id))
	m.batch.Delete(key.MetaSettings(id))
	m.batch.Delete(key.MetaStream(id))
}

func (m *Machine) setRetention(c *SetRetention, answer *any) *stream.Error {
	if err := CheckRetention(int(c.Hours)); err != nil && !logstore.Managed(c.Name) {
		return err
	}
	old, err := m.byName(c.Name)
	if err != nil {
		return err
	}
	switch {
	case old.Status != Active:
		return m.cfg.Account.NotActive(c.Name, old.Status)
	case old.Op != nil:
		return errRescaling(old)
	case c.Hours < old.RetentionHours && !c.MayDecrease:
		return m.reject(c.Name).RetentionShrinks(c.Hours, old.RetentionHours)
	case c.Hours < old.RetentionHours && old.settings.Protected:
		return ProtectedError(c.Name, "get a shorter retention")
	case c.Hours > old.RetentionHours && !c.MayIncrease:
		return m.reject(c.Name).RetentionGrows(c.Hours, old.RetentionHours)
	case c.Hours == old.RetentionHours:
		*answer = &RetentionAnswer{Stream: old.ID}
		return nil
	}
	s := m.beforeRetention(old, c.Hours)
	s.Status = Updating
	s.Op = &Operation{Kind: OpRetention, Step: StepData, DueMs: c.DueMs, Hours: c.Hours}
	m.put(old, s)
	*answer = &RetentionAnswer{Stream: s.ID, Begun: true}
	return nil
}

func (m *Machine) retentionDone(c *RetentionDone) *stream.Error {
	old, ok := m.streams[c.Stream]
	if !ok || old.Op == nil || old.Op.Kind != OpRetention || old.Op.Step != StepData || old.Op.Hours != c.Hours {
		return errStale("retention", c.Stream)
	}
	s := old.clone()
	if !s.copying() { // the source may have raised its retention long before
		s.FloorMs = old.HorizonMs(m.sys.timeMs)
	}
	s.RetentionHours = c.Hours
	m.endOrWait(s)
	m.put(old, s)
	return nil
}

// endOrWait ends the operation of s if its time has come; else it is to be
// finished later.
func (m *Machine) endOrWait(s *Stream) {
	if m.sys.timeMs < s.Op.DueMs {
		s.Op.Step = StepFinish
		return
	}
	s.Op = nil
	s.Status = Active
}

func (m *Machine) finish(c *Finish) *stream.Error {
	old, ok := m.streams[c.Stream]
	if !ok || old.Op == nil || m.sys.timeMs < old.Op.DueMs {
		return errStale("finish", c.Stream)
	}
	done := old.Op.Step == StepFinish || old.Op.Step == StepPlan && old.atTarget()
	if !done {
		return errStale("finish", c.Stream)
	}
	s := old.clone()
	places := []int(nil)
	if s.Op.Kind == OpCreate {
		places = s.openAll(s.CreatedMs)
	}
	s.Op = nil
	s.Status = Active
	m.put(old, s, places...)
	return nil
}

// openAll takes all planned shards into the map.
func (s *Stream) openAll(openedMs int64) (places []int) {
	for i, sh := range s.shards {
		if sh.Phase != Planned {
			continue
		}
		c := *sh
		c.Phase, c.OpenedMs = Open, openedMs
		s.shards[i] = &c
		places = append(places, i)
	}
	s.remap()
	return places
}

func (m *Machine) forget(c *Forget) *stream.Error {
	old, ok := m.streams[c.Stream]
	if !ok {
		return nil
	}
	drop := make(map[uint32]bool, len(c.Shards))
	for _, index := range c.Shards {
		sh, ok := old.Shard(index)
		if !ok {
			continue // done before
		}
		if sh.Phase != Closed || sh.ClosedMs >= old.StoredHorizonMs(m.sys.timeMs) {
			return errStale("forgetting", c.Stream)
		}
		drop[index] = true
	}
	s := old.clone()
	s.shards = s.shards[:0]
	for _, sh := range old.shards {
		if drop[sh.ID.Index] {
			m.batch.Delete(key.MetaShard(sh.ID))
			if s.copying() {
				s.FloorMs = max(s.FloorMs, sh.ClosedMs)
			}
			continue
		}
		s.shards = append(s.shards, sh)
	}
	m.put(old, s)
	return nil
}
