package client_test

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/clienttest"
	"github.com/runnel-io/runnel/client/producer"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/stream"
	"github.com/runnel-io/runnel/test/client/internal/testlink"
)

// store puts one record and waits until it is stored.
func store(t *testing.T, p *producer.Producer, key string) producer.Result {
	t.Helper()
	r := put(t, p, client.Record{PartitionKey: key}).Wait(testContext(t))
	must(t, r.Err)
	return r
}

func producerRecreate(t *testing.T, n *clienttest.Node, shards int) {
	t.Helper()
	c := n.Client()
	must(t, c.DeleteStream(t.Context(), "s"))
	must(t, c.WaitDeleted(t.Context(), "s"))
	n.Create("s", shards)
}

// A writer writes until ctx ends, and reports the size of each record that is stored.
type producerWriter func(ctx context.Context, t *testing.T, c *client.Client, stored func(bytes int))

// backlog is a producer that always has records of the given size.
func backlog(cfg producer.Config, size int) producerWriter {
	return func(ctx context.Context, t *testing.T, c *client.Client, stored func(int)) {
		cfg.BufferRecords, cfg.BufferBytes = 2000, stream.MaxRecordBytes
		p, data := newProducer(t, c, "s", cfg), make([]byte, size)
		for i := 0; ctx.Err() == nil; i++ {
			_ = p.Put(ctx, client.Record{PartitionKey: fmt.Sprint(i), Data: data}, func(r producer.Result) {
				if r.Err == nil {
					stored(size)
				}
			})
		}
		_ = p.Close(ctx)
	}
}

// trickle offers 120 % of the quota in small puts, and so takes each token as it appears.
func trickle(size int) producerWriter {
	return func(ctx context.Context, _ *testing.T, c *client.Client, stored func(int)) {
		records := make([]client.Record, 24)
		for i := range records {
			records[i] = client.Record{PartitionKey: fmt.Sprint(i), Data: make([]byte, size)}
		}
		for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
			results, _ := c.PutBatch(ctx, "s", records)
			for _, r := range results {
				if r.Err == nil {
					stored(size)
				}
			}
		}
	}
}

// shares runs two writers on one throttled shard for d, after the first has emptied its bucket. It
// returns the part of the quota that each got.
func shares(t *testing.T, d time.Duration, writers ...producerWriter) (got [2]float64) {
	n := clienttest.Start(t, clienttest.WithQuotas())
	n.Create("s", 1)
	const warmUp = 6 * time.Second
	ctx, cancel := context.WithTimeout(t.Context(), warmUp+d)
	defer cancel()
	var mu sync.Mutex
	var all sync.WaitGroup
	for i, write := range writers {
		c, from := n.Client(), time.Now().Add(warmUp*time.Duration(1-i))
		all.Go(func() {
			write(ctx, t, c, func(size int) {
				mu.Lock()
				defer mu.Unlock()
				if !time.Now().Before(from) {
					got[i] += max(1.0/1000, float64(size)/(1<<20)) / d.Seconds()
				}
			})
		})
		time.Sleep(time.Until(from))
	}
	all.Wait()
	return got
}

// The shares are counted in simulated time, but pauses are random: equal writers get 0.5 with a deviation
// of about 0.05. BenchmarkClientRates in test/release measures them with real processes.
func TestEveryWriterGetsAShare(t *testing.T) {
	cases := []struct {
		name          string
		first, second producerWriter
		least         float64
	}{
		{"equal producers", backlog(producer.Config{}, 10), backlog(producer.Config{}, 10), 0.25},
		{"equal producers of large records", backlog(producer.Config{}, 50<<10), backlog(producer.Config{}, 50<<10), 0.25},
		{"a producer next to small puts", trickle(10), backlog(producer.Config{}, 10), 0.15},
		{"the largest records next to small puts", trickle(1100), backlog(producer.Config{}, 1000<<10), 0.15},
		// These cost the most CPU time.
		{"containers next to small puts", trickle(1000), backlog(producer.Config{Aggregate: true}, 1100), 0.15},
		{"equal producers without deduplication", backlog(producer.Config{AtLeastOnce: true}, 10), backlog(producer.Config{AtLeastOnce: true}, 10), 0.25},
		{"both kinds of producer", backlog(producer.Config{AtLeastOnce: true}, 10), backlog(producer.Config{}, 10), 0.15},
	}
	for _, c := range testenv.Size(cases[:4], cases) {
		t.Run(c.name, func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				got := shares(t, 20*time.Second, c.first, c.second)
				t.Logf("shares: %.2f", got)
				if sum := got[0] + got[1]; min(got[0], got[1]) < c.least || sum < 0.85 || sum > 1.15 {
					t.Errorf("the writers got %.2f of the quota, want at least %.2f each and 1 together", got, c.least)
				}
			})
		})
	}
}

func TestTimeoutHoldsForEveryRecord(t *testing.T) {
	const timeout, slack = 3 * time.Second, 300 * time.Millisecond
	faults := map[string]func(*clienttest.Node, *testlink.Link){
		"frozen": func(_ *clienttest.Node, l *testlink.Link) { l.Freeze() },
		"cut":    func(_ *clienttest.Node, l *testlink.Link) { l.Cut() },
		"throttled": func(n *clienttest.Node, _ *testlink.Link) {
			n.Fail("Put", 1<<30, stream.Errorf(stream.CodeThroughputExceeded, "slow down"))
		},
		"responses lost": func(n *clienttest.Node, _ *testlink.Link) {
			n.Fail("Put", 1<<30, stream.Errorf(stream.CodeUnknownOutcome, "lost"))
		},
	}
	for fault, inject := range faults {
		for name, cfg := range map[string]producer.Config{
			"default": {}, "at least once": {AtLeastOnce: true}, "lingering": {Linger: time.Minute}, "before the shards are known": {Lanes: 3},
		} {
			t.Run(fault+"/"+name, func(t *testing.T) {
				testnet.Simulate(t, func(t *testing.T) {
					n := clienttest.Start(t)
					n.Create("s", 1)
					link := testlink.New(testnet.Dialer(t))
					defer link.Heal()
					cfg.Timeout = timeout
					p := newProducer(t, n.Client(link.Option()), "s", cfg)
					if cfg.Lanes == 0 {
						warm := put(t, p, client.Record{PartitionKey: "warm"})
						flush(t, p)
						must(t, warm.Wait(t.Context()).Err)
					}
					inject(n, link)
					var rejected sync.Map
					for i := range 40 {
						key, began := fmt.Sprint(i), time.Now()
						must(t, p.Put(t.Context(), client.Record{PartitionKey: key}, func(r producer.Result) {
							if took := time.Since(began); r.Err == nil || took < timeout || took > timeout+slack {
								t.Errorf("record %s had its result after %v: %v", key, took, r.Err)
							}
							if stream.CodeOf(r.Err) != stream.CodeUnknownOutcome {
								rejected.Store(key, r.Err)
							}
						}))
						time.Sleep(130 * time.Millisecond)
					}
					time.Sleep(time.Minute)
					if s := p.Summary(); s.Failed != 40 {
						t.Errorf("summary: %+v", s)
					}
					link.Heal()
					time.Sleep(time.Second)
					for _, r := range readAll(t, n.Client(), "s") {
						if err, is := rejected.Load(r.PartitionKey); is {
							t.Errorf("record %s is stored, but failed with %v", r.PartitionKey, err)
						}
					}
				})
			})
		}
	}
}

// One record of a batch times out and its caller reuses the buffer. The other record is still stored
// once, and nothing is stored that was not put.
func TestABatchOutlivesItsLateRecords(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := clienttest.Start(t)
		n.Create("s", 1)
		link := testlink.New(testnet.Dialer(t))
		p := newProducer(t, n.Client(link.Option()), "s", producer.Config{Lanes: 1, Timeout: 10 * time.Second, Linger: 5 * time.Second})
		store(t, p, "warm")
		data, late := []byte("early"), make(chan error, 1)
		must(t, p.Put(t.Context(), client.Record{PartitionKey: "k", Data: data}, func(r producer.Result) {
			clear(data)
			late <- r.Err
		}))
		time.Sleep(4 * time.Second)
		young := put(t, p, client.Record{PartitionKey: "k", Data: []byte("later")})
		link.Freeze()
		if err := <-late; stream.CodeOf(err) != stream.CodeUnknownOutcome {
			t.Errorf("the early record: %v", err)
		}
		link.Cut() // loses the attempts so far
		link.Heal()
		must(t, young.Wait(t.Context()).Err)
		var stored [][]byte
		for _, r := range readAll(t, n.Client(), "s") {
			stored = append(stored, r.Data)
		}
		if got := string(bytes.Join(stored, []byte(" "))); got != " early later" {
			t.Errorf("stored: %q", got)
		}
	})
}

// A later, definite error does not undo an attempt that may have stored the record.
func TestAnUnknownOutcomeIsNotForgotten(t *testing.T) {
	for name, cfg := range map[string]producer.Config{"default": {}, "at least once": {AtLeastOnce: true}} {
		for _, last := range []stream.Code{stream.CodeThroughputExceeded, stream.CodeAccessDenied, stream.CodeFenced} {
			t.Run(fmt.Sprint(name, "/", last), func(t *testing.T) {
				testnet.Simulate(t, func(t *testing.T) {
					n := clienttest.Start(t)
					n.Create("s", 1)
					n.Fail("Put", 1, stream.Errorf(stream.CodeUnknownOutcome, "lost"))
					n.Fail("Put", 1<<30, stream.Errorf(last, "rejected"))
					cfg.Timeout = time.Second
					r := put(t, newProducer(t, n.Client(), "s", cfg), client.Record{PartitionKey: "k"}).Wait(t.Context())
					if stream.CodeOf(r.Err) != stream.CodeUnknownOutcome || r.Attempts < 2 || len(readAll(t, n.Client(), "s")) != 1 {
						t.Errorf("the stored record has the result %+v", r)
					}
				})
			})
		}
	}
}

// The producer does not notice the deletion, because it is idle meanwhile.
func TestProducerFindsTheShardsOfARecreatedStream(t *testing.T) {
	for name, c := range map[string]struct {
		before, after int
		split         bool
		cfg           producer.Config
	}{
		"fewer shards":                {before: 4, after: 1},
		"fewer shards, and resharded": {before: 4, after: 1, split: true},
		"containers":                  {before: 1, after: 4, cfg: producer.Config{Aggregate: true, Lanes: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				n := clienttest.Start(t)
				n.Create("s", c.before)
				admin := n.Client()
				c.cfg.Linger, c.cfg.Timeout = time.Second, 20*time.Second
				p := newProducer(t, n.Client(), "s", c.cfg)
				store(t, p, "old")
				producerRecreate(t, n, c.after)
				if c.split {
					must(t, admin.SplitShard(t.Context(), "s", stream.ShardName(0), stream.HashKey{Hi: 1 << 63}))
					_, err := admin.WaitActive(t.Context(), "s")
					must(t, err)
				}
				// The first key is in the first quarter of the hash space, so that shard 0 accepts its container.
				futures := []*producer.Future{put(t, p, client.Record{PartitionKey: "a"})}
				for i := range 39 {
					futures = append(futures, put(t, p, client.Record{PartitionKey: fmt.Sprint(i)}))
				}
				for _, f := range futures {
					must(t, f.Wait(t.Context()).Err)
				}
				if got := readAll(t, admin, "s"); len(got) != 40 { // readAll checks the shard of each key
					t.Errorf("%d records are stored", len(got))
				}
			})
		})
	}
}

// putCalls is a hook that sees the batches of a producer.
type putCalls struct {
	mu           sync.Mutex
	calls        []client.Call
	active, most int
	lists        atomic.Int32
}

func (h *putCalls) OnCall(ctx context.Context, c client.Call) (context.Context, func(error)) {
	if c.Method == "ListShards" {
		h.lists.Add(1)
	}
	if c.Method != "Put" {
		return ctx, nil
	}
	h.mu.Lock()
	h.calls, h.active = append(h.calls, c), h.active+1
	h.most = max(h.most, h.active)
	h.mu.Unlock()
	time.Sleep(10 * time.Millisecond) // the network's delay
	return ctx, func(error) {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.active--
	}
}

func TestBatching(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := clienttest.Start(t)
		n.Create("s", 1)
		run := func(cfg producer.Config, records int) (*putCalls, time.Duration) {
			h, began := &putCalls{}, time.Now()
			p := newProducer(t, n.Client(client.WithHooks(h)), "s", cfg)
			var all sync.WaitGroup
			for i := range records {
				all.Add(1)
				must(t, p.Put(t.Context(), client.Record{PartitionKey: fmt.Sprint(i), Data: make([]byte, 100)}, func(producer.Result) { all.Done() }))
			}
			all.Wait()
			if s := p.Summary(); s.Failed > 0 {
				t.Errorf("summary: %+v", s)
			}
			return h, time.Since(began)
		}
		if _, took := run(producer.Config{}, 1); took > 50*time.Millisecond {
			t.Errorf("an idle producer took %v", took)
		}
		if h, took := run(producer.Config{Lanes: 1, Linger: time.Second}, 10); took < time.Second || took > 1100*time.Millisecond || len(h.calls) != 1 {
			t.Errorf("with Linger, %d batches took %v", len(h.calls), took)
		}
		if h, _ := run(producer.Config{Lanes: 3}, 3000); h.most != 3 || len(h.calls) > 30 {
			t.Errorf("a busy producer with 3 lanes sent %d batches, %d at once", len(h.calls), h.most)
		}
		h, _ := run(producer.Config{BatchBytes: 1000}, 100)
		for _, c := range h.calls {
			if c.Bytes > 1000 {
				t.Errorf("a batch has %d bytes", c.Bytes)
			}
		}
		if h, _ := run(producer.Config{AtLeastOnce: true}, 100); h.lists.Load() != 0 {
			t.Error("a producer with AtLeastOnce listed the shards")
		}
		if h, _ := run(producer.Config{Aggregate: true, Lanes: 1, Linger: time.Second}, 100); len(h.calls) != 1 || h.calls[0].Records != 1 {
			t.Errorf("with Aggregate, the batches are %+v", h.calls)
		}
	})
}

func TestBufferBytesLimitsPut(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := clienttest.Start(t)
		n.Create("s", 1)
		n.Stop()
		p := newProducer(t, n.Client(), "s", producer.Config{BufferBytes: stream.MaxRecordBytes, RefuseWhenFull: true})
		r := client.Record{PartitionKey: "k", Data: make([]byte, 1<<20-1)}
		for range 10 {
			put(t, p, r)
		}
		err := p.Put(t.Context(), r, func(producer.Result) { t.Error("a rejected record has a result") })
		if stream.CodeOf(err) != stream.CodeOverloaded {
			t.Errorf("got %v", err)
		}
	})
}

// Giving up on a future does not give up its record.
func TestWaitEndsBeforeTheRecord(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := clienttest.Start(t)
		n.Create("s", 1)
		f := put(t, newProducer(t, n.Client(), "s", producer.Config{Linger: time.Second}), client.Record{PartitionKey: "k"})
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if err := f.Wait(ctx).Err; stream.CodeOf(err) != stream.CodeUnknownOutcome {
			t.Errorf("got %v", err)
		}
		must(t, f.Wait(t.Context()).Err)
	})
}

func TestAForgottenBatchIsReported(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := clienttest.Start(t)
		n.Create("s", 1)
		n.Fail("Put", 1, stream.Errorf(stream.CodeUnknownOutcome, "lost"))
		n.Fail("Put", 1, stream.Errorf(stream.CodeForgotten, "too long ago"))
		p := newProducer(t, n.Client(), "s", producer.Config{})
		if r := put(t, p, client.Record{PartitionKey: "k"}).Wait(t.Context()); stream.CodeOf(r.Err) != stream.CodeForgotten || r.Attempts != 2 {
			t.Errorf("result: %+v", r)
		}
		store(t, p, "k")
	})
}

// With any number of lanes, no record of the old producer follows one of the new with the same key.
func TestALaterEpochFencesEachKeyThatItWrites(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := clienttest.Start(t)
		n.Create("s", 2)
		c := n.Client()
		for i := range byte(8) {
			key, cfg := fmt.Sprint(i), producer.Config{ID: stream.ProducerID{1, i}, Lanes: 4}
			old := newProducer(t, c, "s", cfg)
			store(t, old, key)
			cfg.Epoch++
			store(t, newProducer(t, c, "s", cfg), key)
			if err := put(t, old, client.Record{PartitionKey: key}).Wait(t.Context()).Err; stream.CodeOf(err) != stream.CodeFenced {
				t.Errorf("key %s from the old producer: %v", key, err)
			}
		}
	})
}
