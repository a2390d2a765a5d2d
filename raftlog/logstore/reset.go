package logstore

import (
	"errors"
	"io/fs"
	"os"

	"github.com/hashicorp/raft"

	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

// Reset replaces a log that is not open with an empty one, without reading it. It is Forget for a log that
// may have a file of its own. The watermark says where the log ended and what its term was; remember must
// store that durably, and returns the term for the new log. Reset may be repeated.
func Reset(cfg Config, remember func(end Place) (term uint64, err error)) error {
	old := newLog(cfg)
	if err := errors.Join(old.openAnyMark(), old.release()); err != nil {
		return err
	}
	term, err := remember(Place{Index: old.at.index, Term: old.at.term})
	if err != nil {
		return err
	}
	if cfg.File != "" {
		if err := os.Remove(cfg.File); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	b := cfg.Store.NewBatch()
	defer b.Close()
	for _, name := range []string{keyTerm, keyWrites, "LastVoteTerm", "LastVoteCand"} {
		b.Delete(key.Stable(cfg.Group, name))
	}
	var entries storage.Span
	entries.Lo, entries.Hi = key.LogBounds(cfg.Group)
	if err := errors.Join(b.Commit(true), cfg.Store.Excise(entries), cfg.Store.RemoveMark(MarkName(cfg.Group))); err != nil {
		return err
	}
	l, err := Open(cfg)
	if err != nil {
		return err
	}
	return errors.Join(l.SetUint64([]byte(keyTerm), term), l.Close())
}

// Verify reads every entry of a running log, but not the rows of its commands, and returns the first damage.
func (l *Log) Verify() error {
	first, last := l.bounds()
	for index := first; index <= last && last != 0; index++ {
		if err := l.readUnlessClosed(index, l.cfg.Applied(), new(raft.Log), outline); errors.Is(err, storage.ErrCorrupt) {
			return err
		}
	}
	return nil
}
