package metric

import (
	"fmt"
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

func TestOfAndOfEachReadAtEveryScrape(t *testing.T) {
	var queues []string
	list := func() []string { return queues }
	reg := prometheus.NewPedanticRegistry()
	reg.MustRegister(
		Of(list, Gauge("idle", "Help.", nil, func(all []string) float64 { return Bool(len(all) == 0) })),
		OfEach(list, func(q string) []string { return []string{q} },
			Gauge("length", "Help.", []string{"queue"}, func(q string) float64 { return float64(len(q)) })),
	)
	expect := func(want ...string) {
		t.Helper()
		families, err := reg.Gather()
		var got []string
		for _, f := range families {
			for _, m := range f.GetMetric() {
				name := f.GetName()
				for _, l := range m.GetLabel() {
					name += "/" + l.GetValue()
				}
				got = append(got, fmt.Sprint(name, "=", m.GetGauge().GetValue()))
			}
		}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
	}
	expect("idle=1")
	queues = []string{"a", "bcd"}
	expect("idle=0", "length/a=1", "length/bcd=3")
}
