package metadata

import (
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// RaiseNumberPrefix sets Settings.NumberPrefix. It has no effect unless the prefix is greater than the stream's.
type RaiseNumberPrefix struct {
	Stream stream.StreamID
	Prefix string
}

func (c *RaiseNumberPrefix) fields(f *codec) {
	f.StreamID(&c.Stream)
	f.String(&c.Prefix)
	f.Require(mirror.ValidPrefix(c.Prefix))
}

func (m *Machine) raiseNumberPrefix(c *RaiseNumberPrefix) *stream.Error {
	old, err := m.activeByID(c.Stream)
	if err != nil || mirror.CompareNumbers(c.Prefix, old.settings.NumberPrefix) <= 0 {
		return err
	}
	set := *old.settings
	set.NumberPrefix = c.Prefix
	m.put(old, m.configure(old, set))
	return nil
}
