package harness

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/client"
)

// broadcaster is a target whose puts take a millisecond.
type broadcaster []*listener

func (b broadcaster) Writer(context.Context, int) (Writer, error) { return b, nil }

func (b broadcaster) Flush(context.Context) error { return nil }

func (b broadcaster) Put(_ context.Context, records []client.Record) error {
	time.Sleep(time.Millisecond)
	for _, l := range b {
		l.batches <- records
	}
	return nil
}

type listener struct {
	batches chan []client.Record
	delay   time.Duration // for each batch
	change  func([]client.Record) []client.Record
}

func (l *listener) Close() error { return nil }

func (l *listener) Next(ctx context.Context, take func([]byte)) error {
	select {
	case records := <-l.batches:
		time.Sleep(l.delay)
		if l.change != nil {
			records = l.change(records)
		}
		for _, r := range records {
			take(r.Data)
		}
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// fanOutTo runs the load with a perfect subscriber and the given one.
func fanOutTo(t *testing.T, p Puts, second listener) (o Outcome, err error) {
	synctest.Test(t, func(t *testing.T) {
		first := listener{batches: make(chan []client.Record, 1000)}
		second.batches = make(chan []client.Record, 1000)
		o, err = p.FanOut(t.Context(), broadcaster{&first, &second}, Random(16), []Subscriber{&first, &second})
	})
	return o, err
}

func TestFanOutChecksEverySubscriber(t *testing.T) {
	for name, change := range map[string]func([]client.Record) []client.Record{
		"lost":     func(r []client.Record) []client.Record { return r[1:] },
		"repeated": func(r []client.Record) []client.Record { return append(r[:1:1], r...) },
		"replaced": func(r []client.Record) []client.Record { return append(r[1:2:2], r[1:]...) },
	} {
		if _, err := fanOutTo(t, Puts{Callers: 2, Batch: 10}, listener{change: change}); err == nil || !strings.Contains(err.Error(), "subscriber 1") {
			t.Errorf("a record was %s: got error %v", name, err)
		}
	}
}

func TestFanOutRunsAtTheRateOfTheSlowestSubscriber(t *testing.T) {
	o, err := fanOutTo(t, Puts{Callers: 2, Batch: 1000, Duration: time.Second}, listener{delay: 100 * time.Millisecond})
	if err != nil || o.Rate() < 19_900 || o.Rate() > 20_000 {
		t.Errorf("got %.0f deliveries per second, %v; want 10,000 for each subscriber", o.Rate(), err)
	}
	if put := o.Records / 2; put > 10_000+maxLag+3000 {
		t.Errorf("%d records were put, so the backlog was not bounded", put)
	}
}

func TestFanOutLatencyIncludesThePut(t *testing.T) {
	o, err := fanOutTo(t, Puts{Callers: 2, Batch: 10, Rate: 1000, Duration: time.Second, Stamp: true}, listener{delay: 4 * time.Millisecond})
	if fast, slow := o.Latencies.At(0.5), o.Latencies.At(0.99); err != nil || fast != time.Millisecond || slow != 5*time.Millisecond {
		t.Errorf("got p50 %v and p99 %v, %v; want 1ms and 5ms", fast, slow, err)
	}
}
