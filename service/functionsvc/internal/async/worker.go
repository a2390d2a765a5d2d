package async

import (
	"context"
	"fmt"
	"hash/crc32"
	"sync"
	"time"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/internal/lib/wake"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/jobs"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/internal/restorehold"
	"github.com/runnel-io/runnel/stream"
)

const (
	// concurrency limits the events of one queue that are in progress.
	concurrency = 32
	// pollInterval bounds the delay of a retry that has become due, and of an event whose wakeCall was lost.
	pollInterval = time.Second
	// settlePause lets a burst of events cause one scan or one wakeCall.
	settlePause = 5 * time.Millisecond
	// removeAfter is how long a queue stays empty before it is deleted, which ends its polling.
	removeAfter = 10 * time.Second
)

// Run works on this node's share of the queues until ctx ends.
func (s *Events) Run(ctx context.Context) {
	jobs.Run(ctx, jobs.Each(s.owner, s.queues.Watch, func(q *queue) *jobs.Job {
		if q.Cluster != restorehold.Cluster(s.env) {
			return nil
		}
		j := &jobs.Job{
			ID: q.ID, Partition: q.placement(), Run: func(ctx context.Context) error { return s.work(ctx, q) },
			Logger: s.env.Logger.With("function", q.Function.ARN()), Warning: "cannot run asynchronous events; will retry",
		}
		if q.DataKey != nil { // the worker needs a key that is added later
			j.Version = 1
		}
		return j
	}))
}

// placement returns a partition that stores nothing. Its owner works on the queue, which spreads functions over nodes.
func (q *queue) placement() kv.Partition {
	return kv.Partition(fmt.Sprintf("%s/%d", partition, crc32.ChecksumIEEE([]byte(q.Function.ARN()))%64))
}

func (s *Events) wakeLocal(queueID string) {
	if signal, ok := s.workers.Load(queueID); ok {
		signal.(wake.Signal).Notify()
	}
}

// wake tells the worker of a queue, on any node, about a new event. It does not wait.
func (s *Events) wake(ctx context.Context, q *queue) {
	if s.owner.Owns(q.placement()) {
		s.wakeLocal(q.ID)
		return
	}
	if _, pending := s.waking.LoadOrStore(q.ID, true); pending {
		return
	}
	c := s.env.Broker.Cluster()
	c.Go(supervise.Func(supervise.Detach(ctx), func() {
		ctx, cancel := context.WithTimeout(c.Context(), pollInterval)
		defer cancel()
		retry.Sleep(ctx, settlePause)
		s.waking.Delete(q.ID)
		if node := s.owner.Node(q.placement()); node != "" {
			_, _ = wakeCall.At(ctx, s.env.Broker, node, wakeRequest{q.ID}) // the worker also polls
		}
	}))
}

// worker starts the steps of one queue's events.
type worker struct {
	*Events
	queue  *queue
	signal wake.Signal

	steps    sync.WaitGroup
	running  map[string]bool // by event ID
	finished chan string
	waiting  int64 // the queue's part of the gauge
}

// work returns nil once it has deleted the empty queue.
func (s *Events) work(ctx context.Context, q *queue) error {
	w := &worker{Events: s, queue: q, signal: wake.New(), running: map[string]bool{}, finished: make(chan string, concurrency)}
	s.workers.Store(q.ID, w.signal)
	defer s.workers.Delete(q.ID)
	defer w.setWaiting(0)
	defer w.steps.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for lastBusy := time.Now(); retry.Sleep(ctx, settlePause); {
		switch err := w.startDue(ctx); {
		case stream.CodeOf(err) == stream.CodeCorrupt:
			return err
		case err != nil || w.waiting > 0: // an election must not cancel the running invocations
			lastBusy = time.Now()
		case time.Since(lastBusy) >= removeAfter:
			if gone, err := s.removeQueue(ctx, q, false); gone || err != nil {
				return err
			}
		}
		select {
		case <-w.signal:
		case <-time.After(pollInterval):
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

func (w *worker) setWaiting(events int64) {
	pending, _ := w.invoker.EventMetrics()
	pending.Add(float64(events - w.waiting))
	w.waiting = events
}

// startDue starts a step for the events that have been due the longest.
func (w *worker) startDue(ctx context.Context) error {
	for len(w.finished) > 0 { // before the scan, which therefore sees what these steps have written
		delete(w.running, <-w.finished)
	}
	reading, cancel := context.WithTimeout(ctx, cluster.OperationTimeout)
	defer cancel()
	count, err := w.env.KV.Get(reading, partition, w.queue.key("count"))
	if err != nil {
		return err
	}
	if w.setWaiting(count.Counter()); w.waiting == 0 || len(w.running) == concurrency {
		return nil
	}
	due := kv.Range{Start: w.queue.dueKey(&event{}), End: w.queue.dueKey(&event{DueMs: w.env.Now().UnixMilli() + 1})}
	page, err := w.env.KV.Scan(reading, partition, kv.Query{Range: due, MaxItems: concurrency})
	for _, row := range page.Items {
		e, err := kvdoc.Decode[event](row)
		if err != nil {
			return err
		}
		if !w.running[e.ID] && len(w.running) < concurrency {
			w.start(ctx, e, kv.Condition{Key: row.Key, Revision: row.Revision})
		}
	}
	return err
}

func (w *worker) start(ctx context.Context, e *event, row kv.Condition) {
	release, err := w.invoker.ReserveEvent(w.queue.Function, int(e.Cost))
	if err != nil {
		return // the event stays due until there is memory
	}
	s := &step{Events: w.Events, queue: w.queue, event: e, row: row, ref: w.queue.Function}
	s.ref.Qualifier = e.Qualifier
	w.running[e.ID] = true
	w.steps.Go(supervise.Func(ctx, func() {
		defer w.signal.Notify()
		defer func() { w.finished <- e.ID }()
		defer release()
		s.run(ctx)
	}))
}
