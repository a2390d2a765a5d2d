package scenario

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/stream"
)

// faultyQueues adds a queue for one receiver to a liar's stream.
type faultyQueues struct {
	*liar
	queue faultyQueue
}

func (*faultyQueues) SetOnDemand(context.Context, string) error { return nil }

func (f *faultyQueues) CreateQueue(context.Context, string, string, time.Duration) (load.Queue, error) {
	f.queue.stream = f.liar
	return &f.queue, nil
}

type faultyQueue struct {
	stream      *liar
	next, calls int
	deleted     bool
}

func (q *faultyQueue) Receiver(context.Context, int, bool) (load.Receiver, error) { return q, nil }

func (q *faultyQueue) Delete(context.Context) error {
	q.deleted = true
	return nil
}

func (q *faultyQueue) Receive() (got []load.Delivery, err error) {
	time.Sleep(50 * time.Millisecond)
	q.stream.mu.Lock()
	defer q.stream.mu.Unlock()
	if q.calls++; q.calls == 2 && q.stream.sin == "forgets" {
		q.next--
	}
	for _, r := range q.stream.records[q.next:] {
		got = append(got, load.Delivery{Handle: strconv.Itoa(q.next), PartitionKey: r.PartitionKey, Data: r.Data, Requested: time.Now()})
		q.next++
	}
	return append(got, load.Delivery{Data: []byte("from another producer")}), nil
}

func (q *faultyQueue) Acknowledge(handles []string) ([]error, error) {
	if q.stream.sin == "unreachable" {
		return nil, stream.Errorf(stream.CodeUnavailable, "no leader")
	}
	return make([]error, len(handles)), nil
}

func TestQueueVerification(t *testing.T) {
	for fault, want := range map[string][]string{
		"none": nil, "unreachable": nil, "lost": {"lost"}, "changed": {"changed"},
		"duplicated": {"in flight twice"}, "forgets": {"delivered after acknowledgement"},
	} {
		synctest.Test(t, func(t *testing.T) {
			service := &faultyQueues{liar: &liar{sin: fault}}
			cfg := config(t, service)
			cfg.ReceiveBatch, cfg.Sizes = 100, load.Fixed(0)
			run, err := New("queue", cfg)
			if err != nil {
				t.Fatal(err)
			}
			r, err := run.Do(t.Context())
			if fault == "unreachable" {
				if stream.CodeOf(err) != stream.CodeUnavailable || r.Checked != nil {
					t.Errorf("an unreachable queue gives %v and the verdict %+v", err, r.Checked)
				}
				return
			}
			got, broken := slices.Sorted(maps.Keys(r.Checked.Broken)), want != nil
			if !slices.Equal(got, want) || errors.Is(err, ErrBroken) != broken || service.queue.deleted == broken {
				t.Errorf("%s: found %q, want %q; error %v; queue deleted: %v", fault, got, want, err, service.queue.deleted)
			}
		})
	}
}
