package storage

import (
	"errors"
	"io"
	"slices"
	"sync"

	"github.com/runnel-io/runnel/storage/internal/collector"
	"github.com/runnel-io/runnel/storage/internal/opaque"
)

// ErrReplaced: Ingest has emptied keys that a snapshot was to read. Taking a new
// snapshot helps.
var ErrReplaced = errors.New("the rows were replaced after the snapshot was taken")

// Snapshot reads the rows of its moment. Close it soon: it keeps files alive.
type Snapshot struct {
	store *Store
	s     opaque.Reader
	pin   *collector.Pin
	all   *snapshots
	voids []Span // under all.mu
}

// snapshots knows the open ones: Ingest removes rows without regard to them, so
// those rows must not be looked for any more.
type snapshots struct {
	mu   sync.Mutex
	open map[*Snapshot]bool
	now  []Span // that are being emptied
}

// NewSnapshot pins what is committed now.
func (s *Store) NewSnapshot() *Snapshot {
	a := &s.snaps
	a.mu.Lock()
	defer a.mu.Unlock()
	pin := s.collector.Pin()
	defer pin.Viewed()
	n := &Snapshot{store: s, pin: pin, s: opaque.WrapReader(dbOf(s).NewSnapshot()), all: a, voids: slices.Clone(a.now)}
	if a.open == nil {
		a.open = map[*Snapshot]bool{}
	}
	a.open[n] = true
	return n
}

func (a *snapshots) any() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.open) > 0
}

// void forbids a span to all snapshots that are open, or are taken before the
// call of what it returns.
func (a *snapshots) void(v Span) (done func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for n := range a.open {
		n.voids = append(n.voids, v)
	}
	a.now = append(a.now, v)
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		i := slices.IndexFunc(a.now, func(w Span) bool { return string(w.Lo) == string(v.Lo) })
		a.now = slices.Delete(a.now, i, i+1)
	}
}

func (s *Snapshot) check(lower, upper []byte) error {
	s.all.mu.Lock()
	defer s.all.mu.Unlock()
	for _, v := range s.voids {
		if v.overlaps(lower, upper) {
			return ErrReplaced
		}
	}
	return nil
}

// Get implements Reader.
func (s *Snapshot) Get(key []byte) ([]byte, io.Closer, error) {
	v, c, err := s.store.get(s.s, key)
	if gone := s.check(key, append(slices.Clone(key), 0)); gone != nil { // after the fact: what was found before is right
		if c != nil {
			_ = c.Close()
		}
		return nil, nil, gone
	}
	return v, c, err
}

// NewIter implements Reader. An iterator goes on whatever is ingested.
func (s *Snapshot) NewIter(lower, upper []byte) (*Iter, error) {
	it, err := s.store.newIter(s.s, s.pin.Share(), lower, upper)
	if err != nil {
		return nil, err
	}
	if err := s.check(lower, upper); err != nil {
		return nil, errors.Join(err, it.Close())
	}
	return it, nil
}

// Close lets go of the moment.
func (s *Snapshot) Close() error {
	s.all.mu.Lock()
	delete(s.all.open, s)
	s.all.mu.Unlock()
	s.pin.Release()
	return opaque.UnwrapReader(s.s).Close()
}
