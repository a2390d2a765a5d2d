package raftlog

import (
	"errors"
	"fmt"

	"github.com/runnel-io/runnel/raftlog/logstore"
	"github.com/runnel-io/runnel/raftlog/snapshot"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

// Adopt replaces what one store has of a data group by the replica in another, all or nothing: log,
// term and state. Only what is suspect goes before. Neither node runs. The copy has the votes of another node, so nothing but
// Recover may follow. It may be repeated.
func Adopt(store, from *storage.Store, id GroupID, sm StateMachine, suspect bool) error {
	if err := adopt(store, from, id, sm, suspect); err != nil {
		return fmt.Errorf("copy group %d: %w", id, err)
	}
	return nil
}

func adopt(store, from *storage.Store, id GroupID, sm StateMachine, suspect bool) (err error) {
	tables, err := store.NewTables(fmt.Sprint("adopted-", id))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, tables.Discard()) }()
	var log, stable storage.Span
	log.Lo, log.Hi = key.LogBounds(id)
	stable.Lo, stable.Hi = key.StableBounds(id)
	for _, span := range append([]storage.Span{log, stable}, sm.Spans()...) {
		if err := copySpan(tables, from, span); err != nil {
			return err
		}
	}
	if err := tables.Finish(); err != nil {
		return err
	}
	if suspect {
		if err := condemn(store, id); err != nil {
			return err
		}
	}
	if err := logstore.Unvouch(store, id); err != nil {
		return err
	}
	return store.Ingest(tables, storage.Span{})
}

// condemn removes the tables of a replica. It is marked first, until the ingest: without log and
// watermark it would look like one that has just got a snapshot.
func condemn(store *storage.Store, id GroupID) error {
	b := store.NewBatch()
	defer b.Close()
	snapshot.PutSuspect(b, id)
	if err := b.Commit(true); err != nil {
		return err
	}
	return excise(store, id)
}

func copySpan(to *storage.Tables, from *storage.Store, span storage.Span) (err error) {
	if err := to.Clear(span.Lo, span.Hi); err != nil {
		return err
	}
	it, err := from.NewIter(span.Lo, span.Hi)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	for ok := it.First(); ok; ok = it.Next() {
		v, err := it.ValueAndErr()
		if err != nil {
			return err
		}
		if err := to.Set(it.Key(), v); err != nil {
			return err
		}
	}
	return it.Error()
}
