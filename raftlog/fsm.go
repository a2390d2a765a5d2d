package raftlog

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/raftlog/entry"
	"github.com/runnel-io/runnel/raftlog/snapshot"
	"github.com/runnel-io/runnel/storage"
)

// errHalted is the library's answer to entries that are committed but will not
// be applied here.
var errHalted = errors.New("the group has halted")

// fsm feeds a state machine whose state is on disk. One batch of the store
// holds all effects of a batch of entries and how far the group is: whatever
// the library replays after a start is skipped.
type fsm struct {
	id     GroupID
	store  *storage.Store
	sm     StateMachine
	inLog  bool        // rows are stored by the log
	halt   func(error) // the log can not be followed
	fatal  func(error) // the store can not be written
	snaps  *snapshot.Store
	synced func(index uint64) error // returns when the entry is on disk here; nil: it is
	watch  func(id GroupID, entries int, took time.Duration)
	state  snapshot.State             // the goroutine that applies owns it
	done   atomic.Uint64              // state.Index, published
	made   atomic.Pointer[Membership] // by state.Configuration, published
	halted bool

	entries []Committed // reused
}

var (
	_ raft.FSM         = (*fsm)(nil)
	_ raft.BatchingFSM = (*fsm)(nil)
)

func newFSM(id GroupID, sm StateMachine, applied snapshot.State) *fsm {
	f := &fsm{id: id, sm: sm, state: applied}
	f.done.Store(applied.Index)
	f.publishMembers()
	return f
}

func (f *fsm) publishMembers() {
	f.made.Store(&Membership{Index: f.state.ConfigurationIndex, Members: membersOf(f.state.Configuration)})
}

// applied is the index of the last entry whose effects are published.
func (f *fsm) applied() uint64 { return f.done.Load() }

// Apply is ApplyBatch of one entry.
func (f *fsm) Apply(l *raft.Log) any { return f.ApplyBatch([]*raft.Log{l})[0] }

// ApplyBatch applies entries that follow each other. Once it has failed it
// answers errHalted for ever.
func (f *fsm) ApplyBatch(logs []*raft.Log) []any {
	results := make([]any, len(logs))
	err := errHalted
	if !f.halted {
		err = f.apply(logs, results)
		if err != nil {
			f.halted = true
			f.halt(err)
		}
	}
	if err != nil {
		for i := range results {
			results[i] = errHalted
		}
	}
	return results
}

func (f *fsm) apply(logs []*raft.Log, results []any) error {
	for len(logs) > 0 && logs[0].Index <= f.state.Index {
		logs, results = logs[1:], results[1:]
	}
	if len(logs) == 0 {
		return nil
	}
	if f.synced != nil {
		if err := f.synced(logs[len(logs)-1].Index); err != nil {
			return err
		}
	}
	begin := time.Now()
	b := f.store.NewBatch()
	defer b.Close()
	defer f.forget()
	next, commands, err := f.gather(b, logs)
	if err != nil {
		return err
	}
	if err := f.step(b, commands, results); err != nil {
		return err
	}
	if planted.On(planted.AppliedApart) {
		_ = b.Commit(false)
		b = f.store.NewBatch()
	}
	snapshot.PutApplied(b, f.id, next)
	f.store.Pass(fault.ApplyBegun, f.id)
	if err := b.Commit(false); err != nil {
		err = fmt.Errorf("store the state of group %d: %w", f.id, err)
		if !errors.Is(err, storage.ErrClosed) {
			f.fatal(err)
		}
		return err
	}
	f.store.Pass(fault.ApplyWritten, f.id)
	made := f.state.ConfigurationIndex
	f.state = next
	if next.ConfigurationIndex != made {
		f.publishMembers()
	}
	if len(f.entries) > 0 {
		f.sm.Published(next.Index)
	}
	f.done.Store(next.Index) // after Published: whoever sees it sees the effects
	f.store.Pass(fault.ApplyPublished, f.id)
	if f.watch != nil {
		f.watch(f.id, len(logs), time.Since(begin))
	}
	return nil
}

// gather decodes entries. All of them must be known before any is applied. It
// tells where in the batch the commands are.
func (f *fsm) gather(b *storage.Batch, logs []*raft.Log) (next snapshot.State, commands []int, err error) {
	next = f.state
	for i, l := range logs {
		switch l.Type {
		case raft.LogCommand:
			c, err := f.decode(l)
			if err != nil {
				return next, nil, fmt.Errorf("entry %d of group %d: %w", l.Index, f.id, err)
			}
			if !f.inLog {
				for _, r := range c.Rows {
					b.Set(r.Key, r.Value)
				}
			}
			f.entries = append(f.entries, c)
			commands = append(commands, i)
		case raft.LogConfiguration:
			next.Configuration, next.ConfigurationIndex = raft.DecodeConfiguration(l.Data), l.Index
		default:
			return next, nil, fmt.Errorf("entry %d of group %d is of unknown type %d", l.Index, f.id, l.Type)
		}
		next.Index, next.Term, next.Applied = l.Index, l.Term, l.Index
	}
	return next, commands, nil
}

func (f *fsm) decode(l *raft.Log) (Committed, error) {
	p, err := entry.Parse(l.Data)
	if err != nil {
		return Committed{}, err
	}
	c := Committed{Index: l.Index, Term: l.Term, Command: p.Command, Rows: p.Rows}
	if p.Term != 0 && p.Term != l.Term && !planted.On(planted.OtherTermRows) {
		c.Rows = nil // the log has not stored them, here or elsewhere
	}
	return c, nil
}

func (f *fsm) step(b *storage.Batch, commands []int, results []any) error {
	if len(commands) == 0 {
		return nil
	}
	answers, err := f.sm.ApplyBatch(b, f.entries)
	if err != nil {
		return fmt.Errorf("apply entries %d to %d of group %d: %w", f.entries[0].Index, f.entries[len(f.entries)-1].Index, f.id, err)
	}
	if len(answers) != len(f.entries) {
		return fmt.Errorf("state machine of group %d returned %d results for %d entries", f.id, len(answers), len(f.entries))
	}
	for j, i := range commands {
		results[i] = answers[j]
	}
	return nil
}

// forget lets go of the entries' buffers.
func (f *fsm) forget() {
	clear(f.entries)
	f.entries = f.entries[:0]
}

// Snapshot notes how far the state machine is; see package snapshot.
func (f *fsm) Snapshot() (raft.FSMSnapshot, error) {
	if f.halted {
		return nil, errHalted
	}
	return snapshot.Point{Applied: f.state.Index}, nil
}

// Restore installs the snapshot whose name the library has been given in its
// place, and goes on with it.
func (f *fsm) Restore(r io.ReadCloser) error {
	defer func() { _ = r.Close() }()
	if f.halted {
		return errHalted
	}
	name, err := io.ReadAll(io.LimitReader(r, snapshot.NameBytes+1))
	if err != nil {
		return fmt.Errorf("read the name of a snapshot of group %d: %w", f.id, err)
	}
	next, err := f.snaps.Install(string(name))
	if err == nil {
		err = f.resume(next)
	}
	if errors.Is(err, snapshot.ErrUnfinished) { // the store is ahead of what is in memory
		f.halted = true
		f.halt(err)
	}
	return err
}

// resume takes up the state that was installed.
func (f *fsm) resume(next snapshot.State) error {
	if err := f.sm.Restore(f.store); err != nil {
		return fmt.Errorf("%w: restore the state machine of group %d: %w", snapshot.ErrUnfinished, f.id, err)
	}
	f.state = next
	f.publishMembers()
	f.sm.Published(next.Index)
	f.done.Store(next.Index)
	f.store.Pass(fault.InstallRestored, f.id)
	return nil
}
