package store

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
	"github.com/runnel-io/runnel/service/tablesvc/internal/expr"
	"github.com/runnel-io/runnel/stream"
)

const (
	// MaxTransactionBytes limits the items that one call of Write stores.
	MaxTransactionBytes = 4 << 20
	// temporaryLifetime is how long request tokens and tombstones are kept, at least.
	temporaryLifetime = 10 * time.Minute
)

// Errors of Write, after which nothing was applied.
var (
	// ErrRejected means that at least one Write has its Err set.
	ErrRejected = errors.New("a write was rejected")
	// ErrCondition is the Err of a Write whose condition is false.
	ErrCondition   = errors.New("the condition is false")
	ErrTokenReused = errors.New("the request token was used for another request")
	ErrTooLarge    = attr.Invalidf("Transaction payload size cannot exceed 4MB, or 8MB with its index entries and change records")
)

// Action is what a Write does.
type Action uint8

// The actions.
const (
	Put Action = iota
	Update
	Delete
	Check  // only evaluates the condition
	expire // deletes the item if its time to live has passed
)

// Write is one action on one item.
type Write struct {
	Action    Action
	Table     *Table
	Item      attr.Item // the item of a Put, otherwise its key
	Condition *expr.Condition
	Update    *expr.Update

	Result // set by Session.Write
}

// Result is the outcome of a Write.
type Result struct {
	Old, New   attr.Item      // nil if there is no item
	Err        error          // ErrCondition or an *attr.Error
	IndexUnits map[*Index]int // the write capacity used in each index that changed
	Replayed   bool           // an earlier request with the same token did the write

	row       kv.Item
	changedUs int64 // the time in the item's last change record
}

// Token makes a transaction idempotent. The zero Token does not.
type Token struct {
	ID     string
	Digest []byte // of the request
}

// Check returns an error if the write is invalid whatever the table contains.
func (w *Write) Check() error {
	if w.Action == Put {
		return w.Table.checkItem(w.Item)
	}
	if err := w.Table.CheckKey(w.Item); err != nil {
		return err
	}
	for _, name := range w.Update.Attributes() {
		if w.Table.Key.Has(name) {
			return attr.Invalidf(attr.InvalidParameter+"Cannot update attribute %s. This attribute is part of the key", name)
		}
	}
	return nil
}

// Write applies all writes or none, linearizably, and returns once they are synced on a quorum.
//
// It evaluates them again only after a commit has definitely failed. If the outcome of a commit is
// unknown, it returns that error: another attempt could apply an update twice, or find a condition
// false that its own first attempt had falsified.
func (s *Session) Write(ctx context.Context, token Token, writes ...*Write) error {
	keys, err := keysToRead(token, writes)
	if err != nil {
		return err
	}
	turn, err := s.kv.TakeTurn(ctx, s.partition, keys)
	if err != nil {
		return err
	}
	defer turn.Done()
	for used := s.memory.used; ; s.memory.used = used {
		rows, err := s.received(turn.Lookup(ctx, s.definitions()...))
		if err != nil {
			return err
		}
		if len(rows) < len(keys) {
			return ErrTooLarge
		}
		err = s.tryWrite(ctx, token, writes, rows)
		if err != nil && !errors.Is(err, ErrRejected) {
			for _, w := range writes {
				w.Result = Result{} // holds no items while the request waits
			}
		}
		if !isConflict(err) {
			return err
		}
		s.store.Counters.Conflicts.Add(1)
		turn.Lost(ctx)
	}
}

// keysToRead returns the keys of the items, then those of the captured items' tombstones, then the token's.
func keysToRead(token Token, writes []*Write) ([][]byte, error) {
	keys := make([][]byte, len(writes))
	for i, w := range writes {
		if err := w.Check(); err != nil {
			return nil, err
		}
		keys[i] = w.Table.rowKey(nil, w.Item)
		if w.Table.Captured() {
			keys = append(keys, tombstoneKey(keys[i]))
		}
	}
	if token.ID != "" {
		keys = append(keys, tokenKey(token.ID))
	}
	return keys, checkDistinct(keys[:len(writes)])
}

// tryWrite makes one attempt. rows is a snapshot of keysToRead, so a rejection, or a write that changes
// nothing, takes effect at that snapshot and needs no commit.
func (s *Session) tryWrite(ctx context.Context, token Token, writes []*Write, rows []kv.Item) error {
	m := s.newMutation(s.definitions()...)
	if err := m.loadItems(writes, rows); err != nil {
		return err
	}
	if token.ID != "" {
		if replayed, err := m.useToken(token.keyed(writes), rows[len(rows)-1]); err != nil || replayed {
			for _, w := range writes {
				w.Replayed = replayed
			}
			return err
		}
	}
	size, rejected := 0, false
	for _, w := range writes {
		if err := ended(ctx); err != nil {
			return err
		}
		w.New, w.Err = w.evaluate(m.now)
		rejected = rejected || w.Err != nil
		if size += w.New.Size(); size > MaxTransactionBytes {
			return ErrTooLarge
		}
	}
	if rejected {
		return ErrRejected
	}
	for _, w := range writes {
		if err := m.apply(ctx, w); err != nil {
			return err
		}
	}
	err := m.commit(ctx)
	if e, ok := errors.AsType[*stream.Error](err); ok && e.Code == stream.CodeLimitExceeded {
		return stream.Errorf(stream.CodeThroughputExceeded, "The table's Kinesis destination is too far behind; repair or disable it: %s", e.Message)
	}
	return err
}

// loadItems gives each write its item's state, and makes the commit conditional on that state.
func (m *mutation) loadItems(writes []*Write, rows []kv.Item) (err error) {
	tombstones := rows[len(writes):]
	for i, w := range writes {
		w.Result = Result{row: rows[i]}
		if w.Old, w.changedUs, err = m.session.decode(w.Table, w.row); err != nil {
			return err
		}
		m.txn.If = append(m.txn.If, unchanged(w.row))
		if !w.Table.Captured() {
			continue
		}
		// An absent item may be created and deleted before the commit without failing its condition.
		// That is harmless, except that change times could go backwards. The tombstone detects it.
		if w.Old == nil {
			if w.changedUs, _, err = splitRow(tombstones[0]); err != nil {
				return err
			}
			m.txn.If = append(m.txn.If, unchanged(tombstones[0]))
		}
		tombstones = tombstones[1:]
	}
	return nil
}

// useToken records a token, or reports that the same request has already been applied.
func (m *mutation) useToken(token Token, row kv.Item) (replayed bool, err error) {
	usedUs, digest, err := splitRow(row)
	switch {
	case err != nil:
		return false, err
	case row.Revision == 0 || outlived(usedUs, m.now):
		m.txn.If = append(m.txn.If, unchanged(row))
		return false, m.put(row.Key, append(rowHeader(m.now.UnixMicro(), len(token.Digest)), token.Digest...))
	case !bytes.Equal(digest, token.Digest):
		return false, ErrTokenReused
	}
	return true, nil
}

func outlived(timeUs int64, now time.Time) bool {
	return now.Sub(time.UnixMicro(timeUs)) > temporaryLifetime
}

// evaluate returns the item that replaces w.Old.
func (w *Write) evaluate(now time.Time) (attr.Item, error) {
	switch {
	case !w.Condition.Match(w.Old):
		return nil, ErrCondition
	case w.Action == Put:
		return w.Item, nil
	case w.Action == Delete, w.Action == expire && w.Table.expired(w.Old, now):
		return nil, nil
	case w.Action != Update, w.Old == nil && !w.Update.CreatesItem():
		return w.Old, nil
	}
	base := w.Old
	if base == nil {
		base = w.Item
	}
	item, err := w.Update.Apply(base)
	if err != nil {
		return nil, err
	}
	return item, w.Table.checkIndexKeys(w.Old, item)
}
