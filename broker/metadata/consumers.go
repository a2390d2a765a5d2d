package metadata

import (
	"slices"
	"strings"

	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// Consumer is a registered reader of a stream, which gets a rate of its own. It is never
// changed, but replaced. Where it is in its life follows from the time alone, so
// that nobody has to drive it.
type Consumer struct {
	Name       string `json:"Name"`
	CreatedSec int64  `json:"CreatedSec"` // part of its identity
	ReadyMs    int64  `json:"ReadyMs"`    // it is CREATING before
	GoneMs     int64  `json:"GoneMs"`     // it is DELETING until then; 0 = it stays
	Tags       []Tag  `json:"Tags"`       // by key
	Policy     string `json:"Policy"`
	Filter     string `json:"Filter,omitzero"` // the pattern that its subscriptions apply
}

// ConsumerStatus is where a consumer is in its life.
type ConsumerStatus uint8

// Statuses of a consumer.
const (
	ConsumerCreating ConsumerStatus = iota + 1
	ConsumerActive
	ConsumerDeleting
	ConsumerGone
)

func (s ConsumerStatus) String() string {
	switch s {
	case ConsumerCreating:
		return "CREATING"
	case ConsumerActive:
		return "ACTIVE"
	}
	return "DELETING"
}

// StatusAt is the consumer's status at a time of the metadata.
func (c *Consumer) StatusAt(ms int64) ConsumerStatus {
	switch {
	case c.GoneMs > 0 && ms >= c.GoneMs:
		return ConsumerGone
	case c.GoneMs > 0:
		return ConsumerDeleting
	case ms < c.ReadyMs:
		return ConsumerCreating
	}
	return ConsumerActive
}

// Resource is what tags and policies are about: a stream or, if Consumer is not "",
// one of its consumers. CreatedSec 0 stands for whichever bears the name.
type Resource struct {
	Stream     string
	Consumer   string
	CreatedSec int64
}

func (s *Stream) findConsumer(name string) (int, bool) {
	return slices.BinarySearchFunc(s.consumers, name, func(c *Consumer, name string) int { return strings.Compare(c.Name, name) })
}

// Consumer finds a consumer that is not gone at a time. createdSec 0 stands for
// whichever bears the name.
func (s *Stream) Consumer(name string, createdSec, ms int64) (*Consumer, bool) {
	i, ok := s.findConsumer(name)
	if !ok {
		return nil, false
	}
	c := s.consumers[i]
	if c.StatusAt(ms) == ConsumerGone || createdSec != 0 && createdSec != c.CreatedSec {
		return nil, false
	}
	return c, true
}

// Consumers are those that are not gone at a time, by name.
func (s *Stream) Consumers(ms int64) []*Consumer {
	out := make([]*Consumer, 0, len(s.consumers))
	for _, c := range s.consumers {
		if c.StatusAt(ms) != ConsumerGone {
			out = append(out, c)
		}
	}
	return out
}

// knownConsumer is a copy of the consumer that a resource names.
func (m *Machine) knownConsumer(s *Stream, r Resource) (*Consumer, *stream.Error) {
	found, ok := s.Consumer(r.Consumer, r.CreatedSec, m.sys.timeMs)
	if !ok {
		return nil, m.cfg.Account.NoConsumer(r.Consumer, s.Name)
	}
	c := *found
	return &c, nil
}

func (m *Machine) activeConsumer(s *Stream, r Resource) (*Consumer, *stream.Error) {
	c, err := m.knownConsumer(s, r)
	if err == nil && c.StatusAt(m.sys.timeMs) != ConsumerActive {
		return nil, m.cfg.Account.ConsumerNotActive(s.Name, c)
	}
	return c, err
}

// replaceConsumer adds a consumer or puts it in the place of the one of its name, and
// lets those go that are gone.
func (m *Machine) replaceConsumer(old *Stream, c *Consumer) {
	s := old.clone()
	m.dropGone(s)
	i, found := s.findConsumer(c.Name)
	if found {
		s.consumers[i] = c
	} else {
		s.consumers = slices.Insert(s.consumers, i, c)
	}
	m.batch.Set(key.MetaConsumer(s.ID, c.Name), encodeConsumer(c))
	m.put(old, s)
}

// dropGone removes the consumers that are gone. s is a clone.
func (m *Machine) dropGone(s *Stream) {
	last := s.settings.LastConsumerSec
	kept := make([]*Consumer, 0, len(s.consumers)+1)
	for _, c := range s.consumers {
		if c.StatusAt(m.sys.timeMs) != ConsumerGone {
			kept = append(kept, c)
			continue
		}
		m.batch.Delete(key.MetaConsumer(s.ID, c.Name))
		last = max(last, c.CreatedSec)
	}
	s.consumers = kept
	if last != s.settings.LastConsumerSec {
		set := *s.settings
		set.LastConsumerSec = last
		s.settings = &set
		m.putSettings(s)
	}
}

// checkConsumerLimit returns an error if s has no room for another consumer or queue.
func (m *Machine) checkConsumerLimit(s *Stream, l Limits) *stream.Error {
	most := l.Consumers
	if most > 0 && m.commitment.Holds(m.sys.timeMs) {
		most = l.ConsumersCommitted
	}
	if most > 0 && len(s.Consumers(m.sys.timeMs))+int(s.settings.Queues) >= int(most) {
		return m.reject(s.Name).TooManyConsumers(most)
	}
	return nil
}

func (m *Machine) registerConsumer(c *RegisterConsumer, answer *any) *stream.Error {
	old, err := m.byName(c.Stream)
	if err != nil {
		return err
	}
	if old.Status != Active && old.Status != Updating {
		return m.cfg.Account.NotActive(c.Stream, old.Status)
	}
	if _, taken := old.Consumer(c.Name, 0, m.sys.timeMs); taken {
		return m.reject(c.Stream).ConsumerExists(c.Name)
	}
	if err := m.checkConsumerLimit(old, c.Limits); err != nil {
		return err
	}
	creating := 0
	for _, other := range old.consumers {
		if other.StatusAt(m.sys.timeMs) == ConsumerCreating {
			creating++
		}
	}
	switch {
	case c.Limits.ConsumersCreating > 0 && creating >= int(c.Limits.ConsumersCreating):
		return m.reject(c.Stream).TooManyConsumersCreating(c.Limits.ConsumersCreating)
	case len(c.Tags) > MaxTags:
		return m.reject(c.Stream).TooManyTags(MaxTags)
	}
	// The one of this name that is gone may not have been dropped yet.
	last := old.settings.LastConsumerSec
	if i, found := old.findConsumer(c.Name); found {
		last = max(last, old.consumers[i].CreatedSec)
	}
	made := &Consumer{
		Name: c.Name, CreatedSec: max(m.sys.timeMs/1000, last+1), ReadyMs: c.DueMs, Tags: withTags(nil, c.Tags...),
	}
	m.replaceConsumer(old, made)
	*answer = made
	return nil
}

func (m *Machine) deregisterConsumer(c *DeregisterConsumer) *stream.Error {
	old, err := m.byName(c.Resource.Stream)
	if err != nil {
		return err
	}
	consumer, err := m.knownConsumer(old, c.Resource)
	if err != nil {
		return err
	}
	if consumer.GoneMs > 0 {
		return nil // it goes already
	}
	consumer.GoneMs = max(c.DueMs, 1)
	m.replaceConsumer(old, consumer)
	return nil
}
