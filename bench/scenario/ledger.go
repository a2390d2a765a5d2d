package scenario

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/stream"
)

// The data of a queue's record is:
//
//	load's stamp | run ID (8 bytes) | record number (4) | random bytes | CRC-32 of key and data (4)
const (
	runOffset      = load.StampBytes
	numberOffset   = runOffset + 8
	minQueueRecord = numberOffset + 4 + crc32.Size
)

const (
	maxLedgerRecords = 10_000_000 // of 16 bytes each; the load then ends
	foreign          = -1         // the number of a record that this run did not put
	// clockTolerance is how early a visibility timeout may end, because nodes' clocks differ.
	clockTolerance = time.Second
)

// ledger is the source and recorder of a queue's puts, and follows each record to its
// acknowledgement. It is safe for concurrent use.
type ledger struct {
	putting
	source load.Source
	full   func()
	run    uint64
	origin time.Time

	mu           sync.Mutex
	room         sync.Cond // signals that the backlog has shrunk, or its limit is lifted
	records      []ledgerEntry
	backlog      int64 // stored and not acknowledged
	backlogLimit int64 // 0 for none
	lastProgress time.Time
	lastFailure  time.Time
	checked      figures.Checked
}

type ledgerEntry struct {
	// at is when the acknowledgement returned or, before that, when the last delivery was requested.
	at                              time.Duration
	stored, delivered, acknowledged bool
}

func newLedger(source load.Source, meter putting, full func()) *ledger {
	l := &ledger{putting: meter, source: source, full: full, run: rand.Uint64(), origin: time.Now()}
	l.room.L, l.checked = &l.mu, figures.Checked{Rounds: 1, Broken: map[string]int{}}
	return l
}

// limitBacklog makes Next wait while the backlog exceeds limit, until ctx ends.
func (l *ledger) limitBacklog(ctx context.Context, limit int64) {
	l.backlogLimit = limit
	context.AfterFunc(ctx, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.backlogLimit = 0
		l.room.Broadcast()
	})
}

func (l *ledger) Next(caller int, due time.Time) *load.Batch {
	l.mu.Lock()
	for l.backlogLimit > 0 && l.backlog > l.backlogLimit {
		l.room.Wait()
		due = time.Now()
	}
	b, first := l.source.Next(caller, due), len(l.records)
	if l.records = append(l.records, make([]ledgerEntry, len(b.Records))...); len(l.records) >= maxLedgerRecords {
		l.full()
	}
	l.mu.Unlock()
	for i := range b.Records {
		r := &b.Records[i]
		if short := minQueueRecord - len(r.Data); short > 0 {
			r.Data, b.Bytes = append(r.Data, make([]byte, short)...), b.Bytes+short
		}
		binary.BigEndian.PutUint64(r.Data[runOffset:], l.run)
		binary.BigEndian.PutUint32(r.Data[numberOffset:], uint32(first+i))
		binary.BigEndian.PutUint32(r.Data[len(r.Data)-crc32.Size:], checksum(r.PartitionKey, r.Data))
	}
	return b
}

func checksum(key string, data []byte) uint32 {
	return crc32.Update(crc32.ChecksumIEEE([]byte(key)), crc32.IEEETable, data[:len(data)-crc32.Size])
}

func (l *ledger) Ended(c *load.Call) {
	l.putting.Ended(c)
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, r := range c.Batch.Records {
		err := c.Err
		if i < len(c.Results) {
			err = c.Results[i].Err
		}
		switch {
		case err == nil:
			l.checked.Acknowledged++
			e := &l.records[binary.BigEndian.Uint32(r.Data[numberOffset:])]
			if e.stored = true; !e.acknowledged {
				l.backlog++
			}
		case certain(stream.CodeOf(err)):
			l.checked.Refused++
		default:
			l.checked.Unknown++
		}
	}
}

// delivered checks a delivery and returns its record's number.
func (l *ledger) delivered(d load.Delivery) int {
	if len(d.Data) < minQueueRecord || binary.BigEndian.Uint64(d.Data[runOffset:]) != l.run {
		return foreign
	}
	number := int(binary.BigEndian.Uint32(d.Data[numberOffset:]))
	intact := binary.BigEndian.Uint32(d.Data[len(d.Data)-crc32.Size:]) == checksum(d.PartitionKey, d.Data)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.checked.Served++
	if !intact {
		l.violation("changed", number)
	}
	if number >= len(l.records) {
		return foreign
	}
	e, requested := &l.records[number], d.Requested.Sub(l.origin)
	switch {
	case e.acknowledged:
		if requested > e.at {
			l.violation("delivered after acknowledgement", number)
		}
		return number
	case e.delivered && time.Since(l.origin)-min(e.at, requested) < queueVisibility-clockTolerance:
		l.violation("in flight twice", number)
	}
	e.delivered, e.at = true, requested
	return number
}

func (l *ledger) acknowledged(numbers []int, results []error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	for i, number := range numbers {
		if number == foreign || results[i] != nil || l.records[number].acknowledged {
			continue
		}
		e := &l.records[number]
		e.acknowledged, e.at, l.lastProgress = true, now.Sub(l.origin), now
		if e.stored {
			l.backlog--
		}
	}
	if l.backlog <= l.backlogLimit {
		l.room.Broadcast()
	}
}

// unacknowledged returns the number of stored records that no receiver has acknowledged.
func (l *ledger) unacknowledged() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.backlog
}

func (l *ledger) callFailed() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lastFailure = time.Now()
}

// waitDrained waits until the backlog is empty, the queue has nothing more to deliver, or ctx ends.
// An unreachable queue is an error, not a loss.
func (l *ledger) waitDrained(ctx context.Context) error {
	for began := time.Now(); ctx.Err() == nil; time.Sleep(5 * time.Millisecond) {
		l.mu.Lock()
		backlog, stalled, healthy := l.backlog, min(time.Since(began), time.Since(l.lastProgress)), time.Since(l.lastFailure)
		l.mu.Unlock()
		if backlog == 0 || min(stalled, healthy) > queueSilence {
			break
		}
		if stalled > readBackPatience {
			return stream.Errorf(stream.CodeUnavailable, "cannot verify %d records: the queue has been unavailable for %v", backlog, readBackPatience)
		}
	}
	return nil
}

// report returns the result. If the queue was drained, the remaining backlog is lost.
func (l *ledger) report(drained bool) *figures.Checked {
	l.mu.Lock()
	defer l.mu.Unlock()
	for number, e := range l.records {
		if drained && e.stored && !e.acknowledged {
			l.violation("lost", number)
		}
	}
	return &l.checked
}

func (l *ledger) violation(kind string, number int) {
	const examples = 5 // of each kind
	if l.checked.Broken[kind]++; l.checked.Broken[kind] <= examples {
		l.checked.Examples = append(l.checked.Examples, fmt.Sprintf("%s: record %d of this run", kind, number))
	}
}
