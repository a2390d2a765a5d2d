//go:build faults

package mirror

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/kinesis"
	"github.com/aws/aws-sdk-go-v2/service/kinesis/types"

	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// ledger puts unique records into a stream, at any site, and remembers those that were acknowledged.
// It is safe for concurrent use.
type ledger struct {
	t      testing.TB
	stream string
	record func(id int) (key, data string)
	pause  time.Duration // between the puts of each producer

	mu    sync.Mutex
	sent  int
	acked map[string]string // sequence numbers by data
}

func newLedger(t testing.TB, stream string) *ledger {
	return &ledger{t: t, stream: stream, record: noiseRecord, pause: 50 * time.Millisecond, acked: map[string]string{}}
}

func noiseRecord(id int) (key, data string) {
	key = strconv.Itoa(id)
	return key, key + ":" + testenv.NoiseText(key, 16+id%400)
}

// put makes one call, and returns an error unless all of its records are acknowledged.
func (l *ledger) put(c *kinesis.Client, count int) error {
	l.mu.Lock()
	first := l.sent
	l.sent += count
	l.mu.Unlock()
	entries := make([]types.PutRecordsRequestEntry, count)
	for i := range entries {
		key, data := l.record(first + i)
		entries[i] = types.PutRecordsRequestEntry{PartitionKey: &key, Data: []byte(data)}
	}
	out, err := c.PutRecords(l.t.Context(), &kinesis.PutRecordsInput{StreamName: &l.stream, Records: entries})
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, r := range out.Records {
		if r.ErrorCode != nil {
			err = fmt.Errorf("%s: %s", *r.ErrorCode, *r.ErrorMessage)
			continue
		}
		l.acked[string(entries[i].Data)] = *r.SequenceNumber
	}
	return err
}

// produce puts through every node of a site until stop is called, which waits for the last responses.
func (l *ledger) produce(s *site) (stop func()) {
	ctx, cancel := context.WithCancel(l.t.Context())
	var producers sync.WaitGroup
	for _, n := range s.Cluster {
		c := s.kinesisAt(n)
		producers.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				_ = l.put(c, 1+i%8) // Failures show as a lack of progress.
				retry.Sleep(ctx, l.pause)
			}
		})
	}
	stop = func() { cancel(); producers.Wait() }
	l.t.Cleanup(stop)
	return stop
}

// nextID returns an ID that is greater than those of all puts so far.
func (l *ledger) nextID() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.sent
}

func (l *ledger) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.acked)
}

// awaitMore waits until so many more records are acknowledged.
func (l *ledger) awaitMore(records int) {
	l.t.Helper()
	want := l.count() + records
	testenv.Eventually(l.t, "more puts are acknowledged", func() bool { return l.count() >= want })
}

// check returns an error unless the stream has every acknowledged record under its sequence number, and
// no record twice.
func (l *ledger) check(c *contents) error {
	stored := map[string]string{}
	for _, s := range c.shards {
		for _, r := range s.records {
			if other, ok := stored[r.data]; ok {
				return fmt.Errorf("record %v is also stored at %s", r, other)
			}
			stored[r.data] = r.number
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for data, number := range l.acked {
		if stored[data] != number {
			return fmt.Errorf("record %.20q was acknowledged at %s, but is stored at %q", data, number, stored[data])
		}
	}
	return nil
}
