package operator

import (
	"errors"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/state"
)

// snapshotVersion starts a snapshot. The format is described in docs/internals/formats/sql-state.md.
const snapshotVersion = 1

// stateful is an operator whose state is part of a snapshot.
type stateful interface {
	// reset empties the state and releases its memory.
	reset()
	save(b []byte) []byte
	// load reads what save wrote into an empty state, and sets the operator's timers.
	load(r *state.Reader)
}

// Snapshot appends the state of all pumps to b.
func (g *Graph) Snapshot(b []byte) []byte {
	pumps := slices.DeleteFunc(slices.Clone(g.pumps), func(p *pump) bool { return len(p.saved) == 0 })
	b = state.AppendInt(state.AppendInt(append(b, snapshotVersion), g.clock.now), len(pumps))
	for _, p := range pumps {
		b = state.AppendInt(state.AppendBytes(b, []byte(p.name)), int64(p.fingerprint))
		b = state.AppendSection(b, p.save)
	}
	return b
}

// Restore replaces the state. Pumps that the snapshot lacks, or that have changed, start empty.
// If whole is set, state that no pump takes is an error. The Graph cannot be used after an error.
func (g *Graph) Restore(b []byte, whole bool) error {
	if len(b) == 0 {
		return state.ErrCorrupt
	}
	if b[0] != snapshotVersion {
		return fmt.Errorf("the snapshot of the SQL state has version %d, but this release reads version %d", b[0], snapshotVersion)
	}
	for _, p := range g.pumps {
		for _, s := range p.saved {
			s.reset()
		}
	}
	type identity struct {
		name        string
		fingerprint uint64
	}
	sections := map[identity][]byte{}
	err := state.Read(b[1:], func(r *state.Reader) {
		g.clock.now = r.Between(dawn, dusk)
		for range r.Count() {
			id := identity{name: string(r.Bytes()), fingerprint: uint64(r.Int())}
			sections[id] = r.Bytes()
		}
	})
	if err != nil {
		return err
	}
	for _, p := range g.pumps {
		if section, ok := sections[identity{p.name, p.fingerprint}]; ok {
			if err := state.Read(section, p.load); err != nil {
				return fmt.Errorf("pump %q: %w", p.name, err)
			}
			delete(sections, identity{p.name, p.fingerprint})
		}
	}
	if whole && len(sections) > 0 {
		return errors.New("the state was saved by a release that plans this code differently")
	}
	return nil
}

func (p *pump) save(b []byte) []byte {
	for _, s := range p.saved {
		b = s.save(b)
	}
	return b
}

func (p *pump) load(r *state.Reader) {
	for _, s := range p.saved {
		s.load(r)
	}
}

// compact rebuilds an operator that has lost most of its state, because slices that are indexed by
// key ids cannot shrink in place. The rows that left pay for the work. It changes the ids.
func compact(s stateful, m *state.Meter) {
	if !m.Shrunk() {
		return
	}
	saved := s.save(nil)
	s.reset()
	if err := state.Read(saved, s.load); err != nil {
		panic(err)
	}
}

// timeline encodes ascending times as differences.
type timeline struct{ sinceDawn int64 }

func (t *timeline) save(b []byte, timeMs int64) []byte {
	step := timeMs - dawn - t.sinceDawn
	t.sinceDawn += step
	return state.AppendInt(b, step)
}

// load reads a time, which cannot be later than the clock's.
func (t *timeline) load(r *state.Reader, c *clock) int64 {
	t.sinceDawn += r.Between(0, c.now-dawn-t.sinceDawn)
	return dawn + t.sinceDawn
}

// keyWriter encodes the keys of rows so that each is written once. It numbers them in order of
// first use, which gives the ids that they will have after loading.
type keyWriter struct {
	keys    *state.Keys
	numbers []int32 // by id: the number plus one, or 0 if not yet written
	written []int   // ids, by number
}

func (w *keyWriter) save(b []byte, id int) []byte {
	if n := w.numbers[id]; n > 0 {
		return state.AppendInt(b, int(n-1))
	}
	b = state.AppendBytes(state.AppendInt(b, len(w.written)), w.keys.Key(id))
	w.written = append(w.written, id)
	w.numbers[id] = int32(len(w.written))
	return b
}

// loadKey reads what a keyWriter wrote. It calls insert to add a new key to keys.
func loadKey(r *state.Reader, keys *state.Keys, insert func(key []byte) int) int {
	id := int(r.Between(0, int64(keys.Len())))
	if id == keys.Len() {
		r.Require(insert(r.Bytes()) == id)
	}
	return id
}
