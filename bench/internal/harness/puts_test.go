package harness

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/client"
)

// memory is a target whose puts take a millisecond. It stores records only when it is flushed.
type memory struct {
	loses            bool // the first record of each put
	putErr, flushErr error

	mu             sync.Mutex
	buffered, kept Tally
	last           []byte
	ctx            context.Context // of the last put
}

func (m *memory) Writer(context.Context, int) (Writer, error) { return m, nil }

func (m *memory) Put(ctx context.Context, records []client.Record) error {
	time.Sleep(time.Millisecond)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.loses {
		records = records[1:]
	}
	for _, r := range records {
		m.buffered.CountKeyed(len(r.PartitionKey), r.Data)
		m.last, m.ctx = r.Data, ctx
	}
	return m.putErr
}

func (m *memory) Flush(context.Context) error {
	time.Sleep(time.Second)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.kept = m.buffered
	return errors.Join(m.flushErr, m.ctx.Err())
}

func TestAcknowledgedRecordsAreCounted(t *testing.T) {
	for _, loses := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			m := &memory{loses: loses}
			o, err := Puts{Callers: 4, Batch: 10, Duration: 5 * time.Millisecond}.Run(t.Context(), m, Random(100))
			if err != nil || o.Records != 200 || o.Bytes != 100*o.Records || len(o.Latencies) != 20 || o.Latencies.At(1) != time.Millisecond {
				t.Fatalf("%+v, %v", o, err)
			}
			if want := time.Second + 5*time.Millisecond; o.Took != want {
				t.Errorf("the load took %v, want %v with its flush", o.Took, want)
			}
			if err := o.Check(m.kept); (err != nil) != loses {
				t.Errorf("lost %v: %v", loses, err)
			}
		})
	}
}

func TestPacedPutsAreStampedAndEndAtTheirBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, begun := &memory{}, time.Now()
		o, err := Puts{Callers: 4, Batch: 10, Rate: 100, Bytes: 120 * 16, Stamp: true}.Run(t.Context(), m, Random(16))
		if last := -Age(m.last, begun); err != nil || o.Records != 120 || last != 1100*time.Millisecond {
			t.Errorf("%d records, the last due after %v: %v", o.Records, last, err)
		}
	})
}

func TestAnErrorEndsTheLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		full := errors.New("full")
		for _, m := range []*memory{{putErr: full}, {flushErr: full}} {
			if _, err := (Puts{Callers: 3, Batch: 1, Bytes: 1000}).Run(t.Context(), m, Random(16)); !errors.Is(err, full) {
				t.Errorf("got %v", err)
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		if _, err := (Puts{Callers: 3, Batch: 1, Duration: time.Hour}).Run(ctx, &memory{}, Random(16)); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("an interrupted load returned %v", err)
		}
	})
}

func TestCheckNoticesOtherRecords(t *testing.T) {
	var put Tally
	keys := map[string]bool{}
	src := Random(100)
	src.Take(40)
	for _, r := range src.Take(3) {
		put.CountKeyed(len(r.PartitionKey), r.Data)
		keys[r.PartitionKey] = true
	}
	if err := put.Check(Tally{3, 300, 18, 40 + 41 + 42}); err != nil || len(keys) != 3 {
		t.Errorf("%v; %d keys", err, len(keys))
	}
	for _, extra := range []Tally{{Records: 1}, {Bytes: 1}, {KeyBytes: 1}, {Sum: 1}} {
		read := put
		if read.Add(extra); put.Check(read) == nil {
			t.Errorf("a difference of %+v was not noticed", extra)
		}
	}
}

// Asynchronous clients keep the records that they were given.
func TestRecordsAreNotOverwritten(t *testing.T) {
	src := Random(16)
	first := src.Take(3)
	data := string(first[2].Data)
	again := src.Take(3)
	if string(first[2].Data) != data || first[2].Data[7] != 2 || again[0].Data[7] != 3 || again[0].PartitionKey != "key-3" {
		t.Errorf("%v, %v", first, again)
	}
}
