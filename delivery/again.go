package delivery

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/setaside"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

// Again is what came of an object of records that were set aside.
type Again struct {
	Object  string // "" if there are no more
	Records int
	Failed  int    // that stay set aside, in the same object if it is all of them
	Reason  string // of the last of them
}

// DeliverAgain delivers the next object of records that a delivery stream has set aside, past
// its source, and removes it. If look is true it only counts them. It waits a moment for the engine to
// hear of version, which is the least to go by: an update is often made for just this call.
//
// The id of the batch follows from the object: when the answer is lost and it comes again, the
// destination sees the same batch. An object whose records expand past maxRetryBytes makes several.
func (e *Engine) DeliverAgain(ctx context.Context, name string, version int, which setaside.Which, look bool) (Again, error) {
	return e.DeliverAgainFrom(ctx, name, version, nil, which, look)
}

// DeliverAgainFrom is DeliverAgain for the objects of from, or of the route's error output if from is nil.
// Records that fail again stay where they came from.
func (e *Engine) DeliverAgainFrom(ctx context.Context, name string, version int, from *setaside.Output, which setaside.Which, look bool) (Again, error) {
	p, err := e.await(ctx, name, version)
	if err != nil {
		return Again{}, err
	}
	s := p.stream.Load()
	route, err := p.route(s.Version)
	if err != nil {
		return Again{}, err
	}
	failures, aside := from, Aside(from)
	if from == nil {
		if route.Failures == nil {
			return Again{}, stream.Errorf(stream.CodeInvalidArgument, "the error output of this delivery stream cannot be read, so its records cannot be retried")
		}
		failures, aside = route.Failures.SharedWith(e.namesake(s)), route.Aside
	}
	object, err := failures.Next(ctx, which)
	if err != nil || object == "" {
		return Again{}, err
	}
	b := destination.Batch{Shard: "set aside", Records: failures.Records(ctx, object)}
	sum := sha256.Sum256(fmt.Appendf(nil, "%d again %s", s.originalID(), object))
	b.ID = [16]byte(sum[:16])
	out := Again{Object: object}
	for r, err := range b.Records { // all of it can be read, or nothing is sent
		out.Records++
		if err != nil {
			out.Failed, out.Reason = out.Records, short(err.Error())
			return out, ctx.Err()
		}
		if out.Records == 1 {
			b.Arrived = time.UnixMilli(r.ArrivedMs)
		}
	}
	if look {
		return out, nil
	}
	ctx, end, err := p.beginRetry(ctx)
	if err != nil {
		return Again{}, err
	}
	defer end()
	failed, err := e.againInBatches(ctx, s, route, &b)
	if err != nil {
		return Again{}, stream.Errorf(stream.CodeUnavailable, "cannot deliver the records of %s: %s", object, short(err.Error()))
	}
	if len(failed) == 0 {
		return out, failures.Remove(ctx, object)
	}
	out.Reason = short(failed[len(failed)-1].Message)
	left, err := route.deadLetters(&b, failed)
	if err != nil {
		return Again{}, err
	}
	out.Failed = left.whole + left.partly
	if left.whole == out.Records { // nothing has arrived, so the object is still right
		return out, nil
	}
	if err := aside.Put(ctx, &left.batch, left.failed, setaside.Try{Attempts: 1, Ended: time.Now()}); err != nil {
		return Again{}, err
	}
	return out, failures.Remove(ctx, object)
}

// ErrorOutput returns the error output that DeliverAgain reads, and the name of its bucket.
func (e *Engine) ErrorOutput(ctx context.Context, name string, version int) (_ *setaside.Output, bucket string, _ error) {
	p, err := e.await(ctx, name, version)
	if err != nil {
		return nil, "", err
	}
	s := p.stream.Load()
	route, err := p.route(s.Version)
	if err != nil {
		return nil, "", err
	}
	if route.Failures == nil {
		return nil, "", stream.Errorf(stream.CodeInvalidArgument, "only delivery streams in the cluster's own account can read their error output; open its objects in the bucket instead")
	}
	return route.Failures.SharedWith(e.namesake(s)), s.Definition.Aside().Bucket, nil
}

// namesake returns the full name of a delivery stream in another region or account that has the
// name and the error bucket of s, or "" if there is none.
func (e *Engine) namesake(s *Stream) string {
	_, name := stream.Realm{}.Split(s.Name)
	own := s.Definition.Aside()
	sameBucket := func(d *definition.Definition) bool {
		return d != nil && own != nil && d.Aside() != nil && d.Aside().Bucket == own.Bucket
	}
	all, _ := e.cfg.Streams.Running()
	for i := range all {
		other := &all[i]
		_, otherName := stream.Realm{}.Split(other.Name)
		if otherName == name && other.Name != s.Name && (sameBucket(other.Definition) || slices.ContainsFunc(other.Earlier, sameBucket)) {
			return other.Name
		}
	}
	return ""
}

// hearPatience is how long the engine may take to hear of what its node knows.
const hearPatience = 5 * time.Second

// await returns the pipeline of a name once it has that version or a later one.
func (e *Engine) await(ctx context.Context, name string, version int) (*pipeline, error) {
	ctx, cancel := context.WithTimeout(ctx, hearPatience)
	defer cancel()
	for {
		p, followed := e.named(name)
		if p != nil && p.stream.Load().Version >= version {
			return p, nil
		}
		select {
		case <-followed:
		case <-ctx.Done():
			return nil, stream.Errorf(stream.CodeUnavailable, "this node has not started version %d of delivery stream %s yet; retry in a moment", version, name)
		}
	}
}

// named is the pipeline of a name, or nil. followed is closed when that may have changed.
func (e *Engine) named(name string) (_ *pipeline, followed <-chan struct{}) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, p := range e.pipelines {
		if p.stream.Load().Name == name {
			return p, e.followed
		}
	}
	return nil, e.followed
}

// recordsOf are the records that failures are of: a processor may have split some.
func recordsOf(failed []destination.Failure) map[destination.ID]bool {
	of := make(map[destination.ID]bool, len(failed))
	for i := range failed {
		id := failed[i].Record
		id.Part = 0
		of[id] = true
	}
	return of
}

// maxRetryBytes is what a batch of a retry expands to at most, unless it has a single record. It
// equals the limit of other batches with DefaultMemory. It does not follow a node's memory, because
// any node may repeat an interrupted retry, and must form the same batches.
const maxRetryBytes = 24 << 20

// retryBatch is a range of the records of an error object.
type retryBatch struct {
	from, to int // to is exclusive
	stored   int64
	size     size
}

// planRetry divides the records of an error object into batches.
func (e *Engine) planRetry(ctx context.Context, m meter, records destination.Records) ([]retryBatch, error) {
	limit := int64(maxRetryBytes)
	if m.callsFunction() {
		limit /= assumedGrowth
	}
	plan := []retryBatch{{}}
	for r, err := range records {
		if err == nil {
			err = e.measuring.Acquire(ctx, 1)
		}
		if err != nil {
			return nil, err
		}
		s := m.one(decompressed(r))
		e.measuring.Release(1)
		b := &plan[len(plan)-1]
		if total := b.size.plus(s); b.to > b.from && (total.bytes > limit || total.records > maxBatchRecords) {
			plan = append(plan, retryBatch{from: b.to, to: b.to})
			b = &plan[len(plan)-1]
		}
		b.to, b.stored, b.size = b.to+1, b.stored+int64(len(r.Data)), b.size.plus(s)
	}
	return plan, nil
}

// records returns those of the object's records that are in b, decompressed.
func (b retryBatch) records(all destination.Records) destination.Records {
	return func(yield func(destination.Record, error) bool) {
		n := 0
		for r, err := range all {
			if n++; err == nil && n <= b.from {
				continue
			}
			if !yield(decompressed(r), err) || n == b.to {
				return
			}
		}
	}
}

// againInBatches delivers the records of an error object, and returns those that failed.
func (e *Engine) againInBatches(ctx context.Context, s *Stream, route *Route, object *destination.Batch) (failed []destination.Failure, err error) {
	plan, err := e.planRetry(ctx, newMeter(s), object.Records)
	if err != nil {
		return nil, err
	}
	for _, next := range plan {
		b := *object
		b.Bytes, b.Records = next.stored, next.records(object.Records)
		if len(plan) > 1 {
			sum := sha256.Sum256(fmt.Appendf(nil, "%x %d %d", object.ID, next.from, next.to))
			b.ID = [16]byte(sum[:16])
		}
		more, err := e.again(ctx, s, route, &b, next.size)
		if err != nil {
			return nil, err
		}
		failed = append(failed, more...)
	}
	return failed, nil
}

// triesAgain is how often a batch is sent before its caller hears that it does not arrive.
const triesAgain = 3

// again delivers a batch. Its memory and place are those of destinations that fail, which its own
// has done.
func (e *Engine) again(ctx context.Context, of *Stream, route *Route, b *destination.Batch, s size) (failed []destination.Failure, err error) {
	memory := e.failing.memory.hold()
	memory.leave()
	defer memory.release()
	if err := memory.wait(ctx, growth{last: 1}.cost(int(b.Bytes), s)); err != nil {
		return nil, err
	}
	if err := e.failing.places.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer e.failing.places.Release(1)
	r := *route
	r.Aside = already{}
	a := &attempt{route: &r, batch: *b, expanded: s.bytes, progress: &progress{backedUp: true}}
	for n := 1; ; n++ {
		if err := e.mayRetry(ctx, of); err != nil {
			return nil, err
		}
		if failed, err = a.run(ctx); err == nil || n == triesAgain {
			return failed, err
		}
		if stopped := retry.Wait(ctx, pause(n)); stopped != nil {
			return nil, errors.Join(err, stopped)
		}
	}
}

// already is an Aside for records that are set aside as long as their object is there.
type already struct{}

func (already) Put(context.Context, *destination.Batch, []destination.Failure, setaside.Try) error {
	return nil
}
