package clientsim

import (
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/queue"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

const (
	queueName  = "work"
	visibility = 4 * time.Second
	// The handler of the job with this key needs more than twice the visibility timeout.
	longJobKey  = "long job"
	longJobTime = 9 * time.Second
)

// pool is the workers of a queue and what they have done. world.mu guards it.
type pool struct {
	w          *world
	workers    []*worker
	jobs       map[stream.Sequence]*job
	deliveries map[string]*delivery // by receipt handle
	done       map[*record]bool
	mishaps    mishaps
	longJobs   int // deliveries of the long job
}

// job is a stored record of the queue's stream.
type job struct {
	record       *record
	receives     int // the highest count that a handler has seen
	acknowledged bool
	handling     context.Context // of the latest handler that began with a live one; Work cancels it afterwards
}

type delivery struct {
	job       *job
	succeeded bool
}

// worker is a program that calls Queue.Work, and calls it again after a restart.
type worker struct {
	program
	restartable
	pool        *pool
	concurrency int

	// world.mu guards these.
	running   int       // handlers
	stalledTo time.Time // handlers do not return before then, unless their context ends
}

func (w *world) startPool() {
	p := &pool{w: w, jobs: map[stream.Sequence]*job{}, deliveries: map[string]*delivery{}, done: map[*record]bool{}, mishaps: mishaps{}}
	w.pool = p
	for i := range 2 {
		k := &worker{pool: p, concurrency: pick(w.rng, 1, 4, 16)}
		k.program = w.newProgram(fmt.Sprint("worker ", i), grpc.WithChainUnaryInterceptor(p.intercept))
		p.workers = append(p.workers, k)
		w.programs.Go(func() { k.repeat(w.reading, k.work) })
	}
}

func (k *worker) work(ctx context.Context) {
	err := queue.New(k.client, queueName).Work(ctx, k.handle,
		queue.WithConcurrency(k.concurrency), queue.WithPrefetch(pick(k.rng, 0, 8)),
		queue.WithBackoff(time.Second, 2*time.Second), queue.WithErrors(func(error) {}), queue.OnExpired(k.pool.onExpired))
	// A worker that stops during a fault may be unable to store its last results.
	if ctx.Err() == nil || err != nil && !stream.CodeOf(err).Retryable() {
		k.pool.w.locked(func() { k.pool.w.violate("%s has stopped: %v", k.name, err) })
	}
}

func (k *worker) handle(ctx context.Context, received queue.Record) error {
	p, w := k.pool, k.pool.w
	if received.PartitionKey == longJobKey {
		w.locked(func() { p.longJobs++ })
		sleep(ctx, longJobTime)
		return ctx.Err()
	}
	var d *delivery
	var work func(context.Context) error
	var stall time.Duration
	w.locked(func() {
		if d = p.deliver(received); d != nil {
			p.begin(ctx, d.job)
			work, stall = p.mishaps.plan(w, d.job.record), time.Until(k.stalledTo)
		}
		if k.running++; k.running > k.concurrency {
			w.violate("%s runs %d handlers, although its concurrency is %d", k.name, k.running, k.concurrency)
		}
	})
	defer w.locked(func() { k.running-- })
	if d == nil {
		return nil
	}
	if stall > 0 && !sleep(ctx, stall) {
		w.count("job handlers canceled")
		return context.Cause(ctx)
	}
	err := work(ctx)
	if err == nil {
		w.locked(func() { d.succeeded, p.done[d.job.record] = true, true })
	}
	return err
}

// deliver notes that a handler has got a record. It returns nil if nobody has put that.
func (p *pool) deliver(received queue.Record) *delivery {
	r := p.w.jobs.identify(received.StoredRecord, received.Place)
	if r == nil {
		return nil
	}
	j := p.jobs[received.Sequence]
	if j == nil {
		j = &job{record: r}
		p.jobs[received.Sequence] = j
	} else {
		p.w.counts["jobs redelivered"]++
	}
	// An earlier delivery can reach its handler late. Any acknowledgement of an expired record succeeds.
	if j.acknowledged && received.Receives > j.receives && !p.w.jobs.mayHaveExpired(r) {
		p.w.violate("%v was delivered again after its acknowledgement", r)
	}
	j.receives = max(j.receives, received.Receives)
	p.deliveries[received.Handle] = &delivery{job: j}
	return p.deliveries[received.Handle]
}

// begin checks that no other handler works on a job.
func (p *pool) begin(ctx context.Context, j *job) {
	if ctx.Err() != nil {
		return
	}
	if j.handling != nil && j.handling.Err() == nil && p.w.leasesHold() {
		p.w.violate("two handlers with live contexts work on %v", j.record)
	}
	j.handling = ctx
}

// intercept watches the workers' acknowledgements, which Work does not show.
func (p *pool) intercept(ctx context.Context, method string, req, resp any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	err := invoke(ctx, method, req, resp, conn, opts...)
	settle, ok := req.(*runnelv1.SettleQueueRecordsRequest)
	if !ok || settle.GetSettlement().GetAction() != runnelv1.QueueSettlement_ACTION_ACKNOWLEDGE {
		return err
	}
	failures := resp.(*runnelv1.SettleQueueRecordsResponse).GetFailures()
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	for i, handle := range settle.GetSettlement().GetReceiptHandles() {
		failed := err != nil || slices.ContainsFunc(failures, func(f *runnelv1.QueueFailure) bool { return int(f.GetIndex()) == i })
		switch d := p.deliveries[handle]; {
		case d == nil && p.longJobs > 0:
		case d == nil:
			p.w.violate("a worker has acknowledged a record that no handler has got")
		case !d.succeeded:
			p.w.violate("a worker has acknowledged %v, whose handler has not succeeded", d.job.record)
		case !failed:
			d.job.acknowledged = true
			p.w.counts["jobs acknowledged"]++
		}
	}
	return err
}

// onExpired checks that a report is true. A queue does not promise one for every expired record.
func (p *pool) onExpired(e client.Expired) {
	index, err := stream.ParseShardName(e.Shard)
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	p.w.counts["expiry reports of workers"]++
	for _, r := range p.w.jobs.records {
		if r.at != nil && (err != nil || (span{index, e.From, e.Next}).contains(r) && !p.w.jobs.mayHaveExpired(r)) {
			p.w.violate("a worker has reported %+v as expired, but %v is retained", e, r)
		}
	}
}

func (p *pool) allDone() error {
	for _, r := range p.w.jobs.records {
		if r.at != nil && !p.done[r] && !p.w.jobs.mayHaveExpired(r) {
			return fmt.Errorf("no handler has succeeded with %v", r)
		}
	}
	return nil
}

func (p *pool) drained(ctx context.Context) error {
	stats, err := queue.New(p.w.admin, queueName).Stats(ctx)
	if err == nil && stats.Backlog+stats.InFlight+stats.DeadLetters > 0 {
		return fmt.Errorf("it has %+v", stats)
	}
	return err
}

func (p *pool) submitLongJob() error {
	_, err := p.w.admin.Put(context.Background(), p.w.jobs.name, client.Record{PartitionKey: longJobKey})
	return err
}

// checkLongJob checks that a worker has kept the long job hidden until it was done.
func (p *pool) checkLongJob() error {
	err := within("the long job is done", p.drained)
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	if p.longJobs != 1 {
		return fmt.Errorf("a job that outlasts its visibility timeout was delivered %d times without a fault", p.longJobs)
	}
	return err
}
