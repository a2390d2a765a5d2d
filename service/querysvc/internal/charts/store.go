package charts

import (
	"cmp"
	"context"
	"slices"

	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/formatgate"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/internal/resource"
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

var charts = resource.Definition[chartRow]{Partition: "query/charts", Kind: "c"}

func accountKey(realm stream.Realm) []byte { return []byte("a/" + realm.Account) }

// Store keeps the charts of all accounts and regions. It is safe for concurrent use.
type Store struct {
	charts resource.Collection[chartRow]
	rows   kvdoc.Partition
	env    *service.Env
}

// NewStore returns the charts in a node's key-value store.
func NewStore(env *service.Env) *Store {
	return &Store{resource.New(env, charts), kvdoc.Partition{Store: env.KV, Name: charts.Partition}, env}
}

// Put stores a chart. Unless createOnly is set, it replaces one with the same name and keeps its position.
func (s *Store) Put(ctx context.Context, realm stream.Realm, c Chart, createOnly bool) error {
	if err := c.Check(); err != nil {
		return err
	}
	if c.needsVersion6() {
		if err := formatgate.Require(ctx, s.env.Broker.Cluster(), "a chart with a map, a warehouse or a column read as a number or time"); err != nil {
			return err
		}
	}
	_, err := s.charts.Change(ctx, realm, c.Name, func(old *chartRow, txn *kv.Txn) (*chartRow, error) {
		if old != nil && createOnly {
			return nil, stream.Errorf(stream.CodeInUse, "a chart named %q already exists", c.Name)
		} else if old != nil {
			return &chartRow{c, old.Position}, nil
		}
		account, err := s.account(ctx, realm, txn)
		if err == nil {
			err = account.add(realm.Region)
		}
		kvdoc.Put(txn, accountKey(realm), account)
		return &chartRow{c, account.LastPosition}, err
	})
	return err
}

// Delete removes a chart, or returns an error with stream.CodeNotFound.
func (s *Store) Delete(ctx context.Context, realm stream.Realm, name string) error {
	if err := CheckName(name); err != nil {
		return err
	}
	_, err := s.charts.Change(ctx, realm, name, func(old *chartRow, txn *kv.Txn) (*chartRow, error) {
		if old == nil {
			return nil, stream.Errorf(stream.CodeNotFound, "no chart in %s is named %q", realm.Region, name)
		}
		account, err := s.account(ctx, realm, txn)
		account.remove(realm.Region)
		kvdoc.Put(txn, accountKey(realm), account)
		return nil, err
	})
	return err
}

// List returns the charts of a realm in the order of their creation.
func (s *Store) List(ctx context.Context, realm stream.Realm) ([]Chart, error) {
	rows, err := s.charts.All(ctx, realm)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(rows, func(a, b *chartRow) int { return cmp.Compare(a.Position, b.Position) })
	return lists.Map(rows, func(row *chartRow) Chart { return row.Chart }), nil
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
