package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

// HandlerError is returned by Run when the handler has failed on its last attempt and no
// dead-letter stream is set. For a batch, Sequence identifies the first record.
type HandlerError struct {
	Shard    string
	Sequence stream.Sequence
	Attempts int
	Err      error // the error from the last attempt
}

// Error describes the record and the handler's last error.
func (e *HandlerError) Error() string {
	return fmt.Sprintf("handler failed on record %s of %s after %d attempts: %v", e.Sequence, e.Shard, e.Attempts, e.Err)
}

// Unwrap returns the handler's last error.
func (e *HandlerError) Unwrap() error { return e.Err }

// Poison marks a handler error as permanent, so that the consumer skips the remaining attempts. Use
// it for errors that a retry cannot fix, such as a malformed record. The record is dead-lettered
// immediately, or Run returns a *HandlerError.
func Poison(err error) error { return &poison{err} }

type poison struct{ error }

func (p *poison) Unwrap() error { return p.error }

// attempt has records handled until that succeeds, or they are given up.
func (r *reader) attempt(records []Record) error {
	cfg := &r.c.cfg
	for n := 1; ; n++ {
		ctx := r.enter()
		if ctx == nil {
			return errAsked
		}
		err := r.call(ctx, records)
		if err == nil {
			return nil
		}
		if cause := context.Cause(ctx); errors.Is(cause, errGrace) {
			return cause
		} else if cause != nil { // not the record's fault
			n--
			continue
		}
		if _, hopeless := errors.AsType[*poison](err); hopeless || n == cfg.attempts {
			return r.giveUp(records, n, err)
		}
		if !retry.Sleep(r.reading, pauseBelow(retry.Backoff(cfg.base, cfg.max, n))) {
			return errAsked
		}
	}
}

// call runs the handler once, and turns a panic into an error.
func (r *reader) call(ctx context.Context, records []Record) (err error) {
	ctx, done := r.c.cfg.hooks.handling(ctx, records)
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("the handler panicked: %v\n%s", p, debug.Stack())
			if planted.On(planted.ConsumerSkipsPanic) {
				err = nil
			}
		}
		done(err)
	}()
	err = errGoexit
	return r.c.handle(ctx, records)
}

// giveUp puts records where they do not hold up others, or ends Run.
func (r *reader) giveUp(records []Record, attempts int, why error) error {
	failed := &HandlerError{Shard: r.lease.Shard, Sequence: records[0].Sequence, Attempts: attempts, Err: why}
	if r.c.cfg.deadLetters == "" {
		r.c.fail(failed)
		return failed
	}
	if err := r.bury(records); err != nil {
		if r.reading.Err() != nil {
			return errAsked
		}
		err = fmt.Errorf("write to dead-letter stream %s: %w", r.c.cfg.deadLetters, err)
		r.c.fail(errors.Join(err, failed))
		return err
	}
	r.pass(records)
	each(r.c.cfg.hooks, func(h DeadLetterHook) { h.OnDeadLetter(records, why) })
	return nil
}

// bury stores records in the stream of dead letters, each at least once.
func (r *reader) bury(records []Record) error {
	letters := make([]client.Record, len(records))
	for i, rec := range records {
		letters[i] = client.Record{PartitionKey: cmp.Or(rec.PartitionKey, rec.Shard), Data: rec.stored}
		if letters[i].Check() != nil { // a container can have keys that no stream takes
			letters[i].PartitionKey = rec.Shard
		}
	}
	for {
		results, err := r.c.client.PutMany(r.reading, r.c.cfg.deadLetters, letters)
		if err == nil {
			return nil
		}
		left := letters[:0]
		for i := range results {
			switch err := results[i].Err; {
			case err == nil:
			case hopeless(err):
				return err
			default:
				left = append(left, letters[i])
			}
		}
		if len(results) == 0 && hopeless(err) {
			return err
		}
		if len(results) > 0 {
			letters = left
		}
		if !retry.Sleep(r.reading, pauseBelow(time.Second)) {
			return context.Cause(r.reading)
		}
	}
}
