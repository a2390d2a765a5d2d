package metadata

import (
	"fmt"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

func (s *Settings) fields(f *codec) {
	f.mode(&s.Mode)
	f.Uint32(&s.MaxRecordKiB)
	f.Uint32(&s.WarmMiBps)
	f.Bool(&s.ScatterKeys)
	f.metrics(&s.Metrics)
	f.String(&s.KeyID)
	f.tags(&s.Tags)
	f.String(&s.Policy)
	f.Times(&s.SwitchedMs)
	f.Times(&s.RekeyedMs)
	f.Time(&s.LastConsumerSec)
	f.dataKeys(&s.DataKeys)
	f.Added(1, &s.Queues)
	f.Added(2, (*uint32)(&s.Compression))
	f.Added(3, &s.LastCoordinator)
	f.Added(4, &s.RestoredFrom)
	f.AddedRole(5, &s.Mirror)
	f.AddedBool(6, &s.Protected)
	f.addedKept(7, &s.Kept)
	f.AddedString(8, &s.NumberPrefix)
	f.Require(mirror.ValidPrefix(s.NumberPrefix))
}

func (f *codec) tags(v *[]Tag) {
	list(f, v, 2, func(t *Tag) {
		f.String(&t.Key)
		f.String(&t.Value)
	})
}

func (f *codec) mode(v *Mode) {
	f.Byte((*byte)(v))
	f.Require(*v <= OnDemand)
}

func (f *codec) metrics(v *ShardMetrics) {
	f.Byte((*byte)(v))
	f.Require(*v&^AllShardMetrics == 0)
}

func (r *Resource) fields(f *codec) {
	f.String(&r.Stream)
	f.String(&r.Consumer)
	f.Time(&r.CreatedSec)
}

func (m *Machine) putSettings(s *Stream) {
	m.batch.Set(key.MetaSettings(s.ID), encode(s.settings.fields))
}

func decodeSettings(id stream.StreamID, b []byte) (*Settings, error) {
	s := &Settings{}
	return s, decode(b, fmt.Sprintf("metadata settings row of stream incarnation %d", id), s.fields)
}

func (c *Consumer) fields(f *codec) {
	f.Time(&c.CreatedSec)
	f.Time(&c.ReadyMs)
	f.Time(&c.GoneMs)
	f.tags(&c.Tags)
	f.String(&c.Policy)
}

// rowFields has the added fields, which cannot be in fields, because BeginRestore has a list of those.
func (c *Consumer) rowFields(f *codec) {
	c.fields(f)
	f.AddedString(20, &c.Filter)
}

func encodeConsumer(c *Consumer) []byte { return encode(c.rowFields) }

func decodeConsumer(name string, b []byte) (*Consumer, error) {
	c := &Consumer{Name: name}
	return c, decode(b, fmt.Sprintf("metadata row of consumer %q", name), c.rowFields)
}

func (m *Machine) restoreSettings(r storage.Reader) error {
	lo, hi := key.MetaSettingsBounds()
	return scan(r, lo, hi, func(k, v []byte) error {
		id, err := key.ParseMetaSettings(k)
		if err != nil {
			return err
		}
		s, ok := m.streams[id]
		if !ok {
			return fmt.Errorf("found settings for missing stream incarnation %d", id)
		}
		s.settings, err = decodeSettings(id, v)
		return err
	})
}

func (m *Machine) restoreConsumers(r storage.Reader) error {
	lo, hi := key.MetaConsumersBounds()
	return scan(r, lo, hi, func(k, v []byte) error {
		id, name, err := key.ParseMetaConsumer(k)
		if err != nil {
			return err
		}
		s, ok := m.streams[id]
		if !ok {
			return fmt.Errorf("found consumer %q for missing stream incarnation %d", name, id)
		}
		c, err := decodeConsumer(name, v)
		if err != nil {
			return err
		}
		s.consumers = append(s.consumers, c)
		return nil
	})
}
