package metadata

import (
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/stream"
)

// SetUndoPeriod sets Topology.UndoPeriodMs. It also applies to what is kept already.
type SetUndoPeriod struct{ Ms int64 }

// Bound implements Setting: it takes effect at once.
func (c *SetUndoPeriod) Bound(int64, Limits) {}
func (c *SetUndoPeriod) subject() string     { return "" }
func (c *SetUndoPeriod) fields(f *codec)     { f.Time(&c.Ms) }

func (m *Machine) setUndoPeriod(c *SetUndoPeriod) *stream.Error {
	m.setUndoPeriodMs(c.Ms)
	return nil
}

// SetProtection sets Settings.Protected. The stream's status does not change.
type SetProtection struct {
	Name string
	On   bool
}

// Bound implements Setting: it takes effect at once.
func (c *SetProtection) Bound(int64, Limits) {}
func (c *SetProtection) subject() string     { return c.Name }

func (c *SetProtection) fields(f *codec) {
	f.String(&c.Name)
	f.Bool(&c.On)
}

func (m *Machine) setProtection(c *SetProtection) *stream.Error {
	old, err := m.byName(c.Name)
	switch {
	case err != nil || stream.Hidden(c.Name):
		return m.cfg.Account.NoStream(c.Name)
	case old.Status == Deleting:
		return m.cfg.Account.NotActive(old.Name, old.Status)
	}
	set := *old.settings
	set.Protected = c.On
	m.put(old, m.configure(old, set))
	return nil
}

// ProtectedError returns the error for a change that a stream's protection prevents. what completes "it cannot".
func ProtectedError(name, what string) *stream.Error {
	return stream.Errorf(stream.CodeInvalidArgument,
		`Stream %s is protected, so it cannot %s. To remove the protection, run "runnel stream unprotect %s".`, name, what, name)
}

// DeleteAtOnce is DeleteStream without keeping the stream.
type DeleteAtOnce struct{ DeleteStream }

// Bound implements Setting.
func (c *DeleteAtOnce) Bound(dueMs int64, _ Limits) { c.DueMs = dueMs }
func (c *DeleteAtOnce) subject() string             { return c.Name }

func (m *Machine) deleteAtOnce(c *DeleteAtOnce) *stream.Error {
	return m.beginDeletion(&c.DeleteStream, false)
}

// Undelete gives a deleted stream a name again. It is UPDATING until its shards take records.
type Undelete struct {
	Stream stream.StreamID
	Name   string // in the account and region that it had
	Limits Limits
}

// Bound implements Setting.
func (c *Undelete) Bound(_ int64, l Limits) { c.Limits = l }
func (c *Undelete) subject() string         { return c.Name }

func (c *Undelete) fields(f *codec) {
	f.StreamID(&c.Stream)
	f.String(&c.Name)
	c.Limits.fields(f)
}

func (m *Machine) undelete(c *Undelete) *stream.Error {
	old := m.deleted[c.Stream]
	if old == nil || old.settings.Kept.Purging {
		return stream.Errorf(stream.CodeNotFound, "the deleted stream with ID %d is no longer kept", c.Stream)
	}
	if _, taken := m.names[c.Name]; taken {
		return stream.Errorf(stream.CodeInUse, "another stream is named %s; delete that one, or have an operator undelete this one under another name", c.Name)
	}
	if err := m.checkShardLimit(c.Name, c.Limits, len(old.open)); err != nil {
		return err
	}
	if old.settings.Mode == OnDemand && c.Limits.OnDemand > 0 && m.onDemand >= int(c.Limits.OnDemand) {
		return m.reject(c.Name).TooManyOnDemand(c.Limits.OnDemand)
	}
	s := m.withKept(old, func(k *Kept) { k.DeletedMs = 0 })
	s.Name, s.Status, s.Op = c.Name, Updating, &Operation{Kind: OpKeep, Step: StepData}
	delete(m.deleted, s.ID)
	m.names[s.Name], m.deletedChanged = s.ID, true
	m.put(nil, s)
	return nil
}

// RestoreRetention undoes a stream's recent retention cuts. The stream is UPDATING until its records are back.
type RestoreRetention struct{ Name string }

// Bound implements Setting: it has no lifecycle delay.
func (c *RestoreRetention) Bound(int64, Limits) {}
func (c *RestoreRetention) subject() string     { return c.Name }
func (c *RestoreRetention) fields(f *codec)     { f.String(&c.Name) }

func (m *Machine) restoreRetention(c *RestoreRetention) *stream.Error {
	old, err := m.active(c.Name)
	if err != nil {
		return err
	}
	if old.settings.Kept.Hours == 0 {
		return stream.Errorf(stream.CodeNotFound, "stream %s keeps no records from before a retention cut", c.Name)
	}
	s := m.withKept(old, func(*Kept) {})
	s.Status, s.Op = Updating, &Operation{Kind: OpKeep, Step: StepData, Hours: old.settings.Kept.Hours}
	m.put(old, s)
	return nil
}

// KeepDone records that the data groups have the Kept of an OpKeep.
type KeepDone struct {
	Stream stream.StreamID
	Epoch  int64
}

func (c *KeepDone) fields(f *codec) {
	f.StreamID(&c.Stream)
	f.Time(&c.Epoch)
}

func (m *Machine) keepDone(c *KeepDone) *stream.Error {
	old, ok := m.streams[c.Stream]
	if !ok || old.Op == nil || old.Op.Kind != OpKeep || old.settings.Kept.Epoch != c.Epoch {
		return errStale("undo", c.Stream)
	}
	set, kept := *old.settings, old.settings.Kept
	if set.Kept.Interrupted = nil; old.Op.Hours != 0 {
		set.Kept = Kept{Epoch: kept.Epoch}
	}
	s := m.configure(old, set)
	if old.Op.Hours != 0 {
		s.RetentionHours, s.FloorMs = kept.Hours, kept.FloorMs
	}
	if s.Status, s.Op = Active, kept.Interrupted; planted.On(planted.UndoDropsOperation) {
		s.Op = nil
	}
	m.put(old, s)
	return nil
}

// PurgeKept gives up a deleted stream, or the records that a retention cut has hidden in a live one. It fails with
// CodeFenced if the stream's Kept has another epoch, so that a late decision purges nothing newer.
type PurgeKept struct {
	Stream stream.StreamID
	Epoch  int64
}

// Bound implements Setting: it has no lifecycle delay.
func (c *PurgeKept) Bound(int64, Limits) {}
func (c *PurgeKept) subject() string     { return "" }

func (c *PurgeKept) fields(f *codec) {
	f.StreamID(&c.Stream)
	f.Time(&c.Epoch)
}

func (m *Machine) purgeKept(c *PurgeKept) *stream.Error {
	if old := m.deleted[c.Stream]; old != nil && old.settings.Kept.Epoch == c.Epoch {
		m.setAside(m.withKept(old, func(k *Kept) { k.Purging = true }))
		return nil
	}
	old := m.streams[c.Stream]
	if old == nil || old.settings.Kept.Epoch != c.Epoch || old.settings.Kept.Hours == 0 {
		return stream.Errorf(stream.CodeFenced, "what the stream with ID %d keeps has changed during the request", c.Stream)
	}
	if _, err := m.active(old.Name); err != nil {
		return err
	}
	s := m.withKept(old, func(k *Kept) { k.Hours, k.FloorMs, k.CutMs = 0, 0, 0 })
	s.Op = &Operation{Kind: OpKeep, Step: StepData}
	m.put(old, s)
	return nil
}

// Purged forgets a deleted stream whose shards the data groups have deleted.
type Purged struct{ Stream stream.StreamID }

func (c *Purged) fields(f *codec) { f.StreamID(&c.Stream) }

func (m *Machine) purged(c *Purged) *stream.Error {
	if s := m.deleted[c.Stream]; s != nil && s.settings.Kept.Purging {
		delete(m.deleted, s.ID)
		m.deletedChanged = true
		m.deleteRows(s.ID)
	}
	return nil
}
