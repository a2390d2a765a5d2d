package app

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"strings"
	"sync"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/stream"
)

const (
	// MaxPerAccount limits the applications of an account in all regions together.
	MaxPerAccount = 1000
	// maxDefinitionBytes leaves room in the row for tags and the run, so that whatever can be
	// created can also be started.
	maxDefinitionBytes = 896 << 10
	maxReasonBytes     = 2048
)

// Store keeps applications. It is safe for concurrent use, and its reads are linearizable.
type Store struct {
	kv *kv.Store

	mu      sync.Mutex
	changed chan struct{}
}

// NewStore returns the applications in a key-value store.
func NewStore(store *kv.Store) *Store { return &Store{kv: store, changed: make(chan struct{})} }

// Changed returns a channel that is closed after the next write through this node.
func (s *Store) Changed() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.changed
}

// Revision returns a number that rises with every write through any node. It is 0 if no
// application was ever created.
func (s *Store) Revision(ctx context.Context) (uint64, error) {
	item, err := s.kv.Get(ctx, Partition, []byte(changesKey))
	return item.Revision, err
}

// Get returns an application, or an error with stream.CodeNotFound.
func (s *Store) Get(ctx context.Context, k Key) (*Application, error) {
	items, err := s.kv.Lookup(ctx, Partition, [][]byte{k.summaryKey(), k.detailKey()})
	if err != nil {
		return nil, err
	}
	return decodeApplication(k, items[0], items[1])
}

// All returns the applications of all realms.
func (s *Store) All(ctx context.Context) (all []Summary, err error) {
	for q := (&kv.Query{Range: kv.Prefix([]byte(summaryPrefix))}); q != nil && err == nil; {
		all, q, err = s.appendPage(ctx, all, *q)
	}
	return all, err
}

// List returns up to limit applications of a realm whose names follow after, in name order.
func (s *Store) List(ctx context.Context, of stream.Realm, after string, limit int) (page []Summary, more bool, err error) {
	names := kv.Prefix(Key{Realm: of}.summaryKey())
	names.Start = append(Key{of, after}.summaryKey(), 0)
	page, next, err := s.appendPage(ctx, nil, kv.Query{Range: names, MaxItems: limit})
	return page, next != nil, err
}

func (s *Store) appendPage(ctx context.Context, to []Summary, q kv.Query) ([]Summary, *kv.Query, error) {
	page, err := s.kv.Scan(ctx, Partition, q)
	if err != nil {
		return nil, nil, err
	}
	for _, item := range page.Items {
		var summary Summary
		if err := decodeRow(item, &summary); err != nil {
			return nil, nil, err
		}
		to = append(to, summary)
	}
	return to, page.Next, nil
}

// Create assigns an ID to a new application and stores it.
func (s *Store) Create(ctx context.Context, a *Application) error {
	a.ID = strings.ToLower(rand.Text())
	return s.transact(ctx, [][]byte{a.summaryKey(), a.countKey()}, func(items []kv.Item) (kv.Txn, error) {
		if items[0].Revision != 0 {
			return kv.Txn{}, stream.Errorf(stream.CodeInUse, "Application %s already exists.", a.Name)
		}
		if items[1].Counter() >= MaxPerAccount {
			return kv.Txn{}, stream.Errorf(stream.CodeLimitExceeded, "Account %s has reached the limit of %d applications.", a.Realm.Account, MaxPerAccount)
		}
		txn, err := putApplication(a)
		txn.Add = []kv.Add{{Key: a.countKey(), Delta: 1}}
		return txn, err
	})
}

// Update applies edit to an application atomically and returns the result. It calls edit again,
// with a fresh copy, if another write came first. An error from edit changes nothing.
func (s *Store) Update(ctx context.Context, k Key, edit func(*Application) error) (*Application, error) {
	var a *Application
	err := s.transact(ctx, [][]byte{k.summaryKey(), k.detailKey()}, func(items []kv.Item) (_ kv.Txn, err error) {
		if a, err = decodeApplication(k, items[0], items[1]); err != nil {
			return kv.Txn{}, err
		}
		if err := edit(a); err != nil {
			return kv.Txn{}, err
		}
		return putApplication(a)
	})
	if err != nil {
		return nil, err
	}
	return a, nil
}

func putApplication(a *Application) (kv.Txn, error) {
	definition, err := encodeRow(a.Definition)
	if err != nil {
		return kv.Txn{}, err
	}
	if len(definition) > maxDefinitionBytes {
		return kv.Txn{}, stream.Errorf(stream.CodeInvalidArgument, "The application's code and schemas take %d bytes as JSON; the limit is %d.", len(definition), maxDefinitionBytes)
	}
	detail, err := encodeRow(detailRow{a, rand.Text()})
	if err != nil {
		return kv.Txn{}, err
	}
	summary, err := encodeRow(a.Summary)
	return kv.Txn{Put: []kv.Put{{Key: a.detailKey(), Value: detail}, {Key: a.summaryKey(), Value: summary}}}, err
}

// Started moves a STARTING or UPDATING application to RUNNING.
//
// Like Stopped and Remove, it does nothing if the application is in another state, or no longer has
// the ID and generation of seen. All three are safe to repeat after any error.
func (s *Store) Started(ctx context.Context, seen Summary) error {
	return s.complete(ctx, seen, func(now Summary) (kv.Txn, error) {
		if now.Status != Starting && now.Status != Updating {
			return kv.Txn{}, nil
		}
		now.Status = Running
		return putSummary(now)
	})
}

// Stopped moves a STOPPING or active application to READY. reason is empty if a user stopped it.
func (s *Store) Stopped(ctx context.Context, seen Summary, reason string) error {
	return s.complete(ctx, seen, func(now Summary) (kv.Txn, error) {
		if now.Status != Stopping && !now.Status.Active() {
			return kv.Txn{}, nil
		}
		now.Status, now.StopReason = Ready, strings.ToValidUTF8(reason[:min(len(reason), maxReasonBytes)], "")
		return putSummary(now)
	})
}

// Remove deletes a DELETING application. The caller must have deleted its checkpoints.
func (s *Store) Remove(ctx context.Context, seen Summary) error {
	return s.complete(ctx, seen, func(now Summary) (kv.Txn, error) {
		if now.Status != Deleting {
			return kv.Txn{}, nil
		}
		return kv.Txn{Delete: [][]byte{now.summaryKey(), now.detailKey()}, Add: []kv.Add{{Key: now.countKey(), Delta: -1}}}, nil
	})
}

func putSummary(s Summary) (kv.Txn, error) {
	row, err := encodeRow(s)
	return kv.Txn{Put: []kv.Put{{Key: s.summaryKey(), Value: row}}}, err
}

func (s *Store) complete(ctx context.Context, seen Summary, next func(Summary) (kv.Txn, error)) error {
	return s.transact(ctx, [][]byte{seen.summaryKey()}, func(items []kv.Item) (kv.Txn, error) {
		if items[0].Revision == 0 {
			return kv.Txn{}, nil
		}
		var now Summary
		if err := decodeRow(items[0], &now); err != nil || now.ID != seen.ID || now.Generation != seen.Generation {
			return kv.Txn{}, err
		}
		return next(now)
	})
}

// transact reads keys and commits what build returns, on the condition that they are unchanged.
func (s *Store) transact(ctx context.Context, keys [][]byte, build func([]kv.Item) (kv.Txn, error)) error {
	turn, err := s.kv.TakeTurn(ctx, Partition, keys)
	if err != nil {
		return err
	}
	defer turn.Done()
	for {
		items, err := turn.Lookup(ctx)
		if err != nil {
			return err
		}
		txn, err := build(items)
		if err != nil || len(txn.Put)+len(txn.Delete) == 0 {
			return err
		}
		for i, item := range items {
			txn.If = append(txn.If, kv.Condition{Key: keys[i], Revision: item.Revision})
		}
		txn.Add = append(txn.Add, kv.Add{Key: []byte(changesKey), Delta: 1})
		err = s.commit(ctx, txn)
		if _, lost := errors.AsType[*kv.ConditionError](err); !lost {
			return err
		}
		turn.Lost(ctx)
	}
}

// commit tries to resolve an unknown outcome, because an SDK would repeat the request and be told
// that its own change is a conflict. Repeating txn is safe: its writes falsify its conditions.
func (s *Store) commit(ctx context.Context, txn kv.Txn) error {
	defer s.notify()
	_, err := s.kv.Commit(ctx, Partition, txn)
	if err == nil || !kv.OutcomeUnknown(err) {
		return err
	}
	if _, again := s.kv.Commit(ctx, Partition, txn); again == nil {
		return nil
	}
	if len(txn.Put) > 0 {
		if item, readErr := s.kv.Get(ctx, Partition, txn.Put[0].Key); readErr == nil && bytes.Equal(item.Value, txn.Put[0].Value) {
			return nil
		}
	}
	return err
}

func (s *Store) notify() {
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.changed)
	s.changed = make(chan struct{})
}
