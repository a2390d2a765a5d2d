package charts

import (
	"cmp"
	"context"
	"slices"

	"github.com/runnel-io/runnel/internal/domain/caps"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/stream"
)

const (
	maxPerRegion = 100
	// maxPerAccount is needed because callers can invent regions.
	maxPerAccount = 1000
)

type chartRow struct {
	Chart
	Position uint64 `json:"position"` // orders the dashboard
}

// accountRow is written by every transaction that creates or deletes one of the account's charts.
type accountRow struct {
	LastPosition uint64         `json:"lastPosition"`
	Counts       map[string]int `json:"counts"` // by region
}

func chartKey(realm stream.Realm, name string) []byte { return kvdoc.Key("c", realm, name) }
func accountKey(realm stream.Realm) []byte            { return []byte("a/" + realm.Account) }

// Store keeps the charts of all accounts and regions. It is safe for concurrent use.
type Store struct {
	// Regions, unless nil, restricts where charts are created.
	Regions caps.RegionCheck

	rows kvdoc.Partition
}

// NewStore returns the charts in a key-value store.
func NewStore(store *kv.Store) *Store {
	return &Store{rows: kvdoc.Partition{Store: store, Name: "query/charts"}}
}

// Put stores a chart. Unless createOnly is set, it replaces one with the same name and keeps its position.
func (s *Store) Put(ctx context.Context, realm stream.Realm, c Chart, createOnly bool) error {
	if err := c.Check(); err != nil {
		return err
	}
	key := chartKey(realm, c.Name)
	return s.rows.Update(ctx, func(txn *kv.Txn) error {
		old, err := kvdoc.Get[chartRow](ctx, s.rows, key, txn)
		if err != nil {
			return err
		}
		if old != nil {
			if createOnly {
				return stream.Errorf(stream.CodeInUse, "a chart named %q already exists", c.Name)
			}
			kvdoc.Put(txn, key, chartRow{c, old.Position})
			return nil
		}
		account, err := s.account(ctx, realm, txn)
		if err != nil {
			return err
		}
		if err := s.Regions.Check(realm); err != nil {
			return err
		}
		if err := account.add(realm.Region); err != nil {
			return err
		}
		kvdoc.Put(txn, key, chartRow{c, account.LastPosition})
		kvdoc.Put(txn, accountKey(realm), account)
		return nil
	})
}

// Delete removes a chart, or returns an error with stream.CodeNotFound.
func (s *Store) Delete(ctx context.Context, realm stream.Realm, name string) error {
	if err := CheckName(name); err != nil {
		return err
	}
	key := chartKey(realm, name)
	return s.rows.Update(ctx, func(txn *kv.Txn) error {
		old, err := kvdoc.Get[chartRow](ctx, s.rows, key, txn)
		if err != nil {
			return err
		}
		if old == nil {
			return stream.Errorf(stream.CodeNotFound, "no chart in %s is named %q", realm.Region, name)
		}
		account, err := s.account(ctx, realm, txn)
		if err != nil {
			return err
		}
		account.remove(realm.Region)
		txn.Delete = [][]byte{key}
		kvdoc.Put(txn, accountKey(realm), account)
		return nil
	})
}

// List returns the charts of a realm in the order of their creation.
func (s *Store) List(ctx context.Context, realm stream.Realm) ([]Chart, error) {
	var rows []*chartRow
	for page := (kvdoc.Page{}); ; {
		more, next, err := kvdoc.Documents[chartRow](ctx, s.rows, chartKey(realm, ""), page)
		if err != nil {
			return nil, err
		}
		rows = append(rows, more...)
		if page.After = next; next == "" {
			break
		}
	}
	slices.SortFunc(rows, func(a, b *chartRow) int { return cmp.Compare(a.Position, b.Position) })
	all := make([]Chart, len(rows))
	for i, row := range rows {
		all[i] = row.Chart
	}
	return all, nil
}

func (s *Store) account(ctx context.Context, realm stream.Realm, txn *kv.Txn) (*accountRow, error) {
	row, err := kvdoc.Get[accountRow](ctx, s.rows, accountKey(realm), txn)
	return cmp.Or(row, &accountRow{Counts: map[string]int{}}), err
}

func (a *accountRow) add(region string) error {
	total := 0
	for _, n := range a.Counts {
		total += n
	}
	if a.Counts[region] >= maxPerRegion || total >= maxPerAccount {
		return stream.Errorf(stream.CodeInvalidArgument, "an account can have %d charts in a region and %d in all; delete one first", maxPerRegion, maxPerAccount)
	}
	a.Counts[region]++
	a.LastPosition++
	return nil
}

func (a *accountRow) remove(region string) {
	if a.Counts[region]--; a.Counts[region] <= 0 {
		delete(a.Counts, region)
	}
}
