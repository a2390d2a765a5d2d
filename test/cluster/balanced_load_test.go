//go:build faults

package cluster

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/kinesis"
	"github.com/aws/aws-sdk-go-v2/service/kinesis/types"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

const (
	// slowPut is the duration from which a successful put still counts as part of an outage.
	slowPut = 2 * time.Second
	// calmTime is how long all puts must succeed before an outage counts as over.
	calmTime = 8 * time.Second
)

// balancedLoad calls PutRecords through the load balancer ten times a second, with one record for each
// shard. It does not wait for earlier calls, and never repeats one.
type balancedLoad struct {
	s     *secured
	calls sync.WaitGroup
	stop  func()

	mu           sync.Mutex
	acknowledged map[string]bool
	open         map[int]time.Time // when each unanswered call began
	lastBad      time.Time         // when the latest call began that failed or was slow
	lastError    error
}

func (s *secured) startLoad() *balancedLoad {
	l := &balancedLoad{s: s, acknowledged: map[string]bool{}, open: map[int]time.Time{}}
	ctx, cancel := context.WithCancel(context.Background())
	l.stop = func() {
		cancel()
		l.calls.Wait()
	}
	s.t.Cleanup(l.stop)
	var clients []*kinesis.Client // several, so that every node gets a connection
	for range 2 * founders {
		clients = append(clients, s.kinesis(balancerAddr))
	}
	l.calls.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			l.calls.Go(func() { l.put(clients[i%len(clients)], i) })
			time.Sleep(100 * time.Millisecond)
		}
	})
	return l
}

func (l *balancedLoad) put(k *kinesis.Client, call int) {
	in, begun := &kinesis.PutRecordsInput{StreamName: new(streamName)}, time.Now()
	for i, shard := range l.s.shards {
		in.Records = append(in.Records, types.PutRecordsRequestEntry{
			PartitionKey: new("k"), ExplicitHashKey: shard.HashKeyRange.StartingHashKey, Data: fmt.Appendf(nil, "%d/%d\n", call, i),
		})
	}
	l.mu.Lock()
	l.open[call] = begun
	l.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	out, err := k.PutRecords(ctx, in)

	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.open, call)
	if err == nil {
		for i, r := range out.Records {
			if r.ErrorCode != nil {
				err = fmt.Errorf("%s: %s", *r.ErrorCode, *r.ErrorMessage)
			} else {
				l.acknowledged[string(in.Records[i].Data)] = true
			}
		}
	}
	if (err != nil || time.Since(begun) > slowPut) && begun.After(l.lastBad) {
		l.lastBad, l.lastError = begun, err
	}
}

// resumed waits until puts have succeeded for calmTime, and returns how long after since they began to.
func (l *balancedLoad) resumed(since time.Time) (outage time.Duration) {
	l.s.t.Helper()
	testenv.Within(l.s.t, time.Minute, "all puts through the load balancer succeed", func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		outage = max(0, l.lastBad.Sub(since))
		for _, begun := range l.open {
			if time.Since(begun) > slowPut {
				return fmt.Errorf("a put has been waiting for %v", time.Since(begun))
			}
		}
		if time.Since(since) < outage+calmTime {
			return fmt.Errorf("a put that began after %v failed or was slow: %v", outage, l.lastError)
		}
		return nil
	})
	return outage
}

// verify ends the load, and checks that every acknowledged record is stored, and none twice. It returns
// the number of stored records.
func (l *balancedLoad) verify() int {
	t, k := l.s.t, l.s.kinesis(balancerAddr)
	t.Helper()
	l.stop()
	stored := map[string]int{}
	for _, shard := range l.s.shards {
		at, err := k.GetShardIterator(l.s.bounded(), &kinesis.GetShardIteratorInput{
			StreamName: new(streamName), ShardId: shard.ShardId, ShardIteratorType: types.ShardIteratorTypeTrimHorizon,
		})
		if err != nil {
			t.Fatal(err)
		}
		for iterator, more := at.ShardIterator, true; more; {
			page, err := k.GetRecords(l.s.bounded(), &kinesis.GetRecordsInput{ShardIterator: iterator})
			if err != nil {
				t.Fatal(err)
			}
			for _, r := range page.Records {
				if stored[string(r.Data)]++; stored[string(r.Data)] > 1 {
					t.Errorf("record %q is stored twice", r.Data)
				}
			}
			iterator, more = page.NextShardIterator, len(page.Records) > 0 || *page.MillisBehindLatest > 0
		}
	}
	for record := range l.acknowledged {
		if stored[record] == 0 {
			t.Errorf("record %q was acknowledged, but is not stored", record)
		}
	}
	if len(l.acknowledged) == 0 {
		t.Error("no record was acknowledged")
	}
	t.Logf("%d records were acknowledged, and %d are stored", len(l.acknowledged), len(stored))
	return len(stored)
}
