package processing

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/retry"
)

const (
	// atOnce is how many events of a batch a function works on.
	atOnce = 2
	// mostInEvent keeps small records from making large events.
	mostInEvent = 3000
	// LongestCall is how long a function may take.
	LongestCall  = 5 * time.Minute
	longestPause = 30 * time.Second // between two attempts
)

// transformer has records changed by a function.
type transformer struct {
	*Surroundings
	function Function
	retries  int
	bytes    int // of data in an event
}

func transform(c *Config, s *Surroundings) (destination.Stage, error) {
	t, err := newTransformer(c, s)
	if err != nil {
		return nil, err
	}
	if s.Functions != nil && !s.Functions.Has(t.function) {
		return nil, invalid("Function %s does not exist on this server, or cannot run. Functions are configured on the nodes with --function-uploads, --functions or --lambda-endpoint", t.function.Name)
	}
	return t.stage, nil
}

func newTransformer(c *Config, s *Surroundings) (*transformer, error) {
	t := &transformer{Surroundings: s}
	var err error
	if t.function, err = parseFunction(strings.TrimSpace(c.value("LambdaArn", ""))); err != nil {
		return nil, err
	}
	retries, err := c.number("NumberOfRetries", "3", 0, 300)
	if err != nil {
		return nil, err
	}
	mib, err := c.number("BufferSizeInMBs", "1", 0.2, 3)
	if err != nil {
		return nil, err
	}
	if _, err := c.number("BufferIntervalInSeconds", "60", 0, 900); err != nil {
		return nil, err
	}
	t.retries, t.bytes = int(retries), int(mib*(1<<20))
	return t, nil
}

// outcome is what a function has made of some records.
type outcome struct {
	records []destination.Record
	failed  []destination.Failure
	err     error
}

// stage is a destination.Stage. Records go on in their order.
func (t *transformer) stage(ctx context.Context, in destination.Records, fail func(destination.Failure)) destination.Records {
	return func(yield func(destination.Record, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		var running []chan outcome
		defer func() {
			cancel()
			for _, r := range running {
				<-r
			}
		}()
		first := func() bool {
			o := <-running[0]
			running = running[1:]
			for i := range o.failed {
				fail(o.failed[i])
			}
			for i := range o.records {
				if !yield(o.records[i], nil) {
					return false
				}
			}
			if o.err != nil {
				yield(destination.Record{}, o.err)
			}
			return o.err == nil
		}
		for group, err := range destination.Groups(in, mostInEvent, t.bytes) {
			if err != nil {
				yield(destination.Record{}, err)
				return
			}
			if len(running) == atOnce && !first() {
				return
			}
			done := make(chan outcome, 1)
			running = append(running, done)
			supervise.Go(ctx, func() {
				var o outcome
				if err := supervise.ErrFunc(ctx, func() error { o = t.transform(ctx, group); return nil })(); err != nil {
					o.err = err
				}
				done <- o
			})
		}
		for len(running) > 0 {
			if !first() {
				return
			}
		}
	}
}

// transform calls the function with as many records as fit into an event.
func (t *transformer) transform(ctx context.Context, records []destination.Record) outcome {
	event, err := t.event(records)
	switch {
	case err != nil:
		return outcome{err: err}
	case len(event) > MostBytes && len(records) > 1:
		a, b := t.transform(ctx, records[:len(records)/2]), t.transform(ctx, records[len(records)/2:])
		return outcome{append(a.records, b.records...), append(a.failed, b.failed...), errors.Join(a.err, b.err)}
	case len(event) > MostBytes:
		return t.failAll(records, &FunctionError{"Lambda.RequestTooLarge", errors.New("the record is too large for a function")}, 0)
	}
	for attempts := 1; ; attempts++ {
		answer, err := t.Functions.Invoke(ctx, t.function, event)
		if ctx.Err() != nil {
			return outcome{err: ctx.Err()}
		}
		if err == nil {
			return t.read(records, answer, attempts)
		}
		if attempts > t.retries {
			return t.failAll(records, err, attempts)
		}
		if err := retry.Wait(ctx, retry.Backoff(time.Second, longestPause, attempts)); err != nil {
			return outcome{err: err}
		}
	}
}

func (t *transformer) failAll(records []destination.Record, err error, attempts int) (o outcome) {
	code := CodeFailed
	if known := new(FunctionError); errors.As(err, &known) {
		code = known.Code
	}
	for i := range records {
		o.failed = append(o.failed, t.failure(records[i].ID, code, err.Error(), attempts))
	}
	return o
}

func (t *transformer) failure(id destination.ID, code, message string, attempts int) destination.Failure {
	f := failure(id, code, message)
	f.Details = map[string]any{"lambdaArn": t.function.ARN, "attemptsMade": attempts}
	return f
}

// Patience is how much longer an attempt to deliver so many bytes may take for the functions
// that processors call, if each call takes as long as it may.
func Patience(all []Config, bytes int) time.Duration {
	i := slices.IndexFunc(all, func(c Config) bool { return c.Type == lambda })
	if i < 0 {
		return 0
	}
	t, err := newTransformer(&all[i], nil)
	if err != nil {
		return 0
	}
	rounds := bytes/t.bytes/atOnce + 1
	return time.Duration(rounds*(t.retries+1)) * (LongestCall + longestPause)
}
