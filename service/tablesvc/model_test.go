package tablesvc_test

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
)

// view is the model of the table or of an index.
type view struct {
	index, hash, sort string
	projected         []string // nil for all attributes
}

var views = []view{
	{"", "id", "n", nil},
	{"local", "id", "label", []string{"id", "n", "label"}},
	{"byLabel", "label", "rank", nil},
	{"byRank", "rank", "label", []string{"id", "n", "rank", "label", "note"}},
}

// model keeps a table's items in a map, and derives every index and page from them by brute force.
type model struct {
	caller
	rng       *rand.Rand
	table     string
	items     map[string]item
	exists    map[string]bool // by index name
	encrypted bool
}

// value draws from few values, with prefixes of each other, zero bytes, and numbers of both signs.
func (m *model) value(name string) any {
	switch name {
	case "n", "rank":
		return []int{-100, -9, 0, 2, 10, 101}[m.rng.IntN(6)]
	case "id":
		return []string{"a", "a\x00", "ab"}[m.rng.IntN(3)]
	}
	return []string{"a", "a\x00", "a\x00b", "ab", "é"}[m.rng.IntN(5)]
}

// write draws a put, update or delete, and applies it to the model.
func (m *model) write(key item) (action string, input obj) {
	id, next := fmt.Sprint(key), maps.Clone(key)
	names := []string{"label", "rank", "note", "other"}
	switch kind := m.rng.IntN(6); kind {
	case 0:
		delete(m.items, id)
		return "Delete", on(m.table, "Key", key)
	case 1, 2:
		name := names[m.rng.IntN(len(names))]
		input = on(m.table, "Key", key, "UpdateExpression", "REMOVE #a", "ExpressionAttributeNames", obj{"#a": name})
		maps.Copy(next, m.items[id])
		delete(next, name)
		if v := itemOf(":v", m.value(name)); kind == 2 {
			next[name], input["UpdateExpression"], input["ExpressionAttributeValues"] = v[":v"], "SET #a = :v", v
		}
		if kind == 2 || m.items[id] != nil { // REMOVE alone creates no item
			m.items[id] = next
		}
		return "Update", input
	}
	for _, name := range names {
		if m.rng.IntN(5) > 0 {
			maps.Copy(next, itemOf(name, m.value(name)))
		}
	}
	m.items[id] = next
	return "Put", on(m.table, "Item", next)
}

func (m *model) change() {
	key := func() item { return itemOf("id", m.value("id"), "n", m.value("n")) }
	first, second := key(), key()
	action, input := m.write(first)
	if fmt.Sprint(first) == fmt.Sprint(second) || m.rng.IntN(2) == 0 {
		m.do(action+"Item", input)
		return
	}
	other, otherInput := m.write(second)
	m.do("TransactWriteItems", obj{"TransactItems": []obj{{action: input}, {other: otherInput}}})
}

func (m *model) toggleIndex(name string) {
	switch m.exists[name] = !m.exists[name]; {
	case !m.exists[name]:
		m.do("UpdateTable", on(m.table, "GlobalSecondaryIndexUpdates", []obj{{"Delete": obj{"IndexName": name}}}))
		m.fails("Scan", on(m.table, "IndexName", name), "does not have the specified index")
		return
	case name == "byLabel":
		m.do("UpdateTable", newIndex(m.table, name, projectAll, "label:S", "rank:N"))
	default:
		m.do("UpdateTable", newIndex(m.table, name, obj{"ProjectionType": "INCLUDE", "NonKeyAttributes": []string{"note"}}, "rank:N", "label:S"))
	}
	m.await("Scan", on(m.table, "IndexName", name), `"Count"`)
}

func compareBy(name string, a, b item) int {
	return cmp.Or(cmp.Compare(a.text(name), b.text(name)), cmp.Compare(a.number(name), b.number(name)))
}

func (v view) compare(a, b item) int {
	return cmp.Or(compareBy(v.sort, a, b), compareBy("id", a, b), compareBy("n", a, b))
}

func (m *model) contents(v view) (items []item) {
	for _, it := range m.items {
		if it[v.hash] != nil && it[v.sort] != nil {
			it = maps.Clone(it)
			maps.DeleteFunc(it, func(name string, _ map[string]string) bool {
				return v.projected != nil && !slices.Contains(v.projected, name)
			})
			items = append(items, it)
		}
	}
	slices.SortFunc(items, v.compare)
	return items
}

func (m *model) request(v view, pairs ...any) obj {
	if v.index != "" {
		pairs = append(pairs, "IndexName", v.index)
	}
	return on(m.table, append(pairs, "Limit", 1+m.rng.IntN(5))...)
}

func (m *model) checkQuery(v view) {
	hash, low, high := itemOf(v.hash, m.value(v.hash)), itemOf(v.sort, m.value(v.sort)), itemOf(v.sort, m.value(v.sort))
	if compareBy(v.sort, low, high) > 0 {
		low, high = high, low
	}
	matches := func(it item) map[string]bool {
		c := compareBy(v.sort, it, low)
		all := map[string]bool{
			"#s < :a": c < 0, "#s <= :a": c <= 0, "#s = :a": c == 0, "#s >= :a": c >= 0, "#s > :a": c > 0,
			"#s BETWEEN :a AND :b": c >= 0 && compareBy(v.sort, it, high) <= 0,
		}
		if v.sort == "label" {
			all["begins_with(#s, :a)"] = strings.HasPrefix(it.text(v.sort), low.text(v.sort))
		}
		return all
	}
	conditions := slices.Sorted(maps.Keys(matches(low)))
	condition, forward, filtered := conditions[m.rng.IntN(len(conditions))], m.rng.IntN(2) == 0, v.projected == nil && m.rng.IntN(3) == 0
	values := item{":h": hash[v.hash], ":a": low[v.sort]}
	if strings.Contains(condition, ":b") {
		values[":b"] = high[v.sort]
	}
	input := m.request(v, "KeyConditionExpression", "#h = :h AND "+condition, "ScanIndexForward", forward,
		"ExpressionAttributeNames", obj{"#h": v.hash, "#s": v.sort}, "ExpressionAttributeValues", values)
	if filtered {
		input["FilterExpression"] = "attribute_exists(note)"
	}
	want := slices.DeleteFunc(m.contents(v), func(it item) bool {
		return compareBy(v.hash, it, hash) != 0 || !matches(it)[condition] || filtered && it["note"] == nil
	})
	got := m.pages("Query", input)
	if !forward {
		slices.Reverse(got)
	}
	// DynamoDB does not order equal index keys. A plain table orders them by the table's hash key, which
	// an encrypted one hides.
	if m.encrypted && v.hash != "id" && slices.IsSortedFunc(got, func(a, b item) int { return compareBy(v.sort, a, b) }) {
		slices.SortFunc(got, v.compare)
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		m.t.Fatalf("%v:\n got %q\nwant %q", input, got, want)
	}
}

func (m *model) checkScan(v view) {
	var got []item
	segments := 1 + m.rng.IntN(4)
	for i := range segments {
		got = append(got, m.pages("Scan", m.request(v, "Segment", i, "TotalSegments", segments))...)
	}
	slices.SortFunc(got, v.compare)
	if want := m.contents(v); fmt.Sprint(got) != fmt.Sprint(want) {
		m.t.Fatalf("scan of %q:\n got %q\nwant %q", v.index, got, want)
	}
	r := m.do("DescribeTable", on(m.table))
	counts := map[string]int{"": r.Table.ItemCount}
	for _, x := range append(r.Table.GlobalSecondaryIndexes, r.Table.LocalSecondaryIndexes...) {
		counts[x.IndexName] = x.ItemCount
	}
	if counts[v.index] != len(got) {
		m.t.Fatalf("%q has %d items: %s", v.index, len(got), r.body)
	}
}

func TestIndexesAndPagesAgreeWithAModel(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := startNode(t, newRing(t).use)
		for seed := range testenv.Size[uint64](2, 40) {
			m := &model{n.caller, rand.New(rand.NewPCG(seed, 0)), fmt.Sprint("seed-", seed), map[string]item{}, map[string]bool{"": true, "local": true}, seed%2 == 1}
			table := newTable(m.table, "id:S", "n:N")
			schema, definitions := keySchema("id:S", "label:S")
			table["AttributeDefinitions"] = append(table["AttributeDefinitions"].([]obj), definitions[1])
			table["LocalSecondaryIndexes"] = []obj{{"IndexName": "local", "KeySchema": schema, "Projection": obj{"ProjectionType": "KEYS_ONLY"}}}
			table["SSESpecification"] = obj{"Enabled": m.encrypted}
			m.do("CreateTable", table)
			for range 150 {
				m.change()
				switch v, dice := views[m.rng.IntN(len(views))], m.rng.IntN(15); {
				case !m.exists[v.index], dice == 0 && v.hash != "id":
					m.toggleIndex(v.index)
				case dice < 4:
					m.checkScan(v)
				default:
					m.checkQuery(v)
				}
			}
			for _, it := range m.items {
				m.do("DeleteItem", on(m.table, "Key", item{"id": it["id"], "n": it["n"]}))
			}
			if r := m.do("DescribeTable", on(m.table)); strings.Count(r.body, `SizeBytes":`) != strings.Count(r.body, `SizeBytes":0,`) {
				t.Errorf("an empty table has a size: %s", r.body)
			}
		}
	})
}

// The request that creates the index does the first page. Background work, which shares no memory with
// that request, continues from the stored position. The test runs in real time, because writers that never
// pause would stop a simulated clock.
func TestBackfillConcurrentWithWrites(t *testing.T) {
	t.Parallel()
	const items = 2200
	n := startNode(t)
	n.do("CreateTable", newTable("big", "id:S"))
	n.fill("big", items, func(i int) item { return itemOf("id", fmt.Sprint(i), "n", i) })
	n.do("PutItem", on("big", "Item", itemOf("id", "odd", "n", "not a number")))

	done := make(chan struct{})
	var writers sync.WaitGroup
	stop := sync.OnceFunc(func() { close(done); writers.Wait() })
	defer stop()
	for seed := range uint64(3) {
		writers.Go(func() {
			for rng := rand.New(rand.NewPCG(seed, 0)); ; {
				id := fmt.Sprint(rng.IntN(items))
				operation, input := "UpdateItem", increment("big", id)
				if rng.IntN(4) == 0 {
					operation, input = "DeleteItem", on("big", "Key", itemOf("id", id))
				}
				if _, err := n.served(operation, input); err != nil {
					t.Error(err)
				}
				select {
				case <-done:
					return
				default:
				}
			}
		})
	}
	n.do("UpdateTable", newIndex("big", "byN", projectAll, "n:N"), `"Backfilling":true`)
	n.await("DescribeTable", on("big"), `"IndexStatus":"ACTIVE"`)
	stop()

	// An item whose key has the wrong type is not in the index, and can still be updated.
	n.do("UpdateItem", on("big", "Key", itemOf("id", "odd"), "UpdateExpression", "SET again = n"))
	n.fails("PutItem", on("big", "Item", itemOf("id", "odd", "n", "text")), "Type mismatch for Index Key")
	m := &model{n.caller, nil, "big", map[string]item{}, nil, false}
	for _, it := range n.pages("Scan", on("big")) {
		m.items[it.text("id")] = it
	}
	delete(m.items, "odd")
	v := view{hash: "n", sort: "id"}
	got := n.pages("Scan", on("big", "IndexName", "byN"))
	slices.SortFunc(got, v.compare)
	count := n.do("DescribeTable", on("big")).Table.GlobalSecondaryIndexes[0].ItemCount
	if want := m.contents(v); fmt.Sprint(got) != fmt.Sprint(want) || count != len(want) {
		t.Errorf("the index differs from the table: it has %d items and counts %d, want %d", len(got), count, len(want))
	}
}

func TestBackfillResumesAfterARestart(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		const items = 1100 // UpdateTable does the first 1,000
		n := startNode(t)
		n.do("CreateTable", newTable("big", "id:S"))
		n.fill("big", items, func(i int) item { return itemOf("id", fmt.Sprint(i), "n", i) })
		// The test starts over if background work completes the index before the node stops.
		testenv.EventuallyNoError(t, "a backfill resumes after a restart", func() error {
			n.do("UpdateTable", newIndex("big", "byN", projectAll, "n:N"))
			n.Stop()
			n.Restart(n.listen)
			n.await("DescribeTable", on("big"), `"IndexStatus":"ACTIVE"`)
			count := n.do("DescribeTable", on("big")).Table.GlobalSecondaryIndexes[0].ItemCount
			if got := n.pages("Scan", on("big", "IndexName", "byN")); len(got) != items || count != items {
				t.Fatalf("the index has %d items and counts %d, want %d", len(got), count, items)
			}
			n.do("UpdateTable", on("big", "GlobalSecondaryIndexUpdates", []obj{{"Delete": obj{"IndexName": "byN"}}}))
			return n.checkMetric("runnel_table_items_backfilled_total 100")
		})
	})
}
