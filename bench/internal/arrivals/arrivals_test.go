package arrivals

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

// script is a source and a putter of one record at a time, which a test describes.
type script struct {
	data     string
	sequence stream.Sequence
	err      error
	during   func() // runs before the response
}

func (s *script) Next(int, time.Time) *load.Batch {
	return load.NewBatch([]client.Record{{PartitionKey: "k", Data: []byte(s.data)}})
}

func (s *script) Put(context.Context, *load.Batch) ([]client.PutResult, error) {
	if s.during != nil {
		s.during()
	}
	return []client.PutResult{{Sequence: s.sequence, Err: s.err}}, nil
}

func (s *script) put(t *testing.T, p *Puts, next script) {
	t.Helper()
	*s = next
	if _, err := p.To(s).Put(t.Context(), p.Next(0, time.Now())); err != nil {
		t.Fatal(err)
	}
}

func at(shard uint32, position stream.Position) stream.Sequence {
	return stream.Sequence{Shard: shard, Position: position}
}

func read(m *BySequence, records ...stream.Sequence) { m.Read(slices.Values(records)) }

var (
	noLimit    = Limit{Waiting: 1 << 30}
	errUnknown = stream.Errorf(stream.CodeUnknownOutcome, "no response")
)

func latenciesInto(all *[]time.Duration) func([]Arrival) {
	return func(found []Arrival) {
		for _, a := range found {
			*all = append(*all, a.At.Sub(a.Due))
		}
	}
}

func TestBySequenceTimesEveryCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s script
		var got []time.Duration
		m := NewBySequence(&s, 3, noLimit, latenciesInto(&got))
		s.put(t, m.Puts, script{sequence: at(0, 0), during: func() {
			for range 2 { // both readers are faster than the response, and each read sweeps
				time.Sleep(2 * sweepEvery)
				read(m, at(0, 0))
			}
			time.Sleep(time.Second)
		}})
		read(m, at(0, 0))
		if want := []time.Duration{2 * time.Second, 4 * time.Second, 5 * time.Second}; !slices.Equal(got, want) {
			t.Errorf("latencies %v, want %v", got, want)
		}
		if len(m.waiting)+len(m.early)+len(m.open) > 0 {
			t.Errorf("the matcher still holds %v, %v and %v", m.waiting, m.early, m.open)
		}
	})
}

func TestBySequenceCounts(t *testing.T) {
	var s script
	var got []time.Duration
	m := NewBySequence(&s, 1, noLimit, latenciesInto(&got))
	for position := range stream.Position(5) {
		s.put(t, m.Puts, script{sequence: at(1, position)})
	}
	s.put(t, m.Puts, script{err: errUnknown})
	s.put(t, m.Puts, script{sequence: at(2, 1), during: func() { read(m, at(2, 0), at(2, 1), at(2, 1)) }})
	read(m, at(1, 0), at(1, 1))
	read(m, at(1, 0), at(1, 1), at(1, 3)) // another member resumes from the checkpoint, and skips one
	if counts, want := m.Counts(), (Counts{Duplicates: 3, Others: 1, Skipped: 1}); counts != want || len(got) != 4 {
		t.Errorf("%+v and %d arrivals, want %+v and 4", counts, len(got), want)
	}
}

func TestLimit(t *testing.T) {
	var s script
	reached := 0
	limit := Limit{Waiting: 2, Reached: func() { reached++ }}
	for _, p := range []*Puts{NewBySequence(&s, 1, limit, nil).Puts, NewByContent(&s, limit).Puts} {
		reached = 0
		for position := range stream.Position(3) {
			s.put(t, p, script{data: "a\n", sequence: at(0, position)})
		}
		if reached != 1 {
			t.Errorf("the limit was reached %d times", reached)
		}
	}
}

// A few samples repeat in all shards, whose objects appear at different times. Each record must
// still get its own latency.
func TestByContentTellsEqualRecordsApart(t *testing.T) {
	for _, samples := range []int{3, 50, 1_000_000} {
		synctest.Test(t, func(t *testing.T) {
			const shards, perObject = 4, 100
			var s script
			m, random := NewByContent(&s, noLimit), testenv.Rand(t)
			var objects [shards]string
			var due [shards][]time.Time
			for n := range 3000 {
				time.Sleep(time.Millisecond)
				shard, data := random.IntN(shards), fmt.Sprintf("{\n%d\n}\n", n%samples)
				s.put(t, m.Puts, script{data: data, sequence: at(uint32(shard), stream.Position(n))})
				objects[shard], due[shard] = objects[shard]+data, append(due[shard], time.Now())
				if len(due[shard]) < perObject+20*shard {
					continue
				}
				found, others, err := m.Read(t.Context(), []byte(objects[shard]), time.Now())
				same := slices.EqualFunc(found, due[shard], func(a Arrival, due time.Time) bool { return a.Due.Equal(due) && a.Shard == uint32(shard) })
				if err != nil || others > 0 || !same {
					t.Fatalf("%d samples: an object of shard %d has %v and %d other lines: %v", samples, shard, found, others, err)
				}
				objects[shard], due[shard] = "", nil
			}
		})
	}
}

func TestByContentWaitsForTheResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s script
		m, done := NewByContent(&s, noLimit), make(chan struct{})
		s.put(t, m.Puts, script{data: "unknown\n", err: errUnknown})
		s.put(t, m.Puts, script{data: "ours\n", sequence: at(0, 1), during: func() {
			time.Sleep(time.Second)
			go func() {
				defer close(done)
				found, others, err := m.Read(t.Context(), []byte("unknown\n\nours\nours\nforeign"), time.Now())
				if err != nil || others != 3 || len(found) != 1 || found[0].At.Sub(found[0].Due) != time.Second || found[0].Bytes != len("kours\n") {
					t.Errorf("found %+v and %d other lines: %v", found, others, err)
				}
			}()
			time.Sleep(time.Minute)
		}})
		<-done
	})
}

// A put with an unknown outcome was stored, and its sample is waiting only in another shard. That
// must not move the rest of the object to that shard.
func TestByContentAfterAnUnknownOutcome(t *testing.T) {
	var s script
	m, object := NewByContent(&s, noLimit), ""
	for n := range 100 {
		s.put(t, m.Puts, script{data: fmt.Sprintln(99 - n), sequence: at(1, stream.Position(n))})
		if object += fmt.Sprintln(n); n != 10 {
			s.put(t, m.Puts, script{data: fmt.Sprintln(n), sequence: at(0, stream.Position(n))})
		}
	}
	found, _, err := m.Read(t.Context(), []byte(object), time.Now())
	if right := len(slices.DeleteFunc(found, func(a Arrival) bool { return a.Shard != 0 })); err != nil || right != 99 {
		t.Errorf("%d of 99 records were found in their shard: %v", right, err)
	}
}
