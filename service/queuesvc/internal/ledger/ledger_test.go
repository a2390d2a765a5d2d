package ledger

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/stream"
)

const testKeys Keys = 7

type place struct {
	shard uint32
	at    stream.Position
}

type entry struct {
	lane       Lane
	delivery   uint64
	deadlineMs int64
	receives   uint32
}

// model runs a ledger beside a plain map with one entry for each unfinished record.
type model struct {
	*testing.T
	random   *rand.Rand
	l        *Ledger
	rows     map[string][]byte
	records  map[place]*entry
	receipts []Receipt
	last     [2]stream.Position
}

func TestLedgerMatchesModel(t *testing.T) {
	for seed := range uint64(20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := &model{T: t, random: rand.New(rand.NewPCG(seed, 0)), l: New(testKeys), rows: map[string][]byte{}, records: map[place]*entry{}}
			m.reload()
			m.l.Advance(1, 1)
			m.deliver()
			steps := []func(){m.deliver, m.redeliver, m.redeliver, m.settle, m.settle, m.settle, m.flush, m.reload}
			for range 400 {
				steps[m.random.IntN(len(steps))]()
				m.advanceAndCompare()
			}
			for _, index := range m.l.Shards() {
				m.scan(m.l.Unpark, m.l.ParkedIn(index, 0, stream.MaxPosition)...)
				m.l.ExpireBefore(index, stream.MaxPosition)
				m.l.Drop(index)
			}
			if m.flush(); len(m.rows) != 1 || m.l.Spans()+len(m.l.timers) != 0 || m.l.Expired != uint64(len(m.records)) {
				t.Errorf("%d rows and %d spans are left after %d of %d records expired", len(m.rows), m.l.Spans(), m.l.Expired, len(m.records))
			}
		})
	}
}

func (m *model) flush() {
	txn := m.l.Flush()
	for _, key := range txn.Delete {
		delete(m.rows, string(key))
	}
	for _, put := range txn.Put {
		m.rows[string(put.Key)] = put.Value
	}
}

func (m *model) scan(each func(kv.Item) error, ranges ...kv.Range) {
	for _, r := range ranges {
		for _, key := range slices.Sorted(maps.Keys(m.rows)) {
			if key >= string(r.Start) && key < string(r.End) {
				if err := each(kv.Item{Key: []byte(key), Value: m.rows[key]}); err != nil {
					m.Fatal(err)
				}
			}
		}
	}
}

func (m *model) reload() {
	m.flush()
	m.l = New(testKeys)
	m.l.MaxReceives, m.l.ParkAbove = 2, 3
	m.scan(m.l.Load, testKeys.Resident())
}

func (m *model) deliver() {
	g, index := m.l.Grant(m.random.Int64N(20)), m.random.Uint32N(2)
	m.last[index] += stream.Position(m.random.IntN(100))
	for range 1 + m.random.IntN(8) {
		m.last[index]++
		m.l.Deliver(g, index, m.last[index], 1)
		m.records[place{index, m.last[index]}] = &entry{Live, g.Delivery, g.deadlineMs, 1}
		m.receipts = append(m.receipts, Receipt{m.last[index], g.Delivery, index, Live})
	}
}

func (m *model) redeliver() {
	g, in := m.l.Grant(m.random.Int64N(20)), Lanes[m.random.IntN(2)]
	if _, needed := m.l.Parked(in); needed {
		m.scan(m.l.Unpark, testKeys.Parked(in))
	}
	for p := range m.l.Ready(in) {
		visible := p.Visible()
		for _, at := range visible[:m.random.IntN(len(visible)+1)] {
			e := m.records[place{p.Shard(), at}]
			if e == nil || e.lane != in || e.deadlineMs > m.l.ClockMs {
				m.Fatalf("record %d is offered in the state %+v", at, e)
			}
			if e.delivery, e.deadlineMs = g.Delivery, g.deadlineMs; in == Live {
				e.receives++
			}
			if s, ok := m.l.Redeliver(g, p, at); !ok || s.Receives != e.receives {
				m.Fatalf("record %d is redelivered as %+v, want %+v", at, s, e)
			}
			m.receipts = append(m.receipts, Receipt{at, g.Delivery, p.Shard(), in})
		}
	}
}

func (m *model) settle() {
	r := m.receipts[max(0, len(m.receipts)-1-m.random.IntN(1+m.random.IntN(100)))]
	m.scan(m.l.Unpark, m.l.ParkedAt(r)...)
	key := place{r.Shard, r.Position}
	e, unfinished := m.records[key]
	current := unfinished && e.lane == r.Lane && e.delivery == r.Delivery
	if !current {
		e = &entry{} // nothing may change
	}
	switch action := m.random.IntN(4); {
	case action == 0:
		timeoutMs := 5 * m.random.Int64N(3)
		m.l.SetVisibility(r, timeoutMs)
		e.deadlineMs = m.l.deadline(timeoutMs)
	case action == 1 && r.Lane == Dead:
		m.l.Restore(r)
		*e = entry{lane: Live, delivery: r.Delivery}
	case action == 1:
		m.l.Release(m.l.Grant(0), r)
		*e = entry{lane: Live, receives: e.receives - 1}
	case (m.l.Acknowledge(r) == Done) != (current || !unfinished):
		m.Fatalf("wrong outcome of acknowledging %+v in the state %+v", r, m.records[key])
	case current:
		delete(m.records, key)
	}
}

func (m *model) advanceAndCompare() {
	m.l.Advance(m.l.ClockMs+m.random.Int64N(3), 1)
	var inFlight, visible [2]uint64
	for _, e := range m.records {
		if e.deadlineMs > m.l.ClockMs {
			inFlight[e.lane]++
			continue
		}
		if e.receives >= m.l.MaxReceives {
			e.lane = Dead
		}
		visible[e.lane]++
	}
	for _, in := range Lanes {
		if m.l.InFlight(in) != inFlight[in] || m.l.Visible(in) != visible[in] {
			m.Fatalf("lane %d has %d in flight and %d visible, want %d and %d", in, m.l.InFlight(in), m.l.Visible(in), inFlight[in], visible[in])
		}
	}
}

func TestManyTimeoutsAtOnceFitIntoTransactions(t *testing.T) {
	const n = 12_000
	l := New(testKeys)
	l.MaxReceives, l.ClockMs = 1, 1
	for i := range uint32(n) {
		l.Deliver(l.Grant(1), i, 1, 1)
	}
	for l.Flush(); l.InFlight(Live) > 0 || l.Dirty(); {
		l.Advance(10, 10)
		if txn := l.Flush(); len(txn.Put)+len(txn.Delete) >= kv.MaxTxnOperations {
			t.Fatalf("%d puts and %d deletes", len(txn.Put), len(txn.Delete))
		}
	}
	if l.Visible(Dead) != n || l.Spans() > l.ParkAbove {
		t.Errorf("%d dead letters, %d spans in memory", l.Visible(Dead), l.Spans())
	}
}

func sampleRows() []kv.Put {
	l := New(testKeys)
	l.Head = Head{Secret: [16]byte{0xaa}, ClockMs: 1, WallMs: 9, Totals: Totals{0, 2, 3, 4, 5, 6, 7}}
	l.MaxReceives, l.ParkAbove = 1, 1
	g := l.Grant(0)
	for at := stream.Position(254); at <= 256; at++ {
		l.Deliver(g, 3, at, 8)
	}
	l.Deliver(l.Grant(30), 3, 260, 8)
	l.Advance(2, 10)
	return l.Flush().Put
}

func TestGoldenRows(t *testing.T) {
	const want = `
000000000000000704010000000300000000000000010000000000000003 01000001000901
00000000000000070300000000030000000000000001 01040402200901
00000000000000070301000000030000000000000000 01feff01000901
00000000000000070200000003 01850208000101
000000000000000701 01aa000000000000000000000000000000020a0304020307050607`
	got := ""
	for _, row := range sampleRows() {
		got += fmt.Sprintf("\n%x %x", row.Key, row.Value)
	}
	if got != want || Keys(23).Partition() != "queues/7" {
		t.Errorf("partition %s, rows:%s", Keys(23).Partition(), got)
	}
}

func FuzzRows(f *testing.F) {
	rows := sampleRows()
	for _, row := range rows {
		f.Add(row.Key, row.Value)
	}
	f.Fuzz(func(t *testing.T, key, value []byte) {
		for _, load := range []func(*Ledger, kv.Item) error{(*Ledger).Load, (*Ledger).Unpark} {
			l := New(testKeys)
			if err := l.Load(kv.Item{Key: rows[3].Key, Value: rows[3].Value}); err != nil {
				t.Fatal(err)
			}
			if err := load(l, kv.Item{Key: key, Value: value}); err == nil {
				l.Advance(100, 100)
				l.Flush()
			} else if stream.CodeOf(err) != stream.CodeCorrupt {
				t.Error(err)
			}
		}
	})
}
