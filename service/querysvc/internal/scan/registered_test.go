//go:build integration

package scan

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/service/querysvc/internal/duckdb"
	"github.com/runnel-io/runnel/service/querysvc/internal/partition"
)

// A bound must include whatever DuckDB finds, and should exclude the first value of each list.
func TestBoundsAgreeWithDuckDB(t *testing.T) {
	f := newFixture(t, duckdb.Config{})
	numbers := []string{"500", "7", "07", "+7", "7.0", "6.6", " 7", "-7", "10", "1e1", partition.Null}
	days := []string{"1999-01-01", "2026-03-04", "2026-3-4", "2026/03/04", "2026-03-04 05:00:00", "2026-03-03 24:00:00", "2026-03-05", partition.Null}
	for _, c := range []struct {
		kind             string
		values           []string
		bounded, further string
	}{
		{"INTEGER", numbers, "k = 7; k = '07'; 8 > k; k BETWEEN 7 AND 5 + 5; k IN (7, 10); k = 7 OR k = -7", "k < 7.5; k IN (7, NULL); k = '6.6'; k <> 7"},
		{"VARCHAR", numbers, "k = '7'; k = 7; k IN ('7', 10); k < '5'; k > '500'", "k = 7.0; k IS NULL"},
		{"VARCHAR", []string{"a", "B", "b"}, "k = lower('B')", "k = 'b' COLLATE NOCASE"},
		{"VARCHAR", days, "k = '2026-03-04'; k = DATE '2026-03-04'; CAST(k AS DATE) > DATE '2026-03-05' - 2; date(k) = '2026-03-04'", "k LIKE '2026%'"},
		{"DATE", days, "k = '2026-03-04'; k > DATE '2026-03-05' - INTERVAL 1 HOUR; k > now() - INTERVAL 20 YEAR", "k = '2026-3-4'; k < DATE 'infinity'"},
		{"TIMESTAMP", days, "k = DATE '2026-03-04'; k > '2026-03-04 01:00:00'; k::DATE = '2026-03-04'", "k < TIMESTAMP '2026-03-04 06:00:00'"},
	} {
		keys := []partition.Key{{Name: "k", Type: c.kind}}
		for condition := range strings.SplitSeq(c.bounded+"; "+c.further, "; ") {
			q, err := f.Session.Parse(t.Context(), "SELECT * FROM t WHERE "+condition, nil)
			must(t, err)
			bound, err := partition.Bound(t.Context(), f.Session, keys, q.Tables[0].Conjuncts)
			must(t, err)
			kept, err := partition.Prune(t.Context(), f.Session, keys, q.Tables[0].Conjuncts, c.values, func(v string, _ int) string { return v })
			must(t, err)
			excluded := func(v string) bool { return bound.Skip([]string{v}, nil) != nil }
			if i := slices.IndexFunc(kept, excluded); i >= 0 {
				t.Errorf("%s %s: the bound excludes %q", c.kind, condition, kept[i])
			}
			if slices.Contains(strings.Split(c.bounded, "; "), condition) && !excluded(c.values[0]) {
				t.Errorf("%s %s: the bound includes %q", c.kind, condition, c.values[0])
			}
		}
	}
}

func TestMorePartitionsThanAQueryMayRead(t *testing.T) {
	f := newFixture(t, duckdb.Config{})
	f.define("t", "json", "a int\nkey k int")
	for k := range maxFolders + 1 {
		f.Partitions = append(f.Partitions, catalog.Partition{Values: []string{strconv.Itoa(k)}})
	}
	for _, k := range []string{"0", "1", "50000", "100000"} {
		f.put(t, "k="+k+"/object", []byte(`{"a": 1}`))
	}
	f.expect(t, "SELECT k FROM t WHERE k % 50000 = 0 ORDER BY k", "0\n50000\n100000")
	if _, err := f.query(t, "SELECT k FROM t", false); err == nil || !strings.Contains(err.Error(), "more than 100000 partitions") {
		t.Errorf("got %v, want the limit", err)
	}
}
