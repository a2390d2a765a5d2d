package runner

import (
	"context"
	"time"

	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/checkpoint"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/engine"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/source"
)

// machine is an engine instance with its outputs.
type machine struct {
	program    *engine.Program
	instance   *engine.Instance
	detach     func() bool // from the session's context
	hasTable   bool
	tableBytes int64
	outputs    []*output

	// The size of the steps since the last snapshot, and how long they would take to replay.
	journalBytes int64
	journalTime  time.Duration

	step      step // in progress
	buffered  load // in outputs
	errorRows int64
}

// step is the application of one batch, which is the unit of the log.
type step struct {
	batch    *source.Batch
	cursor   source.Cursor // after the batch
	setup    *setup        // to store with a snapshot after the step, or nil
	snapshot bool          // replace the log after the step, even without a setup

	logged  bool             // the batch is in the log
	emitted map[string]int64 // records that an earlier session committed, by output ID
}

// newMachine replaces the session's machine with an empty one.
func (s *session) newMachine(program *engine.Program) *engine.Instance {
	if s.machine != nil {
		s.machine.detach()
	}
	instance := program.New(engine.Limits{StateBytes: s.runner.cfg.StateLimit, OnGrowth: s.charge})
	s.machine = &machine{program: program, instance: instance, detach: context.AfterFunc(s.ctx, supervise.Func(s.ctx, instance.Interrupt))}
	return instance
}

func (m *machine) apply(batch *source.Batch) error {
	began := time.Now()
	err := batch.Apply(m.instance)
	m.journalTime += time.Since(began)
	return err
}

// execute runs a step and passes its effects to the committer.
func (s *session) execute(st step) error {
	m := s.machine
	m.step = st
	defer func() { m.step = step{} }()
	for _, o := range m.outputs {
		o.produced, o.skip = 0, st.emitted[o.ID]
	}
	err := m.apply(st.batch)
	if err == nil {
		m.rejectOversized()
		s.measure()
	}
	if s.ctx.Err() != nil { // outputs may have dropped rows
		return context.Cause(s.ctx)
	}
	if err != nil {
		return failure{err}
	}
	change := checkpoint.Change{Progress: checkpoint.Progress{Cursor: st.cursor, TimeMs: st.batch.Bound}, Snapshot: st.setup != nil || st.snapshot || m.snapshotDue()}
	if st.setup != nil {
		if change.Setup, err = st.setup.encode(); err != nil {
			return err
		}
	}
	if change.Snapshot {
		change.Log, m.journalBytes, m.journalTime = change.Log.Append(m.instance.Snapshot), 0, 0
	} else {
		change.Log = m.logStep()
	}
	if err := m.instance.Err(); err != nil { // the snapshot is then empty
		return failure{err}
	}
	s.progress = change.Progress
	return s.submit(change)
}

// submitPartial commits output in the middle of a step, where the engine cannot take a snapshot.
// It logs the whole step with the number of records emitted, which a replay of the step skips.
func (s *session) submitPartial() error {
	m := s.machine
	change := checkpoint.Change{Progress: s.progress, Log: m.logStep()}
	change.Progress.Partial = &checkpoint.Partial{Cursor: m.step.cursor, Emitted: map[string]int64{}}
	for _, o := range m.outputs {
		change.Progress.Partial.Emitted[o.ID] = max(o.produced, o.skip)
	}
	return s.submit(change)
}

// logStep returns the log entry of the current step, unless the log has it already.
func (m *machine) logStep() checkpoint.Entries {
	const rowOverhead = 64 // of the chunk that a small entry may get to itself
	if m.step.logged {
		return nil
	}
	entry := make(checkpoint.Entries, 0, m.step.batch.Rows()*journalRowBytes).Append(m.step.batch.Append)
	m.step.logged = true
	m.journalBytes += int64(len(entry)) + rowOverhead
	return entry
}

// journalRowBytes is a typical size of an input row in the log.
const journalRowBytes = 32

// snapshotDue reports whether a snapshot should replace the log. Both conditions grow with the
// state, so snapshots cost a constant amount per row.
func (m *machine) snapshotDue() bool {
	const smallState, replayTime, replayTimePerByte = 4 << 10, 2 * time.Second, 100 * time.Nanosecond
	state := m.instance.StateBytes() - m.tableBytes
	return state <= smallState+m.journalBytes+int64(m.step.batch.Rows())*journalRowBytes ||
		m.journalTime > replayTime+time.Duration(state)*replayTimePerByte
}

func (s *session) measure() {
	m := s.machine
	s.meter.stepped(m.instance.StateBytes(), m.errorRows)
	s.meter.lost(m.instance.TakeLosses())
	m.errorRows = 0
	s.charge(m.instance.StateBytes())
}

// charge counts the state against the node's budget, which may abort this or another session.
func (s *session) charge(stateBytes int64) {
	if s.ctx.Err() == nil {
		s.runner.budget.set(s, s.codeBytes+stateBytes)
	}
}
