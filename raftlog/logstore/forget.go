package logstore

import (
	"encoding/binary"
	"errors"

	"github.com/runnel-io/runnel/internal/lib/fault"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

// Place is where an entry is in a log.
type Place struct{ Index, Term uint64 }

// Before tells whether a log that ends at p is less up to date than one that ends
// at o.
func (p Place) Before(o Place) bool { return p.Term < o.Term || p.Term == o.Term && p.Index < o.Index }

// Forget removes the entries of a group that is not open and keeps its log in the
// store, and with them whatever more adds to the same synced batch; more is told
// where the log ends. Term and vote stay, if they can be read: a vote that was given
// must not be given again. It may be repeated.
func Forget(store *storage.Store, group uint32, more func(b *storage.Batch, end Place)) (err error) {
	l := newLog(Config{Group: group, Store: store})
	if err := l.openAnyMark(); err != nil {
		return errors.Join(err, l.release())
	}
	defer func() { err = errors.Join(err, l.release()) }()
	rows := &rowLog{store: store, group: group}
	l.back = rows
	lost := l.loadStable() != nil || l.term.Load() < l.at.term || l.writes < l.at.writes
	term := max(l.term.Load(), l.at.term)
	end, err := rows.end(term)
	if err != nil && !errors.Is(err, storage.ErrCorrupt) {
		return err
	}
	if err != nil || end.Index < l.at.index { // its end is damaged or lost: it went as far as was vouched for
		end = Place{Index: l.at.index, Term: term}
	}
	if lost {
		return l.forgetAll(term, end, more)
	}
	// First: a crash in between must not make what is left look damaged.
	if err := l.vouch(watermark{term: l.at.term, writes: l.at.writes}, true); err != nil {
		return err
	}
	l.pass(fault.EraseLowered)
	b := store.NewBatch()
	defer b.Close()
	b.DeleteRange(key.LogBounds(group))
	more(b, end)
	return b.Commit(true)
}

// forgetAll is Forget for a replica that has lost its term or vote. Only the watermark knows its term and
// where its log ended, so that is lowered last. Until then the replica stays damaged.
func (l *Log) forgetAll(term uint64, end Place, more func(b *storage.Batch, end Place)) error {
	b := l.cfg.Store.NewBatch()
	defer b.Close()
	b.DeleteRange(key.LogBounds(l.cfg.Group))
	b.DeleteRange(key.StableBounds(l.cfg.Group))
	k := key.Stable(l.cfg.Group, keyTerm)
	b.Set(k, sealStable(k, binary.BigEndian.AppendUint64(nil, term)))
	more(b, end)
	if err := b.Commit(true); err != nil {
		return err
	}
	return l.vouch(watermark{term: term}, true)
}

// Unvouch takes back all that the watermark of a group that is not open says, before another log
// is put in its place.
func Unvouch(store *storage.Store, group uint32) error {
	l := newLog(Config{Group: group, Store: store})
	err := l.openAnyMark()
	if err == nil {
		err = l.vouch(watermark{}, true)
	}
	return errors.Join(err, l.release())
}

// openAnyMark opens the mark of a log that is to go. One that is damaged says nothing.
func (l *Log) openAnyMark() error {
	_, err := l.openMark()
	if !errors.Is(err, storage.ErrCorrupt) {
		return err
	}
	if l.mark != nil { // it is a mark, but no watermark
		return nil
	}
	if err := l.cfg.Store.RemoveMark(MarkName(l.cfg.Group)); err != nil {
		return err
	}
	_, err = l.openMark()
	return err
}

// end is where the log ends. The term of an entry that can not be read is taken to be
// the latest that the group has known.
func (p *rowLog) end(term uint64) (end Place, err error) {
	it, err := p.store.NewIter(key.LogBounds(p.group))
	if err != nil {
		return Place{}, err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	if !it.Last() {
		return Place{}, it.Error()
	}
	_, end.Index, err = key.ParseLog(it.Key())
	if err != nil {
		return Place{}, damaged("log: %w", err)
	}
	h, err := decodeHeader(it.Key(), it.Value())
	if end.Term = h.log.Term; err != nil || h.log.Index != end.Index {
		end.Term = term
	}
	return end, nil
}
