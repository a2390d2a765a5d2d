// Package workload makes the records of a load from the user's samples or templates.
//
// Unlike load.Prepared, it generates each batch when the batch is needed, so values that should be
// unique are. It never changes a payload to carry a time stamp.
package workload

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/recordgen"
	"github.com/runnel-io/runnel/stream"
)

// Workload says which records are put. Its methods are safe for concurrent use.
type Workload struct {
	// The first of these that is set gives the payloads.
	Samples  []stream.Record // used in order, again and again
	Template *recordgen.Template
	Sizes    load.Sizes // of random payloads

	// The first of these that is set gives the keys. With neither, the samples have them.
	KeyTemplate *recordgen.Template
	Keys        load.Keys

	generated atomic.Uint64 // records, by all sources
}

// PayloadSizes returns the sizes of the payloads or, for a template, their upper bound.
func (w *Workload) PayloadSizes() load.Sizes {
	switch {
	case w.Samples != nil:
		counts := map[int]int{}
		for _, r := range w.Samples {
			counts[len(r.Data)]++
		}
		return load.Histogram(counts)
	case w.Template != nil:
		return load.Fixed(w.Template.MaxBytes())
	}
	return w.Sizes
}

// Source returns a source of batches for so many callers. Record numbers continue from one source
// to the next.
func (w *Workload) Source(callers, batch int) load.Source {
	return &source{Workload: w, size: batch, callers: make([]*generator, callers)}
}

type source struct {
	*Workload
	size    int          // of a batch
	callers []*generator // each is created on first use
}

// generator is the state of one caller. Each batch reuses the memory of the one before.
type generator struct {
	state  *recordgen.State
	random *rand.Rand
	batch  load.Batch
	data   []byte
	key    []byte
}

func (s *source) Next(caller int, due time.Time) *load.Batch {
	g := s.callers[caller]
	if g == nil {
		g = &generator{state: recordgen.NewState(rand.Uint64()), random: rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64()))}
		g.batch.Records = make([]client.Record, s.size)
		s.callers[caller] = g
	}
	g.batch = load.Batch{Records: g.batch.Records, Stamped: true}
	g.data = g.data[:0]
	first := s.generated.Add(uint64(s.size)) - uint64(s.size)
	for i := range g.batch.Records {
		// Real events do not share one instant, so the records of a batch are a microsecond apart.
		g.state.Number, g.state.Time = first+uint64(i), due.Add(time.Duration(i)*time.Microsecond)
		g.state.Key = s.key(g)
		r := &g.batch.Records[i]
		r.PartitionKey, r.Data = g.state.Key, s.payload(g)
		g.batch.Bytes += r.Size()
	}
	return &g.batch
}

func (w *Workload) sample(g *generator) *stream.Record {
	return &w.Samples[g.state.Number%uint64(len(w.Samples))]
}

func (w *Workload) key(g *generator) string {
	switch {
	case w.KeyTemplate != nil:
		g.key = w.KeyTemplate.Append(g.key[:0], g.state)
		return string(g.key)
	case w.Keys != nil:
		return w.Keys.Key(g.random)
	}
	return w.sample(g).PartitionKey
}

func (w *Workload) payload(g *generator) []byte {
	start := len(g.data)
	switch {
	case w.Samples != nil:
		return w.sample(g).Data
	case w.Template != nil:
		g.data = w.Template.Append(g.data, g.state)
	default:
		end := start + w.Sizes.Size(g.random)
		for len(g.data) < end {
			g.data = binary.LittleEndian.AppendUint64(g.data, g.random.Uint64())
		}
		g.data = g.data[:end]
	}
	return g.data[start:len(g.data):len(g.data)]
}

// Constant reports whether the payloads are all equal, as far as a trial of them shows.
func (w *Workload) Constant() bool {
	if w.Samples != nil {
		return !slices.ContainsFunc(w.Samples, func(r stream.Record) bool { return !bytes.Equal(r.Data, w.Samples[0].Data) })
	}
	trial := (&Workload{Template: w.Template, Sizes: w.Sizes, KeyTemplate: w.KeyTemplate, Keys: w.Keys}).Source(1, 1)
	now := time.Now()
	first := slices.Clone(trial.Next(0, now).Records[0].Data)
	for i := range 100 {
		if !bytes.Equal(first, trial.Next(0, now.Add(time.Duration(i)*time.Second)).Records[0].Data) {
			return false
		}
	}
	return true
}
