package store

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/aws/envelope"
	"github.com/runnel-io/runnel/internal/core/logstore"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/stream"
)

type fixture struct {
	*Store
	node  *testbroker.Node
	ctx   context.Context
	group *Group
}

func newFixture(t testing.TB, ring keyring.KMS) *fixture {
	n := testbroker.StartWithKeys(t, ring)
	f := &fixture{Store: New(&service.Env{Broker: n.Broker, KV: n.KV, Keys: n.Keys, Now: time.Now}), node: n, ctx: t.Context()}
	f.group = must(f.CreateGroup(f.ctx, Group{Realm: stream.Realm{Account: "111122223333", Region: "eu-west-1"}, Name: "g"}))
	return f
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func (f *fixture) put(name string, events ...Event) {
	f.group = must(f.Group(f.ctx, f.group.Realm, f.group.Name))
	must(f.Append(f.ctx, f.group, Batch{must(f.CreateStream(f.ctx, f.group, name, true)), events}))
}

func at(ms int64, message string) Event { return Event{Order: Order{TimeMs: ms}, Message: message} }

// messages follows a query through its pages.
func (f *fixture) messages(q Query) (all []string) {
	q.Limit, q.Before.TimeMs = cmp.Or(q.Limit, MaxBatchEvents), cmp.Or(q.Before.TimeMs, math.MaxInt64)
	for more := true; more; {
		page := must(f.Search(f.ctx, f.group, q))
		all = append(all, lists.Map(page.Events, func(e Event) string { return e.Message })...)
		if more = page.More; q.Backward {
			q.Before = page.From
		} else {
			q.From = page.Before
		}
	}
	return all
}

func TestSearchEqualsSorting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, random := newFixture(t, nil), rand.New(rand.NewPCG(1, 2))
		var all []Event
		for round := range 40 {
			for range 3 {
				name, ms, first := strconv.Itoa(random.IntN(3)), int64(round+random.IntN(3)*random.IntN(20)), len(all)
				for range 1 + random.IntN(10) {
					ms += random.Int64N(2)
					all = append(all, Event{Order: Order{TimeMs: ms}, Stream: name, Message: fmt.Sprintf("%*d", random.IntN(10_000), len(all))})
				}
				f.put(name, all[first:]...)
			}
			if shards, _ := f.node.Broker.Route(f.ctx, f.group.hiddenName()); round == 20 {
				f.node.Move(f.group.hiddenName(), 0, shards[0].Group%3+1)
			}
			q := Query{Range: Range{Order{TimeMs: random.Int64N(20)}, Order{TimeMs: 20 + random.Int64N(70)}}, Backward: round%2 == 0, Limit: 3 + random.IntN(1+round%5*100)}
			if round%3 == 0 {
				q.Stream = must(f.Stream(f.ctx, f.group, all[0].Stream))
			}
			q.Messages = func(m string) bool {
				if round%7 < 3 {
					time.Sleep(searchTime / 20) // causes short pages
				}
				return len(m)%4 > 0
			}
			var want []string
			for _, e := range slices.SortedStableFunc(slices.Values(all), func(a, b Event) int { return a.Compare(b.Order) }) {
				if q.overlaps(e.Order, e.Order) && len(e.Message)%4 > 0 && (q.Stream == nil || q.Stream.Name == e.Stream) {
					want = append(want, e.Message)
				}
			}
			if q.Backward {
				slices.Reverse(want)
			}
			if round%4 == 0 {
				f.indexes.recent = nil
			}
			if got := f.messages(q); !slices.Equal(got, want) {
				t.Fatalf("round %d, %+v: got %d events, want %d in another order", round, q, len(got), len(want))
			}
		}
	})
}

func TestCapKeepsTheNewestEvents(t *testing.T) {
	for _, limits := range []logstore.Caps{{GroupBytes: 1 << 20, AccountBytes: 1 << 30}, {GroupBytes: 1 << 30, AccountBytes: 1 << 20}} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t, nil)
			f.node.Broker.Caps().SetLogCaps(limits)
			var all, got []string
			for i := range 40 {
				all = append(all, fmt.Sprintf("%100000d", i))
				f.put("s", at(int64(i), all[i]))
				time.Sleep(2 * time.Second)
				got = f.messages(Query{})
			}
			if len(got) != 10 || !slices.Equal(got, all[30:]) || f.StoredBytes(f.group)/100_000 != 10 || len(f.indexes.recent[0].chunks) > 5 {
				t.Errorf("%+v: %d events, %d bytes, %d chunks", limits, len(got), f.StoredBytes(f.group), len(f.indexes.recent[0].chunks))
			}
		})
	}
}

func TestEventsAreEncrypted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, must(keyring.OpenDefault(filepath.Join(t.TempDir(), "ring"), time.Now(), slog.New(slog.DiscardHandler))))
		f.put("s", at(1, "a secret"))
		data := f.node.Records(f.group.hiddenName())[0].Data
		if got := f.messages(Query{}); bytes.Contains(data, []byte("secret")) || !slices.Equal(got, []string{"a secret"}) {
			t.Errorf("stored %q, read %q", data, got)
		}
		if err := must(parseRecord(data, 1)).events(f.ctx, f.env.Keys, "another group", nil); !errors.Is(err, envelope.ErrInvalid) {
			t.Errorf("in another group: %v", err)
		}
	})
}

func TestOutputReplacesIdleStreamsAtTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		f.maxStreams = 3
		must(f.CreateStream(f.ctx, f.group, "declared", false))
		busy := must(f.CreateStream(f.ctx, f.group, "busy", true))
		f.put("idle", at(1, "gone"))
		time.Sleep(time.Second)
		must(f.Append(f.ctx, f.group, Batch{busy, []Event{at(2, "kept")}}))
		if _, err := f.CreateStream(f.ctx, f.group, "fourth", false); stream.CodeOf(err) != stream.CodeLimitExceeded {
			t.Errorf("got %v", err)
		}
		f.put("new", at(3, "added"))
		names := lists.Map(must(f.ListStreams(f.ctx, f.group, "")), func(s *Stream) string { return s.Name })
		if got := fmt.Sprint(names, f.messages(Query{})); got != "[busy declared new] [kept added]" {
			t.Errorf("got %s", got)
		}
	})
}

func TestSweepFinishesInterruptedChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		f.put("s", at(1, "x"))
		g := must(f.Groups.Update(f.ctx, f.group.Realm, "g", func(g *Group) error { g.RetentionDays = 731; return nil }))
		f.node.Must(f.Sweep(f.ctx))
		if hours := must(f.node.Broker.Lookup(g.hiddenName())).RetentionHours; hours != 731*24+2 {
			t.Errorf("the retention is %d hours", hours)
		}
		f.node.Must(f.SetRetention(f.ctx, g.Realm, "g", 1))
		if hours := must(f.node.Broker.Lookup(g.hiddenName())).RetentionHours; hours != 26 { // above the retention class of one day
			t.Errorf("the retention is %d hours", hours)
		}
		f.node.Must(f.PutFilter(f.ctx, g, Filter{Realm: g.Realm, Group: "g", Name: "f"}))
		f.node.Must(f.DeleteGroup(f.ctx, g.Realm, "g"))
		must(f.Append(f.ctx, g, Batch{&Stream{ID: 1}, []Event{at(1, "late")}})) // creates the hidden stream again
		f.node.Must(f.Sweep(f.ctx))
		keys := lists.Map(must(f.node.KV.Scan(f.ctx, Partition, kv.Query{})).Items, func(i kv.Item) string { return string(i.Key) })
		if got := fmt.Sprint(f.node.Broker.Caps().LogStores(), keys); got != "[] [filter-changes group-count/111122223333]" {
			t.Errorf("left behind: %s", got)
		}
	})
}

func TestUsersTakeOverOnlyRecentOutput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		g := must(f.CreateGroup(f.ctx, Group{Realm: f.group.Realm, Name: "output", Implicit: true}))
		must(f.CreateStream(f.ctx, g, "s", true))
		f.env.Now = func() time.Time { return time.Now().Add(2 * time.Hour) }
		_, groupErr := f.CreateGroup(f.ctx, Group{Realm: g.Realm, Name: g.Name})
		_, streamErr := f.CreateStream(f.ctx, g, "s", false)
		if stream.CodeOf(groupErr) != stream.CodeInUse || stream.CodeOf(streamErr) != stream.CodeInUse {
			t.Errorf("got %v and %v", groupErr, streamErr)
		}
	})
}

func TestWritesAreThrottled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, now := newFixture(t, nil), time.Now()
		f.env.Now = func() time.Time { return now }
		large := Batch{&Stream{ID: 1}, []Event{at(1, strings.Repeat("x", MaxBatchBytes-EventOverhead))}}
		flood := func(account, name string) (stored int) {
			g := &Group{Realm: stream.Realm{Account: account, Region: "eu-west-1"}, ID: name}
			for ; stored < 10; stored++ {
				if _, err := f.Append(f.ctx, g, large); stream.CodeOf(err) == stream.CodeThroughputExceeded {
					break
				}
			}
			return stored
		}
		const one, other = "111122223333", "444455556666"
		got := []int{flood(one, "a"), flood(one, "b"), flood(one, "c"), flood(one, "d"), flood(other, "e")}
		now = now.Add(300 * time.Millisecond)
		if got = append(got, flood(one, "a")); !slices.Equal(got, []int{5, 5, 5, 0, 5, 2}) {
			t.Errorf("got %v", got)
		}
	})
}

const documentedRecord = "\x01\x07\x01s\x05\x08\x02\x00\x01a\x03\x02bc"

func TestRecordFormat(t *testing.T) {
	if got := (Batch{&Stream{ID: 7, Name: "s"}, []Event{at(5, "a"), at(8, "bc")}}).encode("", nil); string(got) != documentedRecord {
		t.Errorf("got %q", got)
	}
}

func FuzzRecord(f *testing.F) {
	f.Add([]byte(documentedRecord))
	f.Fuzz(func(t *testing.T, data []byte) {
		rec, err := parseRecord(data, 1)
		count := 0
		if err == nil && rec.events(t.Context(), nil, "", func(Event) error { count++; return nil }) == nil && count != rec.last.Index+1 {
			t.Errorf("%d events in %+v", count, rec)
		}
	})
}

// BenchmarkSearch searches 16 MB for a term that no event has.
func BenchmarkSearch(b *testing.B) {
	f := newFixture(b, nil)
	for i := range 160 {
		f.throttle = newThrottle()
		f.put("s", slices.Repeat([]Event{at(int64(i), strings.Repeat("x", 100))}, 1000)...)
	}
	b.SetBytes(16e6)
	for b.Loop() {
		f.messages(Query{Messages: func(m string) bool { return strings.Contains(m, "ERROR") }})
	}
}
