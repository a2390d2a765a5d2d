package kv

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/runnel-io/runnel/kv/internal/rowform"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

type fataler interface {
	Helper()
	Fatalf(format string, args ...any)
}

func check(t fataler, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%v", err)
	}
}

// model is the specification of the state machine, in plain maps.
type model struct {
	revision, lastEvent uint64
	items               map[Partition]map[string]Item
	outboxes            map[outboxID]modelOutbox
}

type modelOutbox struct {
	revision uint64
	events   []modelEvent
	batch    rowform.Batch
}

type modelEvent struct {
	number uint64
	record stream.Record
}

var (
	modelLimits     = outboxLimits{bytes: 400, outboxes: 3}
	modelPartitions = []Partition{"p", "pa"}
	modelStreams    = []string{"s", "st"}
)

func (o modelOutbox) bytes() (n uint64) {
	for _, e := range o.events {
		n += rowform.EventCost(e.record)
	}
	return n
}

func (r Range) has(k string) bool {
	return k >= string(r.Start) && (len(r.End) == 0 || k < string(r.End))
}

func (m *model) commit(p Partition, t Txn) string {
	items := m.items[p]
	for i, c := range t.If {
		if got := items[string(c.Key)].Revision; got != c.Revision {
			return fmt.Sprint("failed ", i, got)
		}
	}
	outboxes, revision := maps.Clone(m.outboxes), m.revision+1
	for _, name := range t.DiscardEvents {
		delete(outboxes, outboxID{p, name})
	}
	for i, e := range t.Emit {
		o, ok := outboxes[outboxID{p, e.Stream}]
		if !ok {
			o.revision = revision
		}
		o.events = append(slices.Clone(o.events), modelEvent{m.lastEvent + 1 + uint64(i), e.record()})
		outboxes[outboxID{p, e.Stream}] = o
		if o.bytes() > modelLimits.bytes || uint64(len(outboxes)) > modelLimits.outboxes {
			return "LimitExceeded"
		}
	}
	m.revision, m.outboxes = revision, outboxes
	m.lastEvent += uint64(len(t.Emit))
	for _, r := range t.DeleteRanges {
		maps.DeleteFunc(items, func(k string, _ Item) bool { return r.has(k) })
	}
	for _, k := range t.Delete {
		delete(items, string(k))
	}
	for _, put := range t.Put {
		items[string(put.Key)] = Item{put.Key, put.Value, revision}
	}
	for _, add := range t.Add {
		sum := items[string(add.Key)].Counter() + add.Delta
		items[string(add.Key)] = Item{add.Key, binary.BigEndian.AppendUint64(nil, uint64(sum)), revision}
	}
	return fmt.Sprint(revision)
}

func (m *model) advance(c advanceCommand) uint64 {
	o, ok := m.outboxes[c.outbox]
	if !ok || o.revision != c.revision {
		return 0
	}
	for i, p := range o.batch.Parts {
		if c.delivered[i] {
			o.events = slices.DeleteFunc(slices.Clone(o.events), func(e modelEvent) bool { return slices.Contains(p.Events, e.number) })
		}
	}
	m.revision++
	o.revision, o.batch = m.revision, c.next
	if m.outboxes[c.outbox] = o; len(o.events) == 0 {
		delete(m.outboxes, c.outbox)
	}
	return m.revision
}

var (
	genBound = rapid.SliceOfN(rapid.SampledFrom([]byte{0, 'a', 0xff}), 0, 2)
	genKey   = rapid.SliceOfN(rapid.SampledFrom([]byte{0, 'a', 0xff}), 1, 2)
	genData  = rapid.SliceOfN(rapid.Byte(), 0, 20)
	genRange = rapid.Custom(func(t *rapid.T) Range { return Range{genBound.Draw(t, "start"), genBound.Draw(t, "end")} })
)

func few[T any](t *rapid.T, name string, most int, element func(*rapid.T) T) []T {
	return rapid.SliceOfN(rapid.Custom(element), 0, most).Draw(t, name)
}

func (m *model) drawTxn(t *rapid.T, p Partition) Txn {
	streamName := func(t *rapid.T) string { return rapid.SampledFrom(modelStreams).Draw(t, "stream") }
	rarely := func() int { return rapid.SampledFrom([]int{0, 0, 0, 2}).Draw(t, "at most") }
	return Txn{
		If: few(t, "if", 2, func(t *rapid.T) Condition {
			k := genKey.Draw(t, "key")
			current := m.items[p][string(k)].Revision
			return Condition{k, rapid.SampledFrom([]uint64{current, current, current, 0, m.revision}).Draw(t, "revision")}
		}),
		DeleteRanges:  rapid.SliceOfN(genRange, 0, rarely()).Draw(t, "ranges"),
		Delete:        rapid.SliceOfN(genKey, 0, rarely()).Draw(t, "delete"),
		Put:           few(t, "put", 3, func(t *rapid.T) Put { return Put{genKey.Draw(t, "key"), genData.Draw(t, "value")} }),
		Add:           few(t, "add", 2, func(t *rapid.T) Add { return Add{genKey.Draw(t, "key"), rapid.Int64().Draw(t, "delta")} }),
		DiscardEvents: few(t, "discard", rarely(), streamName),
		Emit:          few(t, "emit", 3, func(t *rapid.T) Event { return Event{streamName(t), "k", genData.Draw(t, "data")} }),
	}
}

// drawAdvance plays a relay, which is sometimes out of date.
func (m *model) drawAdvance(t *rapid.T, id outboxID) advanceCommand {
	o := m.outboxes[id]
	c := advanceCommand{outbox: id, revision: o.revision + rapid.SampledFrom([]uint64{0, 0, 0, 1}).Draw(t, "stale")}
	var gone []uint64
	var events []pendingEvent
	var shards []uint32
	for _, p := range o.batch.Parts {
		if c.delivered = append(c.delivered, rapid.Bool().Draw(t, "delivered")); c.delivered[len(c.delivered)-1] {
			gone = append(gone, p.Events...)
		}
	}
	size := rapid.IntRange(0, 4).Draw(t, "next")
	for _, e := range o.events {
		if len(events) < size && !slices.Contains(gone, e.number) {
			events = append(events, pendingEvent{e.number, rowform.EventCost(e.record), putSize{1, e.record.Size()}})
			shards = append(shards, rapid.Uint32Range(0, 2).Draw(t, "shard"))
		}
	}
	c.next.Parts = assign(events, shards)
	return c
}

// drawCommand returns a command and its expected result, and applies it to the model.
func (m *model) drawCommand(t *rapid.T) (command, string) {
	partition := rapid.SampledFrom(modelPartitions)
	switch rapid.SampledFrom([]string{"txns", "txns", "txns", "advance", "advance", "raise"}).Draw(t, "command") {
	case "advance":
		c := m.drawAdvance(t, outboxID{partition.Draw(t, "partition"), rapid.SampledFrom(modelStreams).Draw(t, "stream")})
		return c, fmt.Sprint(m.advance(c))
	case "raise":
		floor := rapid.Uint64Range(0, m.revision+200).Draw(t, "floor")
		m.revision = max(m.revision+1, floor) - 1
		return raiseCommand{floor}, "<nil>"
	}
	c := txnsCommand{limits: modelLimits}
	var want []string
	for range rapid.IntRange(1, 3).Draw(t, "txns") {
		p := partition.Draw(t, "partition")
		txn := m.drawTxn(t, p)
		c.txns, want = append(c.txns, encodeTxn(p, &txn)), append(want, m.commit(p, txn))
	}
	return c, fmt.Sprint(want)
}

func describeResult(result any) string {
	outcomes, ok := result.([]outcome)
	if !ok {
		return fmt.Sprint(result)
	}
	var all []string
	for _, o := range outcomes {
		switch {
		case o.Failed != nil:
			all = append(all, fmt.Sprint("failed ", o.Failed.Index, o.Failed.Revision))
		case o.Rejected != nil:
			all = append(all, o.Rejected.Code.String())
		default:
			all = append(all, fmt.Sprint(o.Revision))
		}
	}
	return fmt.Sprint(all)
}

func applyEntries(t fataler, store *storage.Store, m *machine, entries []raftlog.Committed) []any {
	b := store.NewBatch()
	defer b.Close()
	results, err := m.ApplyBatch(b, entries)
	check(t, err)
	check(t, b.Commit(false))
	m.Published(0)
	return results
}

// exportRows returns a group's rows, without the parts that depend on its number.
func exportRows(t fataler, m *machine, from storage.Reader) (rows []string) {
	check(t, m.Export(from, func(k, v []byte) error {
		rows = append(rows, fmt.Sprintf("%x%x=%x", k[:1], k[5:], v[:len(v)-4]))
		return nil
	}))
	return rows
}

func sameItem(a, b Item) bool {
	return bytes.Equal(a.Key, b.Key) && bytes.Equal(a.Value, b.Value) && a.Revision == b.Revision
}

func (m *model) checkReads(t *rapid.T, store *storage.Store, group uint32, p Partition) {
	k := genKey.Draw(t, "get")
	want := m.items[p][string(k)]
	want.Key = k
	if got, err := readItem(store, group, p, k); err != nil || !sameItem(got, want) {
		t.Fatalf("Get returned %v, %v; want %v", got, err, want)
	}
	q := &Query{genRange.Draw(t, "scan"), rapid.Bool().Draw(t, "reverse"), rapid.IntRange(0, 3).Draw(t, "items"), rapid.IntRange(0, 40).Draw(t, "bytes")}
	var got, inRange []Item
	for _, k := range slices.Sorted(maps.Keys(m.items[p])) {
		if q.Range.has(k) {
			inRange = append(inRange, m.items[p][k])
		}
	}
	if q.Reverse {
		slices.Reverse(inRange)
	}
	for q != nil {
		page, err := readPage(store, group, p, *q)
		check(t, err)
		size := 0
		for _, item := range page.Items {
			size += len(item.Key) + len(item.Value)
		}
		if n := len(page.Items); q.MaxItems > 0 && n > q.MaxItems || q.MaxBytes > 0 && n > 1 && size > q.MaxBytes || n == 0 && len(inRange) > 0 {
			t.Fatalf("%+v returned %d items of %d bytes", q, n, size)
		}
		got, q = append(got, page.Items...), page.Next
	}
	if !slices.EqualFunc(got, inRange, sameItem) {
		t.Fatalf("Scan returned %v, want %v", got, inRange)
	}
}

func (m *model) checkOutbox(t *rapid.T, store *storage.Store, group uint32, id outboxID) {
	var got rowform.Outbox
	found, err := rowform.Load(store, id.key(group), &got)
	check(t, err)
	want, exists := m.outboxes[id]
	if found != exists || got.Revision != want.revision || got.Events != uint64(len(want.events)) || got.Bytes != want.bytes() ||
		!reflect.DeepEqual(got.Batch, want.batch) || exists && got.Head > want.events[0].number {
		t.Fatalf("outbox %v is %+v, want %+v", id, got, want)
	}
	var events []modelEvent
	check(t, rowform.Scan(store, id.eventSpan(group, 0), false, func(k, v []byte) error {
		var r rowform.Event
		check(t, rowform.Decode(k, bytes.Clone(v), &r))
		_, _, _, number, err := key.ParseKVEvent(k)
		events = append(events, modelEvent{number, stream.Record(r)})
		return err
	}))
	if fmt.Sprint(events) != fmt.Sprint(want.events) {
		t.Fatalf("outbox %v has the events %v, want %v", id, events, want.events)
	}
}

// One replica applies entries in batches and restarts; the other applies them one by one. Both must
// agree with the model, and byte for byte with each other.
func TestModel(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		store, err := storage.Open(storage.Config{Dir: "data", FS: storage.NewCrashableMem(), MemtableBytes: 256 << 10})
		check(t, err)
		defer func() { check(t, store.Close()) }()
		want := &model{items: map[Partition]map[string]Item{"p": {}, "pa": {}}, outboxes: map[outboxID]modelOutbox{}}
		batched, single := newMachine(1, store), newMachine(2, store)
		for range rapid.IntRange(1, 12).Draw(t, "batches") {
			var entries []raftlog.Committed
			var expected []string
			for range rapid.IntRange(1, 5).Draw(t, "entries") {
				c, result := want.drawCommand(t)
				entries, expected = append(entries, raftlog.Committed{Command: c.encode()}), append(expected, result)
			}
			for i, result := range applyEntries(t, store, batched, entries) {
				alone := applyEntries(t, store, single, entries[i:i+1])[0]
				if describeResult(result) != expected[i] || describeResult(alone) != expected[i] {
					t.Fatalf("entry %d returned %s in a batch and %s alone, want %s", i, describeResult(result), describeResult(alone), expected[i])
				}
			}
			if rapid.Bool().Draw(t, "restart") {
				batched = newMachine(1, store)
				check(t, batched.Restore(store))
			}
			if next, _ := batched.Progress(); next != want.revision+1 {
				t.Fatalf("the next revision is %d, want %d", next, want.revision+1)
			}
			for _, p := range modelPartitions {
				want.checkReads(t, store, 1, p)
				for _, name := range modelStreams {
					want.checkOutbox(t, store, 1, outboxID{p, name})
				}
			}
		}
		if a, b := exportRows(t, batched, store), exportRows(t, single, store); !slices.Equal(a, b) {
			t.Fatalf("the replicas differ:\n%v\n%v", a, b)
		}
	})
}

func TestPrefix(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		prefix, k := genBound.Draw(t, "prefix"), append(genBound.Draw(t, "key"), genBound.Draw(t, "suffix")...)
		if r := Prefix(prefix); r.has(string(k)) != bytes.HasPrefix(k, prefix) || r.check() != nil {
			t.Fatalf("the range of prefix %x is %x", prefix, r)
		}
	})
}
