package metadata

import (
	"fmt"

	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

func (s *Settings) fields(f *codec) {
	f.mode(&s.Mode)
	f.uint32(&s.MaxRecordKiB)
	f.uint32(&s.WarmMiBps)
	f.bool(&s.ScatterKeys)
	f.metrics(&s.Metrics)
	f.string(&s.KeyID)
	f.tags(&s.Tags)
	f.string(&s.Policy)
	f.times(&s.SwitchedMs)
	f.times(&s.RekeyedMs)
	f.time(&s.LastConsumerSec)
	f.dataKeys(&s.DataKeys)
	f.added(1, &s.Queues)
	f.added(2, (*uint32)(&s.Compression))
	f.added(3, &s.LastCoordinator)
	f.added(4, &s.RestoredFrom)
}

func (f *codec) tags(v *[]Tag) {
	list(f, v, 2, func(t *Tag) {
		f.string(&t.Key)
		f.string(&t.Value)
	})
}

func (f *codec) mode(v *Mode) {
	f.byte((*byte)(v))
	f.require(*v <= OnDemand)
}

func (f *codec) metrics(v *ShardMetrics) {
	f.byte((*byte)(v))
	f.require(*v&^AllShardMetrics == 0)
}

func (f *codec) resource(r *Resource) {
	f.string(&r.Stream)
	f.string(&r.Consumer)
	f.time(&r.CreatedSec)
}

func (m *Machine) putSettings(s *Stream) {
	m.batch.Set(key.MetaSettings(s.ID), encode(s.settings.fields))
}

func decodeSettings(id stream.StreamID, b []byte) (*Settings, error) {
	s := &Settings{}
	return s, decode(b, fmt.Sprintf("metadata settings row of stream incarnation %d", id), s.fields)
}

func (f *codec) consumer(c *Consumer) {
	f.time(&c.CreatedSec)
	f.time(&c.ReadyMs)
	f.time(&c.GoneMs)
	f.tags(&c.Tags)
	f.string(&c.Policy)
}

func encodeConsumer(c *Consumer) []byte { return encode(func(f *codec) { f.consumer(c) }) }

func decodeConsumer(name string, b []byte) (*Consumer, error) {
	c := &Consumer{Name: name}
	return c, decode(b, fmt.Sprintf("metadata row of consumer %q", name), func(f *codec) { f.consumer(c) })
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
