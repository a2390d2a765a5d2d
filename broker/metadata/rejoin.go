package metadata

import (
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// RejoinCopy begins an OpRole that makes a stopped stream the copy of the stream that has taken its place.
type RejoinCopy struct {
	Stream stream.StreamID
	// Epoch is the role's epoch when the caller compared the two streams. No record has been put since then.
	Epoch          uint32
	Mirror, Source string // as in mirror.Role
}

func (c *RejoinCopy) fields(f *codec) {
	f.StreamID(&c.Stream)
	f.Uint32(&c.Epoch)
	f.String(&c.Mirror)
	f.String(&c.Source)
}

func (m *Machine) rejoinCopy(c *RejoinCopy) *stream.Error {
	old, err := m.activeByID(c.Stream)
	if err != nil {
		return err
	}
	set := *old.settings
	if set.Mirror.State != mirror.Stopped || set.Mirror.Epoch != c.Epoch {
		return stream.Errorf(stream.CodeFenced, "the writes of stream %s have been allowed or stopped again", m.reject(old.Name).Name)
	}
	set.Mirror = mirror.Role{State: mirror.Copying, Mirror: c.Mirror, Source: c.Source, Epoch: c.Epoch + 1}
	s := m.configure(old, set)
	s.Op = &Operation{Kind: OpRole, Step: StepOpen, First: set.Mirror.Epoch}
	m.put(old, s)
	return nil
}
