package catalog

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/catalog/internal/partrows"
	"github.com/runnel-io/runnel/internal/lake/partkey"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/stream"
)

var errInjected = stream.Errorf(stream.CodeUnavailable, "injected")

// fixture is a catalog with the table web.clicks. It is also both of that catalog's stores.
type fixture struct {
	*kv.Store
	*shelf
	c *Catalog
	t *testing.T

	enabled, backup bool
	lagging         bool         // a replica of the rows
	scanned         atomic.Int64 // rows
	step            func() error // runs before and after each write, and each listing of documents
}

func simulate(t *testing.T, test func(context.Context, *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{Store: testbroker.Start(t).KV, t: t, enabled: true}
		f.c, f.shelf = newCatalog()
		f.c.cfg.Store, f.c.cfg.Rows = f, f
		must(t, f.c.CreateDatabase(t.Context(), home, DatabaseInput{Name: "web"}))
		must(t, f.c.CreateTable(t.Context(), home, "web", clicks()))
		test(t.Context(), f)
	})
}

func (f *fixture) Enabled(context.Context) (bool, error) { return f.enabled, nil }

func (f *fixture) AwaitBackup(context.Context) error {
	if f.backup {
		return errInjected
	}
	return nil
}

func (f *fixture) CheckReplicated(ctx context.Context, p kv.Partition, revision uint64) error {
	if f.lagging {
		return errInjected
	}
	return f.Store.CheckReplicated(ctx, p, revision)
}

func (f *fixture) around(call func() error) error {
	if f.step == nil {
		return call()
	}
	for _, do := range []func() error{f.step, call, f.step} {
		if err := do(); err != nil {
			return err
		}
	}
	return nil
}

func (f *fixture) Commit(ctx context.Context, p kv.Partition, txn kv.Txn) (revision uint64, err error) {
	err = f.around(func() error { revision, err = f.Store.Commit(ctx, p, txn); return err })
	return revision, err
}

func (f *fixture) SetDocument(ctx context.Context, name string, version uint32, value []byte) error {
	return f.around(func() error { return f.shelf.SetDocument(ctx, name, version, value) })
}

func (f *fixture) Documents(ctx context.Context, prefix string) (all []Document, err error) {
	err = f.around(func() error { all, err = f.shelf.Documents(ctx, prefix); return err })
	return all, err
}

func (f *fixture) Scan(ctx context.Context, p kv.Partition, q kv.Query) (kv.Page, error) {
	page, err := f.Store.Scan(ctx, p, q)
	f.scanned.Add(int64(len(page.Items)))
	return page, err
}

// interrupt runs an operation, calls do at its nth step, and reports whether it had that many.
func (f *fixture) interrupt(n int, do func() error, operation func()) bool {
	f.step = func() error {
		if n--; n != -1 {
			return nil
		}
		return do()
	}
	operation()
	f.step = nil
	return n < 0
}

// recreate replaces the table with one whose keys a, b, c… have the given types.
func (f *fixture) recreate(types ...string) *PartitionSet {
	ctx, in := f.t.Context(), clicks()
	in.PartitionKeys = nil
	for i, kind := range types {
		in.PartitionKeys = append(in.PartitionKeys, Column{Name: string(rune('a' + i)), Type: kind})
	}
	must(f.t, f.c.DeleteTable(ctx, home, "web", "clicks"))
	must(f.t, f.c.CreateTable(ctx, home, "web", in))
	set, err := f.c.OpenPartitions(ctx, home, "web", "clicks")
	must(f.t, err)
	return set
}

// add creates partitions whose values are separated by slashes, and returns how many were new.
func (f *fixture) add(paths ...string) (created int) {
	add := lists.Map(paths, func(path string) Partition { return Partition{Values: strings.Split(path, "/")} })
	failed, err := f.c.CreatePartitions(f.t.Context(), home, "web", "clicks", add)
	for _, err := range append(failed, err) {
		if err != nil {
			want(f.t, err, stream.CodeInUse)
		}
	}
	return len(slices.DeleteFunc(failed, func(err error) bool { return err != nil }))
}

func (f *fixture) list(set *PartitionSet, q PartitionQuery) (paths []string) {
	for {
		resume, err := set.Scan(f.t.Context(), q, func(p Partition, _ int) error {
			paths = append(paths, strings.Join(p.Values, "/"))
			return nil
		})
		must(f.t, err)
		if q.After = resume; resume == nil {
			return paths
		}
	}
}

func (f *fixture) expect(set *PartitionSet, paths ...string) {
	f.t.Helper()
	if got := f.list(set, PartitionQuery{}); !slices.Equal(got, paths) {
		f.t.Fatalf("got the partitions %.20q, want %.20q", got, paths)
	}
}

func (f *fixture) expectStored(pages, tablesInRows int) {
	f.t.Helper()
	documents, _ := f.shelf.Documents(f.t.Context(), allPages)
	if ids, err := partrows.IDs(f.t.Context(), f); err != nil || len(documents) != pages || len(ids) != tablesInRows {
		f.t.Fatalf("got %d pages and rows of %v (%v), want %d and %d tables", len(documents), ids, err, pages, tablesInRows)
	}
}

func randomExpression(r *rand.Rand, operands []string, depth int) string {
	pick := func(from ...string) string { return from[r.IntN(len(from))] }
	if depth > 0 {
		return pick("", "", "", "NOT") + "(" + randomExpression(r, operands, depth-1) + pick(" AND ", " AND ", " OR ") + randomExpression(r, operands, r.IntN(depth)) + ")"
	}
	form := pick("= X", "= X", "< X", "<= X", "> X", ">= X", "<> X", "IN (X, Y)", "BETWEEN X AND Y", "IS NULL", "IS NOT NULL", "LIKE '1%'", "LIKE '0_'")
	return pick("a ", "b ", "c ") + strings.NewReplacer("X", "'"+pick(operands...)+"'", "Y", "'"+pick(operands...)+"'").Replace(form)
}

func TestSkippingFindsWhatFilteringFinds(t *testing.T) {
	plain := []string{"0", "1", "01", "2", "9", "09", "10", "010", "11", "19", "99", "100", "101", "999999999999999999", partkey.Null}
	numbers := slices.Concat(plain, []string{"-1", "+2", "1.0", "1.5", "9223372036854775807", "0000000000000000000002"})
	anything := slices.Concat(numbers, []string{"1\x00", "1\x01", "é", "2026-01-02"})
	simulate(t, func(_ context.Context, f *fixture) {
		for seed, values := range [][]string{plain, plain, numbers, anything} {
			r, types := rand.New(rand.NewPCG(uint64(seed), 0)), []string{"int", "string", "bigint", "decimal(9,2)"}
			set, paths := f.recreate(types[seed%2:][:3]...), make([]string, 300)
			for i := range paths {
				paths[i] = values[r.IntN(len(values))] + "/" + values[r.IntN(len(values))] + "/" + values[r.IntN(len(values))]
			}
			f.add(paths...)
			slices.SortFunc(paths, func(a, b string) int { return slices.Compare(strings.Split(a, "/"), strings.Split(b, "/")) })
			paths = slices.Compact(paths)
			for range 150 {
				expression := randomExpression(r, numbers, r.IntN(3))
				q, err := ParseQuery(expression, set.Table.PartitionKeys)
				must(f.t, err)
				q.ValuesOnly, q.BudgetBytes = true, r.IntN(2)
				wanted := slices.DeleteFunc(slices.Clone(paths), func(path string) bool { return !q.Filter(strings.Split(path, "/")) })
				if got := f.list(set, q); !slices.Equal(got, wanted) {
					f.t.Fatalf("seed %d, %s:\n got %q\nwant %q", seed, expression, got, wanted)
				}
			}
		}
	})
}

func TestScansReadFewRows(t *testing.T) {
	simulate(t, func(ctx context.Context, f *fixture) {
		set, paths := f.recreate("string", "int"), []string{"eu/" + partkey.Null, "eu/7.0"}
		for n := range 2000 {
			paths = append(paths, fmt.Sprint("eu/", n), fmt.Sprint("us/", n))
		}
		f.add(paths...)
		must(f.t, single(set.Delete(ctx, [][]string{{"eu", "7.0"}}))) // its spelling must stop slowing scans
		for expression, count := range map[string]int{
			"a = 'us' AND b = 7": 1, "b = 1500": 2, "b BETWEEN 998 AND 1001": 8, "b < 2": 4, "b IN (5, 1700)": 4,
			"a LIKE 'x%'": 0, "b IS NULL": 1, "a = 'eu' AND b = 3 OR a = 'us' AND b = 800": 2,
		} {
			q, err := ParseQuery(expression, set.Table.PartitionKeys)
			must(f.t, err)
			f.scanned.Store(0)
			if got := f.list(set, q); len(got) != count || f.scanned.Load() > 200 {
				f.t.Errorf("%s: read %d rows to find %q", expression, f.scanned.Load(), got)
			}
		}
	})
}

// inPages returns a table with the partitions 1, 2 and 3, whose pages need two transactions to copy.
func (f *fixture) inPages() *PartitionSet {
	set := f.recreate("int")
	f.enabled = false
	f.add("1", "2", "3")
	for _, value := range []string{"1", "2"} {
		p := Partition{Values: []string{value}, Parameters: map[string]string{"padding": strings.Repeat("x", importBytes/2)}}
		must(f.t, f.c.UpdatePartition(f.t.Context(), home, "web", "clicks", p))
	}
	return set
}

func TestMigrationResumesAfterEveryStep(t *testing.T) {
	simulate(t, func(ctx context.Context, f *fixture) {
		statistics := Statistics{"a": json.RawMessage("7")}
		for n, more := 0, true; more; n++ {
			set := f.inPages()
			must(f.t, f.c.SetStatistics(ctx, home, "web", "clicks", []string{"3"}, statistics))
			f.enabled = true
			more = f.interrupt(n, func() error { return errInjected }, func() { _ = f.c.Migrate(ctx) })
			f.expect(set, "1", "2", "3")
			must(f.t, single(set.Delete(ctx, [][]string{{"1"}})))
			must(f.t, f.c.Migrate(ctx))
			f.expect(set, "2", "3")
			f.expectStored(0, 1)
			if e, err := set.getOne(ctx, []string{"3"}); err != nil || !reflect.DeepEqual(e.Statistics, statistics) || e.Partition.CreationTime != 1000 {
				f.t.Fatalf("step %d: got %+v, %v", n, e, err)
			}
		}
	})
}

// Another node finalizes, migrates and writes at each step of this node's calls.
func TestMigrationOvertakesEveryStep(t *testing.T) {
	simulate(t, func(ctx context.Context, f *fixture) {
		f.c.cfg.Now = time.Now
		overtake := func() error {
			f.enabled = true
			must(f.t, f.c.DeletePartition(ctx, home, "web", "clicks", []string{"1"}))
			return f.c.Migrate(ctx)
		}
		for n := 0; ; n++ {
			set := f.inPages()
			time.Sleep(time.Second) // so that a second partition 3 differs from the first
			reached := f.interrupt(n, overtake, func() {
				if f.add("4", "3") != 1 {
					f.t.Errorf("step %d: want exactly one new partition", n)
				}
				must(f.t, single(set.Delete(ctx, [][]string{{"3"}})))
				if got := f.list(set, PartitionQuery{After: []string{"1"}}); !slices.Equal(got, []string{"2", "4"}) {
					f.t.Errorf("step %d: read %q", n, got)
				}
				f.enabled = true
				must(f.t, f.c.Migrate(ctx))
			})
			if !reached {
				return
			}
			f.expect(set, "2", "4")
			f.expectStored(0, 1)
		}
	})
}

func TestPagesStayForABackupOrALaggingReplica(t *testing.T) {
	simulate(t, func(ctx context.Context, f *fixture) {
		f.inPages()
		must(f.t, f.c.Migrate(ctx))
		f.expectStored(3, 0)
		f.enabled, f.backup = true, true
		want(f.t, f.c.Migrate(ctx), stream.CodeUnavailable)
		for range 2 { // the second caller finds the row
			want(f.t, f.c.AddPartition(ctx, home, "web", "clicks", []string{"4"}, ""), stream.CodeUnavailable)
		}
		f.backup, f.lagging = false, true
		want(f.t, f.c.Migrate(ctx), stream.CodeUnavailable)
		f.expectStored(3, 1)
	})
}

func TestValuesTooLongForARow(t *testing.T) {
	simulate(t, func(ctx context.Context, f *fixture) {
		long := strings.Repeat("x", 2*kv.MaxKeyBytes)
		want(f.t, f.c.AddPartition(ctx, home, "web", "clicks", []string{long}, ""), stream.CodeValidation)
		set := f.recreate("string")
		f.enabled = false
		f.add(long)
		f.enabled = true
		must(f.t, f.c.Migrate(ctx))
		f.add("1")
		f.expect(set, "1", long)
	})
}

func TestOneOfManyWritersCreatesAPartition(t *testing.T) {
	simulate(t, func(_ context.Context, f *fixture) {
		set := f.inPages()
		f.enabled = true
		var writers sync.WaitGroup
		var created atomic.Int64
		for range 6 {
			writers.Go(func() { created.Add(int64(f.add("3", "4", "4", "5"))) })
		}
		writers.Wait()
		f.expect(set, "1", "2", "3", "4", "5")
		if created.Load() != 2 {
			f.t.Errorf("%d creations succeeded, want 2", created.Load())
		}
	})
}

func TestRowsGoWithTheirTable(t *testing.T) {
	simulate(t, func(ctx context.Context, f *fixture) {
		old := f.recreate("int")
		f.add("1")
		want(f.t, f.c.UpdateTable(ctx, home, "web", clicks(), Update{}), stream.CodeInvalidArgument)
		var current *PartitionSet
		_, err := old.Scan(ctx, PartitionQuery{}, func(Partition, int) error {
			current = f.recreate("int")
			return nil
		})
		want(f.t, err, stream.CodeNotFound)
		f.expectStored(0, 0)

		must(f.t, single(old.create(ctx, []Partition{{Values: []string{"2"}}}))) // a writer that missed the deletion
		f.add("3")
		f.expect(old, "2")
		f.c.cfg.Now = time.Now
		must(f.t, f.c.Sweep(ctx))
		f.c.cfg.Now = func() time.Time { return time.Now().Add(orphanGrace) }
		must(f.t, f.c.Sweep(ctx))
		f.expectStored(0, 1)
		f.expect(current, "3")
		must(f.t, f.c.DeleteDatabase(ctx, home, "web"))
		f.expectStored(0, 0)
	})
}
