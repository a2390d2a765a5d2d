package broker

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/invocation"
	"github.com/runnel-io/runnel/stream"
)

// sdkCall is a put of an SDK.
type sdkCall struct {
	invocation.Attempt
	stream  string
	records []PutRecord
}

func newSDKCall(id string, records int) *sdkCall {
	c := &sdkCall{Attempt: invocation.Attempt{Principal: "ann", ID: id}, stream: "s"}
	for i := range records {
		c.records = append(c.records, PutRecord{PartitionKey: fmt.Sprint(i), Data: fmt.Appendf(nil, "%s %d", id, i)})
	}
	return c
}

func (c *sdkCall) try(ctx context.Context, b *Broker, number uint16) ([]PutResult, error) {
	attempt := c.Attempt
	attempt.Number = number
	return b.Put(invocation.WithAttempt(ctx, &attempt), c.stream, c.records)
}

// send makes an attempt in which every record must succeed.
func (m *moving) send(c *sdkCall, number uint16) []PutResult {
	m.t.Helper()
	results, err := c.try(testContext(m.t), m.Broker, number)
	m.must(err)
	for _, r := range results {
		m.must(r.Err)
	}
	return results
}

func (m *moving) wantRecords(what, name string, want int) {
	m.t.Helper()
	got := 0
	for _, sh := range m.shards(name, ShardFilter{}) {
		records, _ := m.readShard(m.iterator(name, sh.ID.Index, From{Kind: TrimHorizon}))
		got += len(records)
	}
	if got != want {
		m.t.Fatalf("%s: the stream has %d records, want %d", what, got, want)
	}
}

// wantRetry checks that an attempt returns the first one's numbers.
func (m *moving) wantRetry(what string, c *sdkCall, number uint16, first []PutResult) {
	m.t.Helper()
	again := m.send(c, number)
	if !slices.EqualFunc(again, first, samePlace) || slices.ContainsFunc(again, func(r PutResult) bool { return !r.Repeated }) {
		m.t.Fatalf("%s: attempt %d returns %v, want %v, all repeated", what, number, again, first)
	}
}

func TestOnlyRetriesAreDropped(t *testing.T) {
	t.Parallel()
	withMovingShard(t, Config{}, func(t *testing.T, m *moving) {
		c, want := newSDKCall("a", 3), 0
		stores := func(what string, c *sdkCall, number uint16) []PutResult {
			t.Helper()
			results := m.send(c, number)
			want += 3
			m.wantRecords(what, "s", want)
			return results
		}
		first := stores("attempt 2 before attempt 1", c, 2)
		m.wantRetry("attempt 1 after attempt 2", c, 1, first)
		stores("attempt 2 again", c, 2)
		stores("attempt 1 again, which had stored nothing", c, 1)
		stores("attempt 1 a third time", c, 1)
		m.wantRetry("an unseen number", c, 3, first)

		other := *c
		other.Principal = "bob"
		stores("another principal", &other, 4)
		other = *c
		other.ID = "b"
		stores("another ID", &other, 4)
		for _, change := range []func(*PutRecord){
			func(r *PutRecord) { r.Data = []byte("other") },
			func(r *PutRecord) { r.PartitionKey = "other" },
			func(r *PutRecord) { r.ExplicitHashKey = &stream.HashKey{} },
			func(r *PutRecord) { r.PartitionKey, r.Data = r.PartitionKey+string(r.Data[:1]), r.Data[1:] },
		} {
			other = *c
			other.records = slices.Clone(c.records)
			change(&other.records[2])
			stores("another content", &other, 4)
		}
		other = *c
		other.stream = m.create("other", 3).Name
		m.send(&other, 4)
		m.wantRecords("another stream", "other", 3)

		equal := &sdkCall{Attempt: invocation.Attempt{ID: "c"}, stream: "s", records: slices.Repeat(c.records[:1], 3)}
		m.wantRetry("equal records in one call", equal, 2, stores("equal records in one call", equal, 1))
		if got := m.RetryStats().Avoided; got != 9 {
			t.Errorf("%d duplicates are counted as avoided, want 9", got)
		}

		m.must(m.DeleteStream(testContext(t), "s", false))
		m.gone("s")
		m.create("s", 1)
		m.send(c, 5)
		m.wantRecords("a recreated stream", "s", 3)
	})
}

func TestRetriesAreStoredWithTheSwitchOffOrBeforeFinalize(t *testing.T) {
	t.Parallel()
	for _, cfg := range []Config{{StoreRetries: true}, {Supports: metadata.VersionRepair}} {
		withMovingShard(t, cfg, func(t *testing.T, m *moving) {
			c := newSDKCall("a", 2)
			m.send(c, 1)
			m.send(c, 2)
			m.wantRecords("after a retry", "s", 4)
			if s := m.RetryStats(); s != (invocation.Stats{}) {
				t.Errorf("the statistics are %+v", s)
			}
		})
	}
}

func TestRetryStoresWhatWasThrottledAndPaysOnlyForThat(t *testing.T) {
	t.Parallel()
	withMovingShard(t, Config{Quotas: true}, func(t *testing.T, m *moving) {
		time.Sleep(5 * time.Second)
		m.send(newSDKCall("fill", 500), 1)
		m.send(newSDKCall("more", 200), 1)
		c := newSDKCall("a", 500)
		first, err := c.try(t.Context(), m.Broker, 1)
		m.must(err)
		stored := slices.IndexFunc(first, func(r PutResult) bool { return r.Err != nil })
		if stored != 300 {
			t.Fatalf("the first attempt has stored %d records, want 300", stored)
		}
		time.Sleep(210 * time.Millisecond) // enough quota for the rest alone
		again := m.send(c, 2)
		if !slices.EqualFunc(again[:stored], first[:stored], samePlace) || again[stored].Repeated {
			t.Errorf("the retry returns %v after %v", again, first)
		}
		m.wantRecords("after the retry", "s", 1200)
		m.wantRetry("without quota", c, 3, again)
	})
}

func TestAttemptsInFlightTogetherAreStoredOnce(t *testing.T) {
	t.Parallel()
	withMovingShard(t, Config{}, func(t *testing.T, m *moving) {
		m.create("wide", 12)
		for round := range 20 {
			c := newSDKCall(fmt.Sprint(round), 30)
			c.stream = "wide"
			var results [4][]PutResult
			var all sync.WaitGroup
			for i := range results {
				all.Go(func() { results[i], _ = c.try(t.Context(), m.Broker, uint16(i+1)) })
			}
			all.Wait()
			for _, got := range results {
				if len(got) != 30 || !slices.EqualFunc(got, results[0], samePlace) {
					t.Fatalf("two attempts return %v and %v", got, results[0])
				}
			}
		}
		m.wantRecords("after all rounds", "wide", 20*30)
	})
}

func TestRetryFindsItsFirstShard(t *testing.T) {
	t.Parallel()
	for _, keyless := range []bool{false, true} {
		withMovingShard(t, Config{}, func(t *testing.T, m *moving) {
			scatter := func(on bool) { // only an on-demand stream scatters, and only a provisioned one is resharded by hand
				if !keyless {
					return
				}
				m.must(m.SetDistribution(t.Context(), "s", false))
				m.must(m.SetStreamMode(t.Context(), "s", on, 0))
				m.active("s")
				m.must(m.SetDistribution(t.Context(), "s", on))
			}
			scatter(true)
			var calls []*sdkCall
			var firsts [][]PutResult
			number := uint16(1)
			after := func(what string, err error) {
				t.Helper()
				m.must(err)
				m.active("s")
				number++
				for i, c := range calls {
					m.wantRetry(what, c, number, firsts[i])
				}
				c := newSDKCall(what, 200)
				calls, firsts = append(calls, c), append(firsts, m.send(c, 1))
				m.wantRecords(what, "s", 200*len(calls))
			}
			after("the start", nil)
			after("a move", m.move(2))
			after("a second move", m.move(3))
			after("a move back", m.move(1))
			m.cutPower()
			after("a power cut", nil)
			for _, shards := range []int{2, 4, 3, 2} {
				scatter(false)
				_, err := m.UpdateShardCount(t.Context(), "s", shards)
				m.active("s")
				scatter(true)
				after(fmt.Sprint(shards, " shards in step ", number), err)
			}
			m.cutPower()
			after("another power cut", nil)
		})
	}
}

func TestKeylessCallsAreSpreadOverAllShards(t *testing.T) {
	t.Parallel()
	withMovingShard(t, Config{Quotas: true}, func(t *testing.T, m *moving) {
		m.must(m.CreateStream(t.Context(), StreamSpec{Name: "auto", OnDemand: true, ScatterKeys: true}))
		m.active("auto")
		time.Sleep(time.Second)
		for i := range 14 { // 70 % of what the four shards take, for less time than a split needs
			c := newSDKCall(fmt.Sprint(i), 500)
			c.stream = "auto"
			m.wantRetry("a keyless call", c, 2, m.send(c, 1))
			time.Sleep(180 * time.Millisecond)
		}
	})
}

func TestRetryWindowEnds(t *testing.T) {
	t.Parallel()
	withMovingShard(t, Config{}, func(t *testing.T, m *moving) {
		pass := func(d time.Duration) {
			for range d / (5 * time.Second) {
				time.Sleep(5 * time.Second)
				m.add()
			}
		}
		c := newSDKCall("a", 1)
		first := m.send(c, 1)
		pass(3 * time.Minute)
		m.wantRetry("at the end of the window", c, 2, first)
		pass(25 * time.Second)
		m.cutPower()
		if m.send(c, 1)[0].Repeated {
			t.Error("a number that may have been seen in a forgotten attempt counts as a retry")
		}
		pass(4 * time.Minute)
		if s := m.RetryStats(); s.Bytes != 0 || s.WindowMs != 180_000 {
			t.Errorf("without calls in the window, the statistics are %+v", s)
		}
		m.cutPower()
		if s := m.RetryStats(); s.Bytes != 0 {
			t.Errorf("%d bytes of marks are still stored", s.Bytes)
		}
	})
}

func TestRetryWindowShrinksToItsMemory(t *testing.T) {
	t.Parallel()
	withMovingShard(t, Config{}, func(t *testing.T, m *moving) {
		const limit, calls = 16 << 10, 1000
		m.ResizeRetryWindow(limit)
		var last []PutResult
		for i := range calls {
			time.Sleep(10 * time.Millisecond)
			last = m.send(newSDKCall(fmt.Sprint(i), 1), 1)
		}
		s := m.RetryStats()
		if s.Bytes > limit || s.Bytes < limit/2 || s.WindowMs < 1000 || s.WindowMs > 3000 {
			t.Errorf("the statistics are %+v", s)
		}
		m.wantRetry("the newest call", newSDKCall(fmt.Sprint(calls-1), 1), 2, last)
		if inWindow := calls - int(s.WindowMs)/10 + 1; !m.send(newSDKCall(fmt.Sprint(inWindow), 1), 2)[0].Repeated {
			t.Errorf("call %d is inside the reported window, and was stored again", inWindow)
		}
		m.send(newSDKCall("0", 1), 2)
		m.wantRecords("after the retry of a forgotten call", "s", calls+1)
	})
}

func TestCallIsRememberedForALimitedNumberOfAttempts(t *testing.T) {
	t.Parallel()
	withMovingShard(t, Config{}, func(_ *testing.T, m *moving) {
		c := newSDKCall("endless", 1)
		first := m.send(c, 1)
		for number := uint16(2); number <= 64; number++ {
			m.wantRetry("within the limit", c, 1000*number, first)
		}
		m.send(c, 2)
		m.wantRecords("beyond the limit", "s", 2)
	})
}
