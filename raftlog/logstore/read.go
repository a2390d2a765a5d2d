package logstore

import (
	"errors"
	"math"
	"runtime"

	"github.com/hashicorp/raft"

	faults "github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/storage"
)

// How much of an entry is read.
const (
	outline = 0 // all but the data, if that is in rows
	whole   = math.MaxInt
)

// GetLog reads an entry, or returns raft.ErrLogNotFound. Before Run entries
// come without data, but for configurations: nothing else is asked then.
func (l *Log) GetLog(index uint64, log *raft.Log) error { return l.get(index, log, whole) }

// Outline is GetLog of an entry that is applied, which may leave the data of a command to Fill: for a follower
// that is behind the library gets dozens of entries for each message, into which two may fit.
func (l *Log) Outline(index uint64, log *raft.Log) error {
	if index <= l.unfilled.Load() {
		return l.GetLog(index, log)
	}
	return l.get(index, log, outline)
}

// Fill gives outlines their data and returns those from the first on that are whole then: as many as fit into
// mostBytes, or one. It ends before an entry that can not be read, of which Outline then tells why.
func (l *Log) Fill(entries []*raft.Log, mostBytes int) []*raft.Log {
	for i, e := range entries {
		if e.Type == raft.LogCommand && e.Data == nil {
			room := mostBytes
			if i == 0 {
				room = whole
			}
			if !l.fill(e, room) {
				return entries[:i]
			}
		}
		mostBytes -= len(e.Data)
	}
	return entries
}

func (l *Log) fill(e *raft.Log, mostBytes int) bool {
	var got raft.Log
	if err := l.get(e.Index, &got, mostBytes); err != nil || got.Term != e.Term || got.Type != e.Type {
		for last := l.unfilled.Load(); last < e.Index && !l.unfilled.CompareAndSwap(last, e.Index); {
			last = l.unfilled.Load()
		}
		return false
	}
	e.Data = got.Data
	return got.Data != nil || mostBytes == whole
}

func (l *Log) get(index uint64, log *raft.Log, mostBytes int) error {
	first, last := l.bounds()
	if index < first || last == 0 {
		return l.before(index, log)
	}
	if index > last {
		return raft.ErrLogNotFound
	}
	applied, live := l.cfg.Applied(), l.live.Load()
	if !live {
		mostBytes = outline
	} else if l.recent.get(index, log) {
		return nil
	}
	err := l.readUnlessClosed(index, applied, log, mostBytes)
	if live && index <= applied && l.cfg.Store.Integrity().Repairs(err) {
		// Only a follower needs this entry. The library tries again, or sends a snapshot instead.
		if faults.Salvaged(err) != nil {
			return raft.ErrLogNotFound
		}
		return err
	}
	if live && errors.Is(err, storage.ErrCorrupt) {
		l.cfg.OnDamage(err)
		if index > applied {
			runtime.Goexit() // see Run
		}
	}
	return err
}

// readUnlessClosed keeps reads away from a closed store, which would panic. A leader's metrics
// goroutine in hashicorp/raft reads the oldest entry, and Shutdown does not wait for it.
func (l *Log) readUnlessClosed(index, applied uint64, log *raft.Log, mostBytes int) error {
	l.readMu.RLock()
	defer l.readMu.RUnlock()
	if l.closed {
		return storage.ErrClosed
	}
	return l.back.read(index, applied, log, mostBytes)
}
