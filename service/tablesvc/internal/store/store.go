// Package store keeps tables in the replicated key-value store: definitions, items, indexes, expiry
// and change records.
//
// All tables of an account and region share one partition. A write reads its items, evaluates its
// expressions, and commits items, index entries, counters and change records in one transaction, on
// the condition that the items and the table definitions are unchanged. See docs/internals/formats/tables.md
// and docs/internals/design/kv.md#tables.
package store

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/auth/recent"
	"github.com/runnel-io/runnel/internal/aws/envelope"
	"github.com/runnel-io/runnel/internal/aws/unkept"
	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
	"github.com/runnel-io/runnel/stream"
)

const cachedDefinitions = 256

// Config is what a Store needs. All fields are required.
type Config struct {
	KV *kv.Store
	// Regions, unless nil, restricts where tables are created.
	Regions caps.RegionCheck
	// DescribeStream describes a stream by its full name.
	DescribeStream func(ctx context.Context, name string) (stream.StreamInfo, error)
	Home           stream.Realm
	// Keys and RequireVersion are needed only for encrypted tables.
	Keys           *envelope.Keys
	RequireVersion func(ctx context.Context, version uint32, feature string) error
	// Unkept accepts the settings that are not honored. It may be nil.
	Unkept *unkept.Registry
	// Memory limits the items that requests in progress hold. If it is nil, MemoryBytes does.
	Memory      *memory.Plan
	MemoryBytes int64
	Now         func() time.Time
	Logger      *slog.Logger
}

// Store is a node's access to all tables. It is safe for concurrent use.
type Store struct {
	Counters Counters

	cfg           Config
	definitions   recent.Map[tableName, *Table] // may be stale; nil for a deleted table
	memory        *pools
	captures      atomic.Pointer[[]CaptureStatus]
	lastLeases    lastLeases
	locatedLeases locatedLeases
}

// Counters count what this node has done since it started.
type Counters struct {
	Read, Written, Conflicts, Expired, Backfilled, Captured, Skipped atomic.Int64
}

type tableName struct {
	partition kv.Partition
	name      string
}

// New returns a Store. Its background work needs [Store.Run].
func New(cfg Config) *Store {
	return &Store{cfg: cfg, definitions: recent.Map[tableName, *Table]{Size: cachedDefinitions}, memory: newPools(cfg.Memory, cmp.Or(cfg.MemoryBytes, 32<<20))}
}

// partitionOf does not spell out the home realm, so that its tables, like its streams, follow a change
// of the cluster's account or region.
func (s *Store) partitionOf(realm stream.Realm) kv.Partition {
	if realm == s.cfg.Home {
		return registry + "/home"
	}
	return registry + kv.Partition("/"+realm.Account+"/"+realm.Region)
}

func (s *Store) realmOf(p kv.Partition) stream.Realm {
	if parts := strings.SplitN(string(p), "/", 3); len(parts) == 3 {
		return stream.Realm{Account: parts[1], Region: parts[2]}
	}
	return s.cfg.Home
}

// Session serves one request in one account and region. It is not safe for concurrent use.
type Session struct {
	Realm stream.Realm

	store     *Store
	kv        *kv.Store
	partition kv.Partition
	memory    reservation

	tables    []*Table // that the current attempt relies on
	usedCache bool     // one of tables came from the cache
	skipCache bool
}

// Session begins a session. Close it when the items that it returned are no longer needed.
func (s *Store) Session(realm stream.Realm) *Session {
	return &Session{
		Realm: realm, store: s, kv: s.cfg.KV, partition: s.partitionOf(realm),
		memory: reservation{pools: s.memory},
	}
}

// Close releases the session's memory.
func (s *Session) Close() { s.memory.release() }

var errStale = errors.New("the definition of the table has changed")

// Do calls attempt, and calls it again if it failed because a table's definition was out of date or
// because it has to wait for memory. Table, Get, Read and Write must be called inside Do. An attempt
// must return their errors, and must not fail after a successful Write.
func (s *Session) Do(ctx context.Context, attempt func() error) error {
	for {
		s.tables, s.usedCache, s.memory.used = s.tables[:0], false, 0
		err := attempt()
		if err == nil {
			return nil
		}
		_, invalid := errors.AsType[*attr.Error](err) // also the error of a key that the table may have replaced
		switch {
		case errors.Is(err, errNeedsMemory):
			if err := s.memory.wait(ctx); err != nil {
				return err
			}
		case errors.Is(err, errStale), invalid && s.usedCache: // the request may be valid for a newer definition
			s.skipCache = true
		default:
			return err
		}
		if err := ended(ctx); err != nil {
			return err
		}
	}
}

// ended returns an error if ctx has ended. It must not be called after a commit.
func ended(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return stream.Wrap(stream.CodeUnavailable, err, "the request ended before it was served; nothing was applied")
	}
	return nil
}

// Table returns a definition for Get, Read and Write, which verify that it is current.
func (s *Session) Table(ctx context.Context, name string) (t *Table, err error) {
	for _, t := range s.tables {
		if t.Name == name {
			return t, nil
		}
	}
	if t, _ = s.store.definitions.Get(tableName{s.partition, name}); t != nil && !s.skipCache {
		s.usedCache = true
	} else if t, err = s.Describe(ctx, name); err != nil {
		return nil, err
	}
	if t, err = s.unlock(ctx, t); err != nil {
		return nil, err
	}
	s.tables = append(s.tables, t)
	return t, nil
}

// definitions returns the conditions that the attempt's tables are unchanged.
func (s *Session) definitions() []kv.Condition {
	conditions := make([]kv.Condition, len(s.tables), len(s.tables)+1)
	for i, t := range s.tables {
		conditions[i] = t.unchanged()
	}
	return conditions
}

func isConflict(err error) bool {
	_, ok := errors.AsType[*kv.ConditionError](err)
	return ok
}

// received checks the result of a read whose conditions were the definitions, and counts its memory.
func (s *Session) received(rows []kv.Item, err error) ([]kv.Item, error) {
	if isConflict(err) {
		return nil, errStale
	}
	if err != nil {
		return nil, err
	}
	return rows, s.memory.use(rowsMemory(rows))
}

// decode is decodeItem for an item that the session keeps.
func (s *Session) decode(t *Table, row kv.Item) (attr.Item, int64, error) {
	item, timeUs, err := t.decodeItem(row)
	if err != nil {
		return nil, 0, err
	}
	return item, timeUs, s.memory.use(itemMemory(row, item))
}

// eachPage calls f with the rows of a range, a page at a time.
func eachPage(ctx context.Context, from *kv.Store, p kv.Partition, r kv.Range, f func([]kv.Item) error) error {
	for q := (&kv.Query{Range: r, MaxItems: 1000}); q != nil; {
		page, err := from.Scan(ctx, p, *q)
		if err != nil {
			return err
		}
		if err := f(page.Items); err != nil {
			return err
		}
		q = page.Next
	}
	return nil
}
