package delivery

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/packing"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/processing"
	"github.com/runnel-io/runnel/delivery/setaside"
)

// scale is a Destination that keeps the size of each batch, and checks that a repeated batch
// has the same size.
type scale struct {
	t     *testing.T
	mu    sync.Mutex
	ids   [][16]byte
	sizes []int
	lose  bool // the response to every batch
}

func (s *scale) Deliver(_ context.Context, b *destination.Batch) ([]destination.Failure, error) {
	size := 0
	for r, err := range b.Records {
		if err != nil {
			return nil, err
		}
		size += len(r.Data)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := slices.Index(s.ids, b.ID); i < 0 {
		s.ids, s.sizes = append(s.ids, b.ID), append(s.sizes, size)
	} else if s.sizes[i] != size {
		s.t.Errorf("batch %d had %d bytes and is repeated with %d", i, s.sizes[i], size)
	}
	if s.lose {
		return nil, errors.New("the response is lost")
	}
	return nil, nil
}

// expect lets all buffers expire, and checks the total size and that of the largest batch.
func (s *scale) expect(total, largest int) {
	s.t.Helper()
	time.Sleep(10 * time.Minute)
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	sum := 0
	for _, size := range s.sizes {
		sum += size
	}
	if sum != total || slices.Max(s.sizes) > largest {
		s.t.Errorf("%d bytes arrived in batches of %v; want %d, and at most %d in one", sum, s.sizes, total, largest)
	}
}

// repeater is a function that repeats the data of each record five times.
type repeater struct{}

func (repeater) Has(processing.Function) bool { return true }

func (repeater) Close() error { return nil }

func (repeater) Invoke(_ context.Context, _ processing.Function, event []byte) ([]byte, error) {
	var e struct {
		Records []struct {
			ID     string `json:"recordId"`
			Result string `json:"result"`
			Data   []byte `json:"data"`
		} `json:"records"`
	}
	if err := json.Unmarshal(event, &e); err != nil {
		return nil, err
	}
	for i := range e.Records {
		e.Records[i].Result, e.Records[i].Data = "Ok", bytes.Repeat(e.Records[i].Data, 5)
	}
	return json.Marshal(e)
}

func expanding(bufferMiB int, processors ...processing.Config) Stream {
	s := orders(60)
	s.Packed, s.Definition.S3.BufferMiB = true, bufferMiB
	s.Definition.Processing.Enabled, s.Definition.Processing.Processors = true, processors
	return s
}

func startExpanding(c Source, to *scale, aside *shelf, memory int64, s Stream) (e *Engine, of *fixed, stop func()) {
	of = &fixed{streams: []Stream{s}, changed: make(chan struct{})}
	e, stop = run(Config{Streams: of, Source: c, Memory: memory, Open: func(s *Stream, version int, d *definition.Definition) (*Route, error) {
		names, err := d.S3.Namer(s.Name, version)
		stages, err2 := processing.New(d.Processing.Processors, &processing.Surroundings{Functions: repeater{}})
		out := setaside.New(archive{aside}, names)
		return &Route{To: to, Retry: Forever, Stages: stages, Parts: processing.Parts(d.Processing.Processors), Aside: out, Failures: out}, errors.Join(err, err2)
	}})
	return e, of, stop
}

func gzipped(t *testing.T, data []byte) []byte {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, err := w.Write(data)
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func container(n int, data []byte) []byte {
	return packing.Join(slices.Repeat([]client.Record{{PartitionKey: "k", Data: data}}, n))
}

// With this memory a batch has at most 1.5 MiB.
const smallMemory, smallLimit = 16 << 20, 3 << 19

func TestBatchesAreBoundedByExpandedSize(t *testing.T) {
	const each, records = 100_000, 50
	text := bytes.Repeat([]byte("x"), each)
	gunzip := processor("Decompression")
	for name, c := range map[string]struct {
		data       []byte
		processors []processing.Config
	}{
		"producer":  {packing.Compress(text), nil},
		"gzip":      {gzipped(t, text), []processing.Config{gunzip}},
		"container": {container(4, packing.Compress(gzipped(t, text[:each/4]))), []processing.Config{gunzip}},
		"delimiter": {bytes.Repeat([]byte("1 "), 100), []processing.Config{
			processor("RecordDeAggregation", "SubRecordType", "JSON"), processor("AppendDelimiterToRecord", "Delimiter", strings.Repeat("-", 999)),
		}},
		"function": {text[:each/5], []processing.Config{processor("Lambda", "LambdaArn", "arn:aws:lambda:us-east-1:000000000000:function:f")}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster, to := newMemoryCluster(t, 1), &scale{t: t}
				for range records {
					cluster.put(0, string(c.data))
				}
				_, _, stop := startExpanding(cluster, to, newShelf(t), smallMemory, expanding(128, c.processors...))
				defer stop()
				to.expect(records*each, smallLimit)
				if len(to.sizes) > 5 {
					t.Errorf("the batches are too small: %v", to.sizes)
				}
			})
		})
	}
}

func TestBufferSizeFollowsAFunctionsOutput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, to := newMemoryCluster(t, 1), &scale{t: t}
		_, _, stop := startExpanding(c, to, newShelf(t), 0, expanding(1, processor("Lambda", "LambdaArn", "arn:aws:lambda:us-east-1:000000000000:function:f")))
		defer stop()
		data := strings.Repeat("x", 20_000)
		c.put(0, data)
		to.expect(100_000, 100_000)
		for range 30 {
			c.put(0, data)
		}
		to.expect(3_100_000, 1<<20+100_000)
	})
}

func TestBufferedRecordsAreMeasuredAgainAfterAnUpdate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, to := newMemoryCluster(t, 1), &scale{t: t}
		_, of, stop := startExpanding(c, to, newShelf(t), smallMemory, expanding(128))
		defer stop()
		data := gzipped(t, make([]byte, 1<<20))
		for range 5 {
			c.put(0, string(data))
		}
		time.Sleep(time.Second)
		updated := expanding(128, processor("Decompression"))
		updated.Version = 2
		of.set(updated)
		to.expect(5<<20, smallLimit)
	})
}

// The node that takes over has less memory, and would have closed the batch earlier.
func TestResumedBatchIsNotMeasuredAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, to := newMemoryCluster(t, 1), &scale{t: t, lose: true}
		for range 8 {
			c.put(0, string(packing.Compress(make([]byte, 1<<20))))
		}
		_, _, stop := startExpanding(c, to, newShelf(t), 0, expanding(4))
		time.Sleep(time.Second / 2)
		stop()
		to.lose = false
		_, _, stop = startExpanding(c, to, newShelf(t), smallMemory, expanding(4))
		defer stop()
		to.expect(8<<20, 4<<20)
		if want := []int{4 << 20, 1 << 20, 1 << 20, 1 << 20, 1 << 20}; !slices.Equal(to.sizes, want) {
			t.Errorf("batches of %v, want %v", to.sizes, want)
		}
	})
}

func TestRecordsPastTheExpansionLimitAreRetried(t *testing.T) {
	const each, records = 8 << 20, 13
	text := make([]byte, each)
	for name, c := range map[string]struct {
		data       []byte
		processors []processing.Config
	}{
		"producer": {packing.Compress(text), nil},
		"gzip":     {gzipped(t, text), []processing.Config{processor("Decompression")}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster, to, aside := newMemoryCluster(t, 1), &scale{t: t}, newShelf(t)
				cluster.put(0, string(container(records, c.data)))
				e, _, stop := startExpanding(cluster, to, aside, 0, expanding(128, c.processors...))
				defer stop()
				to.expect(maxExpanded, maxExpanded)
				const over = records - maxExpanded/each
				if failed := e.Status()[0].Failed; failed["Record.ExpansionLimitExceeded"] != over {
					t.Errorf("dead-lettered: %v", failed)
				}
				to.ids, to.sizes = nil, nil
				if n, failed := again(t, e, setaside.Which{}, false); n != over || failed != 0 || len(aside.contents()) != 0 {
					t.Errorf("retried %d records, of which %d failed", n, failed)
				}
				to.expect(over*each, maxRetryBytes)
			})
		})
	}
}

func TestOverfullContainerIsDeadLetteredWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, to, aside := newMemoryCluster(t, 1), &scale{t: t}, newShelf(t)
		cluster.put(0, string(container(maxAggregated+1, []byte("x"))))
		cluster.put(0, string(container(maxAggregated, []byte("x"))))
		e, _, stop := startExpanding(cluster, to, aside, 0, expanding(128))
		defer stop()
		to.expect(maxAggregated, maxAggregated)
		if failed := e.Status()[0].Failed; failed["Record.AggregationLimitExceeded"] != 1 {
			t.Errorf("dead-lettered: %v", failed)
		}
		if n, failed := again(t, e, setaside.Which{}, false); n != 1 || failed != 1 || len(aside.contents()) != 1 {
			t.Errorf("retried %d records, of which %d failed", n, failed)
		}
	})
}

func TestBatchesAreBoundedByParts(t *testing.T) {
	const each, records = 10_000, 22
	data := bytes.Repeat([]byte("1 "), each)
	for name, stored := range map[string][][]byte{"records": slices.Repeat([][]byte{data}, records), "container": {container(records, data)}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster, to := newMemoryCluster(t, 1), &scale{t: t}
				for _, r := range stored {
					cluster.put(0, string(r))
				}
				e, _, stop := startExpanding(cluster, to, newShelf(t), 0, expanding(128, processor("RecordDeAggregation", "SubRecordType", "DELIMITED", "Delimiter", "IA==")))
				defer stop()
				time.Sleep(10 * time.Minute)
				again(t, e, setaside.Which{}, false)
				to.expect(records*each, 200_000)
			})
		})
	}
}
