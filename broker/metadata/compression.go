package metadata

import (
	"github.com/runnel-io/runnel/internal/core/compression"
	"github.com/runnel-io/runnel/stream"
)

// SetCompression chooses how a stream's new records are compressed. The stream's status does not
// change, because the Kinesis API has no such setting.
type SetCompression struct {
	Name        string
	Compression compression.Setting
}

// Bound implements Setting: it takes effect at once.
func (c *SetCompression) Bound(int64, Limits) {}

func (c *SetCompression) subject() string { return c.Name }

func (c *SetCompression) fields(f *codec) {
	f.String(&c.Name)
	f.Uint32((*uint32)(&c.Compression))
}

func (m *Machine) setCompression(c *SetCompression) *stream.Error {
	if err := c.Compression.Check(); err != nil {
		return err
	}
	old, err := m.byName(c.Name)
	if err != nil {
		return err
	}
	if old.Status == Deleting {
		return m.cfg.Account.NotActive(old.Name, old.Status)
	}
	set := *old.settings
	set.Compression = c.Compression
	m.put(old, m.configure(old, set))
	return nil
}

// Compression returns what applies to new records of s: None, Fast or Small. It is None until the
// cluster uses VersionRepair, because older nodes cannot read compressed blocks.
func (m *Machine) Compression(s *Stream) compression.Setting {
	if m.Topology().Version < VersionRepair {
		return compression.None
	}
	return s.settings.Compression.Effective(s.settings.KeyID != "")
}
