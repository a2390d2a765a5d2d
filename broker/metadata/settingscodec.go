package metadata

import (
	"fmt"

	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

func (w *writer) tags(tags []Tag) {
	w.uint(uint64(len(tags)))
	for _, t := range tags {
		w.string(t.Key)
		w.string(t.Value)
	}
}

func (r *reader) tags() (tags []Tag) {
	for range r.count(2) {
		tags = append(tags, Tag{r.string(), r.string()})
	}
	return tags
}

func (r *reader) mode() Mode {
	m := Mode(r.byte())
	if m > OnDemand {
		r.fail()
	}
	return m
}

func (r *reader) metrics() ShardMetrics {
	m := ShardMetrics(r.byte())
	if m&^AllShardMetrics != 0 {
		r.fail()
	}
	return m
}

func (w *writer) times(times []int64) {
	w.uint(uint64(len(times)))
	for _, ms := range times {
		w.time(ms)
	}
}

func (r *reader) times() (times []int64) {
	for range r.count(1) {
		times = append(times, r.time())
	}
	return times
}

func (w *writer) settings(s *Settings) {
	w.byte(byte(s.Mode))
	w.uint32(s.MaxRecordKiB)
	w.uint32(s.WarmMiBps)
	w.bool(s.ScatterKeys)
	w.byte(byte(s.Metrics))
	w.string(s.KeyID)
	w.tags(s.Tags)
	w.string(s.Policy)
	w.times(s.SwitchedMs)
	w.times(s.RekeyedMs)
	w.time(s.LastConsumerSec)
	w.dataKeys(s.DataKeys)
}

func (r *reader) settings() Settings {
	return Settings{
		Mode: r.mode(), MaxRecordKiB: r.uint32(), WarmMiBps: r.uint32(), ScatterKeys: r.bool(), Metrics: r.metrics(),
		KeyID: r.string(), Tags: r.tags(), Policy: r.string(), SwitchedMs: r.times(), RekeyedMs: r.times(), LastConsumerSec: r.time(),
		DataKeys: r.dataKeys(),
	}
}

func (w *writer) resource(v Resource) {
	w.string(v.Stream)
	w.string(v.Consumer)
	w.time(v.CreatedSec)
}

func (r *reader) resource() Resource {
	return Resource{Stream: r.string(), Consumer: r.string(), CreatedSec: r.time()}
}

func (m *Machine) putSettings(s *Stream) {
	w := writer{}
	w.byte(version)
	w.settings(s.settings)
	m.batch.Set(key.MetaSettings(s.ID), w.b)
}

func decodeSettings(id stream.StreamID, b []byte) (*Settings, error) {
	r := reader{b: b}
	if v := r.byte(); v != version {
		return nil, fmt.Errorf("metadata settings of stream incarnation %d have version %d", id, v)
	}
	s := r.settings()
	return &s, r.done(fmt.Sprintf("metadata settings of stream incarnation %d", id))
}

func (c *Consumer) encode() []byte {
	w := writer{}
	w.byte(version)
	w.time(c.CreatedSec)
	w.time(c.ReadyMs)
	w.time(c.GoneMs)
	w.tags(c.Tags)
	w.string(c.Policy)
	return w.b
}

func decodeConsumer(name string, b []byte) (*Consumer, error) {
	r := reader{b: b}
	if v := r.byte(); v != version {
		return nil, fmt.Errorf("metadata row of consumer %q has version %d", name, v)
	}
	c := &Consumer{Name: name, CreatedSec: r.time(), ReadyMs: r.time(), GoneMs: r.time(), Tags: r.tags(), Policy: r.string()}
	return c, r.done("metadata row of a consumer")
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
