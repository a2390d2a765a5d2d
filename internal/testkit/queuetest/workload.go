// Package queuetest drives queues with producers and unreliable consumers, and checks what those
// clients saw. It shares no code with the queues, and runs in simulated or real time.
//
// It checks three guarantees: every stored record is acknowledged or dead-lettered in the end, none
// is delivered after its acknowledgement has returned, and none is delivered while the visibility
// timeout of another delivery runs. It also checks payloads, receive counts and retention.
package queuetest

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"
)

// Record is a record to put.
type Record struct {
	Key  string
	Data []byte
}

// Delivery is a received record.
type Delivery struct {
	Record
	Handle   string
	Receives int
}

// Receive describes a receive call.
type Receive struct {
	Dead             bool
	Limit            int
	Wait, Visibility time.Duration
}

// Action is what a consumer does with receipt handles.
type Action string

// The actions.
const (
	Acknowledge      Action = "acknowledge"
	ChangeVisibility Action = "change visibility"
	Restore          Action = "restore"
)

// Settlement applies an action to receipt handles.
type Settlement struct {
	Action     Action
	Dead       bool
	Visibility time.Duration // of ChangeVisibility
	Handles    []string
}

// Client calls one queue. Any call that fails may have taken effect.
type Client interface {
	Receive(context.Context, Receive) ([]Delivery, error)
	// Settle returns a result for each handle, or an error.
	Settle(context.Context, Settlement) ([]error, error)
	// Unsettled returns how many records are visible, in flight or dead.
	Unsettled(context.Context) (uint64, error)
}

// Put returns a result for each record, or an error. It must not store a record twice.
type Put func(context.Context, []Record) ([]error, error)

// Stream is the history of a stream and its queues. It is safe for concurrent use.
type Stream struct {
	Now       func() time.Time
	Retention time.Duration
	Pause     time.Duration // the longest pause between a client's calls

	mu   sync.Mutex
	puts []call // by record number
}

// Queue is the history of a queue that starts at its stream's first record.
type Queue struct {
	stream      *Stream
	maxReceives int

	// Guarded by stream.mu.
	deliveries map[int][]*delivery // by record number
	corrupt    []Record
}

// Queue adds a queue. A maxReceives of 0 means that it has no dead letters.
func (s *Stream) Queue(maxReceives int) *Queue {
	return &Queue{stream: s, maxReceives: maxReceives, deliveries: map[int][]*delivery{}}
}

func record(number int) Record {
	return Record{strconv.Itoa(number), bytes.Repeat(binary.BigEndian.AppendUint32(nil, uint32(number)), 1+number%50)}
}

// Produce puts records until ctx ends.
func (s *Stream) Produce(ctx context.Context, rng *rand.Rand, put Put) {
	for pause(ctx, rng, s.Pause) {
		records := make([]Record, 1+rng.IntN(8))
		s.mu.Lock()
		first, began := len(s.puts), s.Now()
		for i := range records {
			records[i] = record(first + i)
			s.puts = append(s.puts, call{began: began})
		}
		s.mu.Unlock()
		attempt, cancel := context.WithTimeout(ctx, callTimeout)
		results, err := put(attempt, records)
		cancel()
		s.mu.Lock()
		for i := range records {
			s.puts[first+i] = call{began, s.Now(), outcomeOf(results, i, err)}
		}
		s.mu.Unlock()
	}
}

// poisonEvery is the distance between records that consumers never acknowledge while they are live.
const poisonEvery = 13

// Consume receives until ctx ends. It acknowledges most records, some of them too late or twice. It
// abandons, returns or extends the others, and restores or discards dead letters.
func (q *Queue) Consume(ctx context.Context, rng *rand.Rand, c Client) {
	var old []*delivery // kept to be used when their handles may have expired
	for pause(ctx, rng, q.stream.Pause) {
		req := Receive{
			Dead: q.maxReceives > 0 && rng.IntN(8) == 0, Limit: 1 + rng.IntN(30),
			Wait: time.Duration(rng.IntN(500)) * time.Millisecond, Visibility: visibility(rng),
		}
		var acknowledge, change, restore, late []*delivery
		for _, d := range q.receive(ctx, timeout(rng), c, req) {
			switch roll := rng.IntN(20); {
			case roll == 0: // abandoned
			case roll == 1:
				late = append(late, d)
			case roll == 2 || !d.dead && d.record%poisonEvery == 0:
				change = append(change, d)
			case d.dead && roll < 10:
				restore = append(restore, d)
			default:
				acknowledge = append(acknowledge, d)
			}
		}
		q.settle(ctx, timeout(rng), c, Acknowledge, 0, acknowledge)
		q.settle(ctx, timeout(rng), c, ChangeVisibility, visibility(rng), change)
		q.settle(ctx, timeout(rng), c, Restore, 0, restore)
		if rng.IntN(10) == 0 {
			q.settle(ctx, timeout(rng), c, Acknowledge, 0, acknowledge)
		}
		if old = append(old, late...); len(old) > 0 && rng.IntN(4) == 0 {
			action := []Action{Acknowledge, ChangeVisibility}[rng.IntN(2)]
			q.settle(ctx, timeout(rng), c, action, 0, old[:1])
			old = old[1:]
		}
	}
}

// Drain acknowledges all records and dead letters, until the queue is empty and every stored record
// is accounted for. Call it when the other clients have stopped.
func (q *Queue) Drain(ctx context.Context, c Client) error {
	var reason error
	for ctx.Err() == nil {
		received := 0
		for _, dead := range []bool{false, true} {
			got := q.receive(ctx, callTimeout, c, Receive{Dead: dead, Limit: 1000, Visibility: longestVisibility})
			q.settle(ctx, callTimeout, c, Acknowledge, 0, got)
			received += len(got)
		}
		if received > 0 {
			continue
		}
		left, err := c.Unsettled(ctx)
		missing := q.missing()
		if err == nil && left == 0 && missing == 0 {
			return nil
		}
		if ctx.Err() == nil {
			reason = errors.Join(err, fmt.Errorf("it counts %d records, and consumers are missing %d", left, missing))
		}
		time.Sleep(200 * time.Millisecond)
	}
	return fmt.Errorf("cannot drain the queue: %w", errors.Join(reason, ctx.Err()))
}

// Acknowledged returns how many records have been acknowledged so far.
func (q *Queue) Acknowledged() (n int) {
	q.stream.mu.Lock()
	defer q.stream.mu.Unlock()
	for _, all := range q.deliveries {
		if hasSettlement(all, Acknowledge, succeeded) {
			n++
		}
	}
	return n
}

func (q *Queue) receive(ctx context.Context, timeout time.Duration, c Client, req Receive) (all []*delivery) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	s := q.stream
	began := s.Now()
	got, err := c.Receive(ctx, req)
	if err != nil {
		return nil
	}
	ended := s.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range got {
		number, err := strconv.Atoi(r.Key)
		if err != nil || number < 0 || number >= len(s.puts) || !bytes.Equal(r.Data, record(number).Data) {
			q.corrupt = append(q.corrupt, r.Record)
			continue
		}
		d := &delivery{
			call: call{began, ended, succeeded}, record: number, handle: r.Handle,
			dead: req.Dead, visibility: req.Visibility, receives: r.Receives,
		}
		all, q.deliveries[number] = append(all, d), append(q.deliveries[number], d)
	}
	return all
}

// settle applies an action to deliveries that are all live or all dead.
func (q *Queue) settle(ctx context.Context, timeout time.Duration, c Client, action Action, visibility time.Duration, all []*delivery) {
	if len(all) == 0 || ctx.Err() != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	req := Settlement{Action: action, Dead: all[0].dead, Visibility: visibility}
	for _, d := range all {
		req.Handles = append(req.Handles, d.handle)
	}
	began := q.stream.Now()
	results, err := c.Settle(ctx, req)
	ended := q.stream.Now()
	q.stream.mu.Lock()
	defer q.stream.mu.Unlock()
	for i, d := range all {
		d.settlements = append(d.settlements, settlement{call{began, ended, outcomeOf(results, i, err)}, action, visibility})
	}
}

const (
	callTimeout = 10 * time.Second
	// longestVisibility outlasts an election, so that a new leader has timeouts to honour.
	longestVisibility = 8 * time.Second
)

func visibility(rng *rand.Rand) time.Duration {
	return []time.Duration{0, time.Second, 3 * time.Second, longestVisibility, longestVisibility}[rng.IntN(5)]
}

// timeout is sometimes so short that the client gives up in the middle of a commit.
func timeout(rng *rand.Rand) time.Duration {
	if rng.IntN(20) == 0 {
		return time.Duration(rng.Int64N(int64(15 * time.Millisecond)))
	}
	return time.Duration(rng.Int64N(int64(callTimeout)))
}

// pause waits for a random time and reports whether ctx is still running.
func pause(ctx context.Context, rng *rand.Rand, most time.Duration) bool {
	time.Sleep(time.Duration(1 + rng.Int64N(int64(most))))
	return ctx.Err() == nil
}
