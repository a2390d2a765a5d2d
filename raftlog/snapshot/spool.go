package snapshot

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/raftlog/internal/spacegate"
	"github.com/runnel-io/runnel/raftlog/logstore"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

// A spool's name is what the library gets in the place of a snapshot. All have
// the same length: the sender does not know the name, but tells the length.
const (
	namePrefix = "spool-"
	NameBytes  = 40
)

func spoolName(group uint32, number uint64) string {
	return fmt.Sprintf("%-*s", NameBytes, fmt.Sprintf("%s%d-%d", namePrefix, group, number))
}

// Spool is a snapshot that has come in whole, as tables beside the store. Reading
// it gives its name. Closing it removes it, unless it is being installed.
type Spool struct {
	io.Reader
	store  *Store
	name   string
	state  State
	tables *storage.Tables
	empty  storage.Span   // goes with the installation
	kept   []storage.Span // of which the stream has no rows: those that are here stay
	bytes  int64          // of the stream

	claimed, gone bool // under store.mu
}

// Spool reads a snapshot that another node sends, checks it, and writes it to
// tables. Nothing else changes. ErrStream says that what came was damaged,
// ErrOutdated, ErrLacking and ErrUnfit that it is of no use here.
func (s *Store) Spool(ctx context.Context, r io.Reader) (*Spool, error) {
	d := &decoder{from: r}
	state, err := d.begin(s.cfg.Group)
	if err == nil {
		err = s.wants(state)
	}
	if err != nil {
		return nil, err
	}
	p := &Spool{store: s, name: spoolName(s.cfg.Group, s.cfg.Number()), state: state, kept: d.kept}
	p.Reader = strings.NewReader(p.name)
	if p.tables, err = s.cfg.Store.NewTables(strings.TrimSpace(p.name)); err != nil {
		return nil, err
	}
	p.tables.UseReserve(spacegate.SnapshotShare(s.cfg.Group))
	s.pass(fault.SpoolBegun)
	err = p.fill(ctx, d)
	p.bytes = d.bytes
	if err == nil {
		err = p.tables.Finish()
	}
	if err == nil {
		s.pass(fault.SpoolWritten)
		err = s.keep(p)
	}
	if err != nil {
		return nil, errors.Join(err, p.tables.Discard())
	}
	return p, nil
}

// Bytes is about how long the stream was.
func (p *Spool) Bytes() int64 { return p.bytes }

// Whole tells whether the stream has left nothing out.
func (p *Spool) Whole() bool { return len(p.kept) == 0 }

func (s *Store) keep(p *Spool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopped.Err() != nil {
		return ErrStopped
	}
	s.spools[p.name] = p
	return nil
}

// wants tells whether a snapshot may be installed: if nothing that is here goes
// beyond it. Entries behind it may have been acknowledged, unless the log has another
// entry in its place; they would be lost. A later snapshot has them. A log that ends
// with another entry there is not replaced either, because the library would go on
// to believe in that one.
func (s *Store) wants(state State) error {
	last, term, err := s.cfg.Log.Ends()
	if err != nil {
		return err
	}
	if state.Index < last {
		if at, ok, err := s.cfg.Log.TermAt(state.Index); err != nil {
			return err
		} else if ok && at != state.Term { // no leader can have committed what follows on that
			last, term = 0, 0
		}
	}
	switch applied := s.cfg.Applied(); {
	case state.Index == 0 || state.Index < applied:
		return fmt.Errorf("%w: the snapshot is at entry %d, but entry %d is already applied", ErrOutdated, state.Index, applied)
	case state.Index < last, state.Index == last && state.Term != term:
		return fmt.Errorf("%w: the snapshot is at entry %d in term %d, but the log reaches entry %d in term %d", ErrOutdated, state.Index, state.Term, last, term)
	}
	return nil
}

// fill writes everything that the installation puts in the place of the old.
func (p *Spool) fill(ctx context.Context, d *decoder) error {
	if err := p.writeHead(); err != nil {
		return err
	}
	in := &intake{p: p, d: d, at: -1}
	for _, s := range p.store.cfg.Machine.Spans() {
		in.spans = append(in.spans, s.Without(p.kept)...)
	}
	gone, err := p.compare(ctx, in)
	if err != nil {
		return err
	}
	if err := in.take(ctx, func(_, _ []byte) error { return nil }); err != nil {
		return err
	}
	return p.clear(ctx, gone)
}

// intake is a stream on its way into the tables of a spool.
type intake struct {
	p     *Spool
	d     *decoder
	spans []storage.Span // that are replaced
	at    int            // the one that takes rows
	ended bool
}

// take writes rows and shows each. After an error of each it may be called again, and
// goes on with the next.
func (in *intake) take(ctx context.Context, each func(k, v []byte) error) error {
	for !in.ended {
		k, v, err := in.d.row()
		if in.ended = errors.Is(err, io.EOF); err != nil && !in.ended {
			return err
		}
		if err := in.reach(k); err != nil || in.ended {
			return err
		}
		if in.at < 0 || !in.spans[in.at].Has(k) {
			return malformed("key %x is outside the group's state, or should have been omitted", k)
		}
		if err := errors.Join(in.p.tables.Set(k, v), ctx.Err(), in.p.store.stopped.Err()); err != nil {
			return err
		}
		if err := each(k, v); err != nil {
			return err
		}
	}
	return nil
}

// reach enters the spans up to that of k, and at the end all that are left.
func (in *intake) reach(k []byte) error {
	for in.at+1 < len(in.spans) && (in.ended || in.at < 0 || bytes.Compare(k, in.spans[in.at].Hi) >= 0) {
		in.at++
		if err := in.p.enter(in.spans[in.at]); err != nil {
			return err
		}
	}
	return nil
}

// writeHead writes what is before the state: no log, if it is in the store, and
// how far the group is then. A state of which nothing is kept is suspect no more.
func (p *Spool) writeHead() error {
	group := p.store.cfg.Group
	if p.store.cfg.InStore {
		if err := p.tables.Clear(key.LogBounds(group)); err != nil {
			return err
		}
	}
	if err := SetHead(p.tables, group, p.state); err != nil {
		return err
	}
	if !p.Whole() || !Suspect(p.store.cfg.Store, group) {
		return nil
	}
	k := key.Stable(group, suspectName)
	return p.tables.Clear(k, append(bytes.Clone(k), 0))
}

// SetHead writes to tables how far a group is that has got its state from elsewhere.
func SetHead(t *storage.Tables, group uint32, s State) error {
	for _, name := range []string{appliedName, installedName, snapshotName} { // sorted
		k := key.Stable(group, name)
		if err := t.Set(k, s.encode(k)); err != nil {
			return err
		}
	}
	return nil
}

// enter begins a span of the state. That of the blocks, which is large, is
// emptied as a whole if none of it is kept.
func (p *Spool) enter(s storage.Span) error {
	lo, hi := key.AllBlockBounds(p.store.cfg.Group)
	if bytes.Equal(s.Lo, lo) && bytes.Equal(s.Hi, hi) {
		p.empty = s
		return nil
	}
	if err := p.tables.Rewind(); err != nil { // no table may reach over what is kept
		return err
	}
	return p.tables.Clear(s.Lo, s.Hi)
}

// Close removes the spool, unless it is being installed.
func (p *Spool) Close() error {
	p.store.mu.Lock()
	claimed := p.claimed
	p.store.mu.Unlock()
	if claimed {
		return nil
	}
	return p.discard()
}

func (p *Spool) discard() error {
	p.store.mu.Lock()
	gone := p.gone
	p.gone = true
	delete(p.store.spools, p.name)
	p.store.mu.Unlock()
	if gone {
		return nil
	}
	return p.tables.Discard()
}

// claim gives a spool to its installation, of which the library knows the state.
func (s *Store) claim(name string, state State) (*Spool, error) {
	s.mu.Lock()
	p := s.spools[name]
	if p == nil || p.claimed {
		s.mu.Unlock()
		return nil, fmt.Errorf("%w: no spooled snapshot is named %.*q", ErrForeign, NameBytes, name)
	}
	p.claimed = true
	s.mu.Unlock()
	err := s.wants(p.state)
	if p.state.Index != state.Index || p.state.Term != state.Term || p.state.ConfigurationIndex != state.ConfigurationIndex {
		err = malformed("it is at entry %d in term %d, but was announced at entry %d in term %d", p.state.Index, p.state.Term, state.Index, state.Term)
	}
	if err != nil {
		return nil, errors.Join(err, p.discard())
	}
	return p, nil
}

// Install puts the group into the state of a spool and returns it. If it fails
// with anything but ErrUnfinished nothing has changed.
func (s *Store) Install(name string) (State, error) {
	s.mu.Lock()
	p := s.spools[name]
	s.mu.Unlock()
	if p == nil {
		return State{}, fmt.Errorf("%w: no spooled snapshot is named %.*q", ErrForeign, NameBytes, name)
	}
	s.changing.Lock()
	defer s.changing.Unlock()
	if err := p.onlyApplied(); err != nil {
		return State{}, fmt.Errorf("install the snapshot of group %d at %d: %w", s.cfg.Group, p.state.Index, err)
	}
	ingested := false
	err := s.cfg.Log.Replace(logstore.Base{Index: p.state.Index, Term: p.state.Term}, func() error {
		s.pass(fault.InstallLowered)
		if err := s.cfg.Store.Ingest(p.tables, p.empty); err != nil {
			return err
		}
		ingested = true
		if planted.On(planted.InstallDeletes) {
			b := s.cfg.Store.NewBatch()
			defer b.Close()
			b.DeleteRange(key.AllBlockBounds(s.cfg.Group))
			_ = b.Commit(true)
		}
		s.pass(fault.InstallIngested)
		return s.settle(p.state)
	})
	if err != nil && (ingested || !s.unchanged(p.state)) {
		err = fmt.Errorf("%w: %w", ErrUnfinished, err)
	}
	if err != nil {
		return State{}, fmt.Errorf("install the snapshot of group %d at %d: %w", s.cfg.Group, p.state.Index, err)
	}
	s.setLatest(p.state)
	s.wantsAll.Store(false)
	return p.state, nil
}

// settle makes sure that what was ingested is there to stay.
func (s *Store) settle(want State) error {
	if err := s.cfg.Store.Flush(); err != nil {
		return err
	}
	s.pass(fault.InstallFlushed)
	applied, _, err := Load(s.cfg.Store, s.cfg.Group)
	if err == nil && (applied.Index != want.Index || applied.Term != want.Term) {
		err = fmt.Errorf("%w: entry %d is applied after the snapshot of entry %d was installed", storage.ErrCorrupt, applied.Index, want.Index)
	}
	return err
}

// unchanged tells whether a failed installation has left everything as it was.
func (s *Store) unchanged(want State) bool {
	installed, err := LoadInstalled(s.cfg.Store, s.cfg.Group)
	return err == nil && (installed.Index != want.Index || installed.Term != want.Term)
}
