package client_test

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/clienttest"
	"github.com/runnel-io/runnel/client/packing"
	"github.com/runnel-io/runnel/client/producer"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/stream"
)

// slowPuts delays each put by a random time, and counts the puts in flight.
type slowPuts struct {
	mu           sync.Mutex
	delay        func() time.Duration
	flying, peak int
}

func (s *slowPuts) OnCall(ctx context.Context, c client.Call) (context.Context, func(error)) {
	if c.Method != "Put" {
		return ctx, nil
	}
	s.mu.Lock()
	s.flying++
	s.peak = max(s.peak, s.flying)
	delay := s.delay()
	s.mu.Unlock()
	time.Sleep(delay)
	return ctx, func(error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.flying--
	}
}

// takePeak returns the most puts that were in flight since its last call.
func (s *slowPuts) takePeak() (peak int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	peak, s.peak = s.peak, 0
	return peak
}

func TestLanesFollowTheBacklog(t *testing.T) {
	for name, c := range map[string]struct {
		cfg     producer.Config
		resizes bool
	}{
		"by default":       {producer.Config{}, true},
		"with a chosen ID": {producer.Config{ID: stream.ProducerID{1}}, false},
		"with Lanes":       {producer.Config{Lanes: 2}, false},
	} {
		t.Run(name, func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) { testLanesFollowTheBacklog(t, c.cfg, c.resizes) })
		})
	}
}

func testLanesFollowTheBacklog(t *testing.T, cfg producer.Config, resizes bool) {
	rng, n := testenv.Rand(t), clienttest.Start(t)
	n.Create("s", 1)
	puts := &slowPuts{delay: func() time.Duration { return time.Duration(5+rng.IntN(20)) * time.Millisecond }}
	c := n.Client(client.WithHooks(puts))
	cfg.BatchBytes = 400 // about 40 records
	p, sent := newProducer(t, c, "s", cfg), 0
	send := func(records int, pause time.Duration) {
		for range records {
			put(t, p, client.Record{PartitionKey: fmt.Sprint(sent % 97), Data: fmt.Append(nil, 1_000_000+sent)})
			sent++
			time.Sleep(pause)
		}
	}
	for round := range 3 {
		send(5000, 0)
		for range 3 {
			time.Sleep(100 * time.Millisecond)
			n.Fail("Put", 1, stream.Errorf(stream.CodeUnknownOutcome, "the response is lost"))
		}
		if round == 2 { // while lanes are split
			must(t, c.SplitShard(t.Context(), "s", stream.ShardName(0), stream.HashKey{Hi: 1 << 63}))
			send(1000, 0)
			break
		}
		flush(t, p)
		if peak := puts.takePeak(); peak > 16 || (peak > 4) != resizes {
			t.Errorf("with a backlog, %d batches were in flight", peak)
		}
		send(500, time.Millisecond)
		puts.takePeak()
		if send(200, time.Millisecond); puts.takePeak() != 2 {
			t.Error("a light load does not use two lanes")
		}
	}
	flush(t, p)
	got, last := readAll(t, c, "s"), map[string]int{}
	for _, r := range got {
		number, _ := strconv.Atoi(string(r.Data))
		if number <= last[r.PartitionKey] {
			t.Fatalf("record %d of key %s follows %d", number, r.PartitionKey, last[r.PartitionKey])
		}
		last[r.PartitionKey] = number
	}
	if len(got) != sent {
		t.Errorf("%d of %d records are stored: %+v", len(got), sent, p.Summary())
	}
}

// Compress must escape data that looks compressed, which enlarges it.
func TestRecordThatOutgrowsTheBufferFails(t *testing.T) {
	n := clienttest.Start(t)
	n.Create("s", 1)
	p := newProducer(t, n.Client(), "s", producer.Config{Compress: true, BufferBytes: stream.MaxRecordBytes})
	data := testenv.Noise("large", stream.MaxRecordBytes-1)
	copy(data, packing.Compress(make([]byte, 1000)))
	if r := put(t, p, client.Record{PartitionKey: "k", Data: data}).Wait(testContext(t)); stream.CodeOf(r.Err) != stream.CodeValidation {
		t.Errorf("got %v", r.Err)
	}
	store(t, p, "next")
}
