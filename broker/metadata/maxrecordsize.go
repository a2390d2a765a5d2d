package metadata

import "github.com/runnel-io/runnel/stream"

// SetMaxRecordSize sets the maximum size of a record's data plus its partition key. It is
// the example in CONTRIBUTING.md of a simple stream setting.
type SetMaxRecordSize struct {
	Name  string
	KiB   uint32
	DueMs int64
}

// Bound implements Setting.
func (c *SetMaxRecordSize) Bound(dueMs int64, _ Limits) { c.DueMs = dueMs }

func (c *SetMaxRecordSize) subject() string { return c.Name }

func (c *SetMaxRecordSize) fields(f *codec) {
	f.String(&c.Name)
	f.Uint32(&c.KiB)
	f.Time(&c.DueMs)
}

func (m *Machine) setMaxRecordSize(c *SetMaxRecordSize) *stream.Error {
	if err := checkMaxRecord(c.KiB); err != nil {
		return err
	}
	old, err := m.active(c.Name)
	if err != nil {
		return err
	}
	set := *old.settings
	set.MaxRecordKiB = c.KiB
	m.update(old, set, c.DueMs)
	return nil
}

func checkMaxRecord(kib uint32) *stream.Error {
	const least, most = stream.DefaultMaxRecordBytes >> 10, stream.MaxRecordBytes >> 10
	if kib < least || kib > most {
		return stream.Errorf(stream.CodeValidation, "the maximum record size must be from %d to %d KiB, not %d", least, most, kib)
	}
	return nil
}
