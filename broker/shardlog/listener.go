package shardlog

import (
	"slices"

	"github.com/runnel-io/runnel/stream"
)

// watchers are those who wait for a shard to change. The shard's mutex guards them.
type watchers struct {
	wake      chan struct{} // closed at the next change; nil if nobody waits
	listeners []*Listener   // never modified, so that they can be called without the mutex
}

// Listener hears of every change of one shard in one replica, without a goroutine. Its methods are not
// safe for concurrent use.
type Listener struct {
	changed func()
	machine *Machine
	shard   *shard
}

// NewListener returns a listener that calls changed. That happens on the goroutine that applies entries, so
// changed must not block or use the Machine. It may be called once more after Stop.
func NewListener(changed func()) *Listener { return &Listener{changed: changed} }

// Listen makes l hear of a shard in m, instead of any other. It reports false if m does not know the shard.
// A read that follows it and misses a change is followed by a call of the listener.
func (l *Listener) Listen(m *Machine, id stream.ShardID) bool {
	s := m.find(id)
	if s == l.shard {
		return s != nil
	}
	if l.Stop(); s == nil {
		return false
	}
	l.machine, l.shard = m, s
	m.waiters.Add(1)
	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.watched()
	w.listeners = append(slices.Clip(w.listeners), l)
	return true
}

// Hears reports whether l listens to the shard that m has now.
func (l *Listener) Hears(m *Machine, id stream.ShardID) bool {
	return l.shard != nil && l.shard == m.find(id)
}

// Stop ends the listening. l may be nil.
func (l *Listener) Stop() {
	if l == nil || l.shard == nil {
		return
	}
	l.machine.waiters.Add(-1)
	s := l.shard
	l.machine, l.shard = nil, nil
	s.mu.Lock()
	defer s.mu.Unlock()
	s.watchers.listeners = slices.DeleteFunc(slices.Clone(s.watchers.listeners), func(other *Listener) bool { return other == l })
}

// watched returns the shard's watchers. The caller holds the mutex.
func (s *shard) watched() *watchers {
	if s.watchers == nil {
		s.watchers = &watchers{}
	}
	return s.watchers
}
