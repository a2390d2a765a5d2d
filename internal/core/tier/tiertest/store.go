// Package tiertest provides an in-memory tier.Store with injectable failures, for simulations.
package tiertest

import (
	"bytes"
	"context"
	"io"
	"io/fs"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
)

// Op is a step of a Store's method at which a hook runs.
type Op string

// The steps. An error at Stored is a lost response: the object exists although Put fails.
const (
	Put    Op = "put"
	Stored Op = "stored"
	Read   Op = "read"
	List   Op = "list"
	Remove Op = "remove"
)

// A Hook runs at each step. It may block, and its error fails the call.
type Hook func(ctx context.Context, op Op, name string) error

// Store is a tier.Store. The zero value is empty and ready to use.
type Store struct {
	mu      sync.Mutex
	objects map[string][]byte
	hook    Hook
}

// SetHook replaces the hook; nil removes it.
func (s *Store) SetHook(hook Hook) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hook = hook
}

// Names returns the names of all objects, sorted.
func (s *Store) Names() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.objects))
}

// Get returns an object, which must not be changed, or nil. It bypasses the hook.
func (s *Store) Get(name string) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.objects[name]
}

// Set replaces an object, or deletes it if data is nil. It bypasses the hook.
func (s *Store) Set(name string, data []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if data == nil {
		delete(s.objects, name)
		return
	}
	if s.objects == nil {
		s.objects = map[string][]byte{}
	}
	s.objects[name] = data
}

func (s *Store) step(ctx context.Context, op Op, name string) error {
	s.mu.Lock()
	hook := s.hook
	s.mu.Unlock()
	if err := ctx.Err(); err != nil || hook == nil {
		return err
	}
	return hook(ctx, op, name)
}

// Put implements tier.Store.
func (s *Store) Put(ctx context.Context, name string, write func(io.Writer) error) error {
	b := bytes.NewBuffer([]byte{})
	if err := write(b); err != nil {
		return err
	}
	if err := s.step(ctx, Put, name); err != nil {
		return err
	}
	s.Set(name, b.Bytes())
	return s.step(ctx, Stored, name)
}

// OpenRange implements tier.Store.
func (s *Store) OpenRange(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	if err := s.step(ctx, Read, name); err != nil {
		return nil, err
	}
	data := s.Get(name)
	if data == nil {
		return nil, fs.ErrNotExist
	}
	return io.NopCloser(io.NewSectionReader(bytes.NewReader(data), offset, length)), nil
}

// List implements tier.Store.
func (s *Store) List(ctx context.Context, prefix string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		if err := s.step(ctx, List, prefix); err != nil {
			yield("", err)
			return
		}
		for _, name := range s.Names() {
			if strings.HasPrefix(name, prefix) && !yield(name, nil) {
				return
			}
		}
	}
}

// Remove implements tier.Store.
func (s *Store) Remove(ctx context.Context, name string) error {
	if err := s.step(ctx, Remove, name); err != nil {
		return err
	}
	s.Set(name, nil)
	return nil
}
