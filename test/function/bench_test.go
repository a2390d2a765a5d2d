//go:build faults

package function

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/client"
)

// BenchmarkPutToFunction measures the time from the start of a put until a warm Python handler has the
// record. The baseline is the time until the same put is acknowledged. Puts start at a fixed rate, whether
// or not earlier ones are done. Run it with -benchtime 1x; it reports the medians of three rounds.
func BenchmarkPutToFunction(b *testing.B) {
	const shards, perSecond, perRound = 6, 200, 2000
	var arrivals sync.Map // of channels, by record
	w := start(b, shards)
	w.deploy(func(batch []string) bool {
		for _, id := range batch {
			if arrived, ok := arrivals.LoadAndDelete(id); ok {
				arrived.(chan time.Time) <- time.Now()
			}
		}
		return true
	})
	figures := map[string][]float64{}
	for round := range 4 {
		acknowledged, handled := make([]float64, perRound), make([]float64, perRound)
		var puts errgroup.Group
		for i, start := 0, time.Now(); i < perRound; i++ {
			time.Sleep(time.Until(start.Add(time.Duration(i) * time.Second / perSecond)))
			id, arrived, began := fmt.Sprint(round, ":", i), make(chan time.Time, 1), time.Now()
			arrivals.Store(id, arrived)
			puts.Go(func() error {
				_, err := w.Put(w.ctx, source, client.Record{PartitionKey: id, Data: []byte(id)})
				acknowledged[i] = time.Since(began).Seconds() * 1000
				select {
				case at := <-arrived:
					handled[i] = at.Sub(began).Seconds() * 1000
					return err
				case <-time.After(time.Minute):
					return errors.Join(err, fmt.Errorf("record %s did not arrive", id))
				}
			})
		}
		if must(b, puts.Wait()); round == 0 {
			continue // it starts the processes and spreads the shards
		}
		for unit, value := range map[string]float64{
			"put-p50-ms": percentile(acknowledged, 50), "put-p99-ms": percentile(acknowledged, 99),
			"function-p50-ms": percentile(handled, 50), "function-p99-ms": percentile(handled, 99),
			"p99-ratio": percentile(handled, 99) / percentile(acknowledged, 99),
		} {
			figures[unit] = append(figures[unit], value)
		}
	}
	for unit, values := range figures {
		b.ReportMetric(percentile(values, 50), unit)
	}
	b.ReportMetric(0, "ns/op")
}

func percentile(values []float64, p int) float64 {
	return slices.Sorted(slices.Values(values))[len(values)*p/100]
}
