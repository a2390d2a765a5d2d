package main

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/bench/onenode/internal/results"
	"github.com/runnel-io/runnel/client"
)

const (
	recordBytes  = 1 << 10
	batchRecords = 500
)

// written is what was put and acknowledged.
type written struct {
	records int64
	bytes   int64  // of data and keys
	sum     uint64 // of the numbers that lead the payloads
	took    time.Duration
}

func (w *written) add(o written) {
	w.records += o.records
	w.bytes += o.bytes
	w.sum += o.sum
}

func (w written) rate() float64 { return float64(w.records) / w.took.Seconds() }

// source makes records with random data and a key of their own. The first eight
// bytes of the data are the record's number.
type source struct {
	random  *rand.ChaCha8
	records []client.Record
	data    []byte
	size    int // of the data of a record
	keys    []byte
	blank   bool // zeros follow the number
}

func newSource(records, size int) *source {
	var seed [32]byte
	for i := 0; i < len(seed); i += 8 {
		binary.LittleEndian.PutUint64(seed[i:], rand.Uint64())
	}
	return &source{random: rand.NewChaCha8(seed), records: make([]client.Record, records), data: make([]byte, records*size), size: size}
}

// fill makes records number first and following. They are overwritten by the
// next call.
func (s *source) fill(first uint64) ([]client.Record, written) {
	if !s.blank {
		_, _ = s.random.Read(s.data) // it never fails
	}
	s.keys = s.keys[:0]
	ends := make([]int, len(s.records))
	w := written{records: int64(len(s.records))}
	for i := range s.records {
		id := first + uint64(i)
		data := s.data[i*s.size : (i+1)*s.size]
		binary.BigEndian.PutUint64(data, id)
		s.records[i].Data = data
		s.keys = strconv.AppendUint(append(s.keys, "key-"...), id, 10)
		ends[i] = len(s.keys)
		w.sum += id
	}
	all, begin := string(s.keys), 0
	for i, end := range ends {
		s.records[i].PartitionKey = all[begin:end]
		begin = end
	}
	w.bytes = int64(len(s.data) + len(all))
	return s.records, w
}

// number is what fill put in front of the data.
func number(data []byte) uint64 { return binary.BigEndian.Uint64(data) }

// puts is a load of batches from several callers, each of which waits for its answer
// before it puts the next.
type puts struct {
	client  *client.Client
	more    []*client.Client // of other nodes: callers take turns with them
	stream  string
	workers int
	records int     // of a batch; 1 puts single records
	size    int     // of a record's data; 0: 1 KiB
	blank   bool    // data are zeros, not random
	rate    float64 // records/s of all together; 0: as fast as they go

	// The load ends when it has lasted so long and put so much.
	duration time.Duration
	bytes    int64

	first  uint64                              // number of the first record
	began  func(first uint64, at time.Time)    // a batch is about to be put; may be nil
	acked  func(first uint64, at time.Time)    // it was acknowledged; may be nil
	report func(sofar written, note time.Time) // every few seconds; may be nil

	start   time.Time
	next    atomic.Uint64 // batch
	callers []*source
	enough  context.CancelFunc

	mu    sync.Mutex
	total written
	waits results.Delays // from put to acknowledgement
	err   error          // the first
}

// run loads until the end and tells what was stored. The first put that fails ends it.
func (l *puts) run(ctx context.Context) (written, *results.Delays, error) {
	l.start = time.Now()
	if l.size == 0 {
		l.size = recordBytes
	}
	for range l.workers {
		s := newSource(l.records, l.size)
		s.blank = l.blank
		l.callers = append(l.callers, s)
	}
	loading, enough := context.WithCancel(ctx)
	defer enough()
	l.enough = enough
	stop := make(chan struct{})
	var reporter sync.WaitGroup
	if l.report != nil {
		reporter.Go(func() { l.tell(stop) })
	}
	err := load.Run(loading, load.Config{
		Putter: l, Source: l, Recorder: l, Callers: l.workers, Batch: l.records, Pace: load.Pace{Rate: l.rate}, Timeout: time.Minute,
	})
	close(stop)
	reporter.Wait()
	l.total.took = time.Since(l.start)
	return l.total, &l.waits, cmp.Or(err, l.err, ctx.Err())
}

const tellEvery = 5 * time.Second

func (l *puts) tell(stop <-chan struct{}) {
	t := time.NewTicker(tellEvery)
	defer t.Stop()
	for {
		select {
		case now := <-t.C:
			l.report(l.soFar(), now)
		case <-stop:
			return
		}
	}
}

func (l *puts) soFar() written {
	l.mu.Lock()
	defer l.mu.Unlock()
	w := l.total
	w.took = time.Since(l.start)
	return w
}

// filled is what a batch is, and through which client it goes.
type filled struct {
	written
	first uint64
	by    *client.Client
}

// Next makes the next batch, for load.Run.
func (l *puts) Next(caller int, _ time.Time) *load.Batch {
	f := filled{first: l.first + (l.next.Add(1)-1)*uint64(l.records), by: l.client}
	if turn := caller % (len(l.more) + 1); turn > 0 {
		f.by = l.more[turn-1]
	}
	var records []client.Record
	records, f.written = l.callers[caller].fill(f.first)
	b := load.NewBatch(records)
	b.Encoded = f
	return b
}

// Put puts a batch, for load.Run.
func (l *puts) Put(ctx context.Context, b *load.Batch) ([]client.PutResult, error) {
	f := b.Encoded.(filled)
	if l.began != nil {
		l.began(f.first, time.Now())
	}
	if len(b.Records) == 1 {
		seq, err := f.by.Put(ctx, l.stream, b.Records[0])
		return []client.PutResult{{Sequence: seq, Err: err}}, err
	}
	return f.by.PutMany(ctx, l.stream, b.Records)
}

// Ended counts a batch, for load.Run.
func (l *puts) Ended(c *load.Call) {
	f := c.Batch.Encoded.(filled)
	if c.Err == nil && l.acked != nil {
		l.acked(f.first, c.Ended)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if c.Err != nil {
		l.err = cmp.Or(l.err, fmt.Errorf("put record %d: %w", f.first, c.Err))
		l.enough()
		return
	}
	l.waits.Add(c.Latency)
	l.total.add(f.written)
	if l.total.bytes >= l.bytes && c.Ended.Sub(l.start) >= l.duration {
		l.enough()
	}
}

// Missed is for load.Run. What was not put when there was enough is missed by nobody.
func (l *puts) Missed(time.Time, time.Duration, int64, int64) {}
