// Package scrape reads the metrics that nodes serve at their admin addresses, for
// programs that look at a cluster from outside. docs/reference/metrics.md says what they mean.
package scrape

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
)

// Sample is one number. Of a histogram it is the sum, and Count how many were added up.
type Sample struct {
	Labels map[string]string
	Value  float64
	Count  uint64
}

// Metrics are Runnel's own, by name.
type Metrics map[string][]Sample

// Value is that of a metric without labels.
func (m Metrics) Value(name string) (v float64, ok bool) {
	if len(m[name]) == 0 {
		return 0, false
	}
	return m[name][0].Value, true
}

// Mean is that of what a histogram without labels has counted.
func (m Metrics) Mean(name string) (v float64, ok bool) {
	if len(m[name]) == 0 || m[name][0].Count == 0 {
		return 0, false
	}
	return m[name][0].Value / float64(m[name][0].Count), true
}

// most bounds an answer: that of a node with 100,000 shards is smaller.
const most = 128 << 20

// Get reads the metrics of the node whose admin address is addr.
func Get(ctx context.Context, addr string) (Metrics, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/metrics", http.NoBody)
	if err != nil {
		return nil, fmt.Errorf("address %s: %w", addr, err)
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = res.Body.Close() }()
	if res.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s returned %s", addr, res.Status)
	}
	return Parse(io.LimitReader(res.Body, most))
}

// Parse reads the text format of Prometheus.
func Parse(r io.Reader) (Metrics, error) {
	parser := expfmt.NewTextParser(model.LegacyValidation)
	families, err := parser.TextToMetricFamilies(r)
	if err != nil {
		return nil, fmt.Errorf("read metrics: %w", err)
	}
	out := Metrics{}
	for name, f := range families {
		if !strings.HasPrefix(name, "runnel_") {
			continue
		}
		for _, m := range f.GetMetric() {
			out[name] = append(out[name], sample(m))
		}
	}
	return out, nil
}

func sample(m *dto.Metric) Sample {
	s := Sample{Labels: make(map[string]string, len(m.GetLabel()))}
	for _, l := range m.GetLabel() {
		s.Labels[l.GetName()] = l.GetValue()
	}
	switch {
	case m.GetHistogram() != nil:
		s.Value, s.Count = m.GetHistogram().GetSampleSum(), m.GetHistogram().GetSampleCount()
	case m.GetCounter() != nil:
		s.Value = m.GetCounter().GetValue()
	case m.GetGauge() != nil:
		s.Value = m.GetGauge().GetValue()
	default:
		s.Value = m.GetUntyped().GetValue()
	}
	return s
}

// Answer is what came of asking one node.
type Answer struct {
	Metrics Metrics
	Err     error
}

var errNoAddress = errors.New("the node has no admin address")

// All asks nodes at the same time, each for at most patience. Answers have the order of
// the addresses; "" is a node that serves no metrics.
func All(ctx context.Context, patience time.Duration, addrs []string) []Answer {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	out := make([]Answer, len(addrs))
	var asking sync.WaitGroup
	for i, addr := range addrs {
		if addr == "" {
			out[i].Err = errNoAddress
			continue
		}
		asking.Go(func() { out[i].Metrics, out[i].Err = Get(ctx, addr) })
	}
	asking.Wait()
	return out
}
