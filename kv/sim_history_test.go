package kv

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/runnel-io/runnel/internal/testkit/simcluster"
	"github.com/runnel-io/runnel/stream"
)

// The clients compete for few keys. Key i is the single byte i.
const simKeys = 3

var (
	simPartitionNames = []Partition{"a", "b", "c"} // in both groups
	simStreams        = []string{"one", "two"}
	// Each transaction also writes its ID under this prefix. In the end, those items reveal which
	// transactions with unknown outcomes were applied, and with which revisions.
	receiptPrefix = []byte("receipt/")
)

// version identifies an item's content. The zero value means that it does not exist.
type version struct {
	revision uint64
	value    string
}

// operation is one call of a client.
type operation struct {
	partition   Partition
	begun, done int64

	read map[byte]version // what a Get or Scan returned

	id       string
	txn      *Txn
	revision uint64
	err      error
}

type history struct {
	clock atomic.Int64 // logical, because simulated time stands still while goroutines run

	mu         sync.Mutex
	operations []*operation

	receipts map[string]uint64            // revisions, by transaction ID
	streams  map[string][][]stream.Record // by name and shard
}

type simClient struct {
	s    *simulation
	rng  *rand.Rand
	seen map[Partition]*[simKeys]uint64 // the revisions that it last saw
}

func (c *simClient) run() {
	for c.s.running.Err() == nil {
		// Waking on a common tick makes competing transactions share log entries.
		const tick = 100 * time.Millisecond
		time.Sleep(tick*time.Duration(1+c.rng.IntN(2)) - time.Since(c.s.Begun)%tick)
		p := c.s.anyProcess(c.rng)
		if p == nil {
			continue
		}
		h := &c.s.history
		op := &operation{partition: simPartitionNames[c.rng.IntN(len(simPartitionNames))], begun: h.clock.Add(1)}
		if c.seen[op.partition] == nil {
			c.seen[op.partition] = new([simKeys]uint64)
		}
		timeout := simcluster.UpTo(c.rng, 3*time.Second)
		if c.rng.IntN(10) == 0 {
			timeout = simcluster.UpTo(c.rng, 10*time.Millisecond)
		}
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		if c.rng.IntN(5) < 2 {
			c.read(ctx, p, op)
		} else {
			c.commit(ctx, p, op)
		}
		cancel()
		if p.Dead.Load() {
			op.revision, op.err = 0, stream.Errorf(stream.CodeUnknownOutcome, "the node lost its power")
		}
		op.done = h.clock.Add(1)
		h.mu.Lock()
		h.operations = append(h.operations, op)
		h.mu.Unlock()
	}
}

func (c *simClient) read(ctx context.Context, p *process, op *operation) {
	op.read = map[byte]version{}
	var page Page
	if c.rng.IntN(2) == 0 {
		page.Items = make([]Item, 1)
		page.Items[0], op.err = p.Get(ctx, op.partition, c.key())
	} else {
		page, op.err = p.Scan(ctx, op.partition, Query{Range: Range{End: []byte{simKeys}}, Reverse: c.rng.IntN(2) == 0})
		for k := range byte(simKeys) {
			op.read[k] = version{}
		}
	}
	if op.err != nil {
		return
	}
	for _, item := range page.Items {
		op.read[item.Key[0]] = version{item.Revision, string(item.Value)}
	}
	for k, v := range op.read {
		c.seen[op.partition][k] = v.revision
	}
}

func (c *simClient) key() []byte { return []byte{byte(c.rng.IntN(simKeys))} }

func (c *simClient) commit(ctx context.Context, p *process, op *operation) {
	seen := c.seen[op.partition]
	op.id = strconv.FormatInt(op.begun, 10)
	t := Txn{Put: []Put{{Key: append(slices.Clone(receiptPrefix), op.id...)}}}
	for range c.rng.IntN(3) {
		k := c.key()
		t.If = append(t.If, Condition{k, seen[k[0]]})
		t.Put = append(t.Put, Put{k, []byte(op.id)})
	}
	switch c.rng.IntN(10) {
	case 0:
		t.Delete = [][]byte{c.key()}
	case 1:
		t.DeleteRanges = []Range{{c.key(), []byte{simKeys}}}
	case 2, 3:
		t.Put = append(t.Put, Put{c.key(), []byte(op.id)})
	}
	for i := range c.rng.IntN(4) {
		name, partitionKey := simStreams[c.rng.IntN(len(simStreams))], strconv.Itoa(c.rng.IntN(6))
		t.Emit = append(t.Emit, Event{name, partitionKey, fmt.Appendf(nil, "%s.%d", op.id, i)})
	}
	op.txn = &t
	op.revision, op.err = p.Commit(ctx, op.partition, t)
	if failed, ok := errors.AsType[*ConditionError](op.err); ok {
		seen[t.If[failed.Index].Key[0]] = failed.Revision
	}
	for _, put := range t.Put[1:] {
		if op.err == nil {
			seen[put.Key[0]] = op.revision
		}
	}
}

// collect reads the receipts and the streams from a cluster that has recovered.
func (h *history) collect(w *world) error {
	h.receipts, h.streams = map[string]uint64{}, map[string][][]stream.Record{}
	for _, p := range simPartitionNames {
		for q := (&Query{Range: Prefix(receiptPrefix), MaxItems: 100}); q != nil; {
			var page Page
			if err := eventually("scan the receipts", func(ctx context.Context) (err error) {
				page, err = w.at(0).Scan(ctx, p, *q)
				return err
			}); err != nil {
				return err
			}
			for _, item := range page.Items {
				h.receipts[string(item.Key[len(receiptPrefix):])] = item.Revision
			}
			q = page.Next
		}
		for _, name := range simStreams {
			if err := w.awaitDelivery(p, name); err != nil {
				return err
			}
		}
	}
	for _, name := range simStreams {
		err := w.awaitActive(name)
		if err == nil {
			h.streams[name], err = w.readStream(name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// check returns an error if the history breaks one of the store's guarantees.
func (h *history) check(counts tally) error {
	byPartition := map[Partition][]porcupine.Operation{}
	var applied []*operation
	for _, op := range h.operations {
		_, failed := errors.AsType[*ConditionError](op.err)
		receipt := h.receipts[op.id]
		switch {
		case op.err != nil && !failed && !stream.CodeOf(op.err).Retryable():
			return fmt.Errorf("unexpected error: %w", op.err)
		case op.txn == nil && op.err != nil:
			continue
		case op.txn == nil:
			counts["reads"]++
		case OutcomeUnknown(op.err):
			if counts["unknown outcomes"]++; receipt == 0 {
				continue
			}
			op.revision, op.done = receipt, math.MaxInt64
		case receipt != op.revision:
			return fmt.Errorf("transaction %s returned revision %d and error %w, but its receipt has revision %d", op.id, op.revision, op.err, receipt)
		case failed:
			counts["failed conditions"]++
		case op.err != nil:
			continue
		}
		if op.revision > 0 {
			applied = append(applied, op)
		}
		byPartition[op.partition] = append(byPartition[op.partition], porcupine.Operation{Input: op, Call: op.begun, Return: op.done})
	}
	counts["applied"] = len(applied)
	slices.SortFunc(applied, func(a, b *operation) int { return cmp.Compare(a.revision, b.revision) })
	for _, p := range simPartitionNames {
		if !porcupine.CheckOperations(partitionModel(p, applied), byPartition[p]) {
			return fmt.Errorf("the history of partition %s is not linearizable", p)
		}
	}
	return h.checkEvents(applied, counts)
}

type partitionState struct {
	applied int // transactions so far
	items   [simKeys]version
}

// partitionModel is the sequential specification of a partition. applied is ordered by revision, and
// transactions must take effect in that order.
func partitionModel(p Partition, applied []*operation) porcupine.Model {
	applied = slices.DeleteFunc(slices.Clone(applied), func(op *operation) bool { return op.partition != p })
	return porcupine.Model{
		Init: func() any { return partitionState{} },
		Step: func(state, input, _ any) (bool, any) {
			s, op := state.(partitionState), input.(*operation)
			if op.txn == nil {
				for k, v := range op.read {
					if s.items[k] != v {
						return false, s
					}
				}
				return true, s
			}
			for i, c := range op.txn.If {
				if current := s.items[c.Key[0]].revision; current != c.Revision {
					failed, ok := errors.AsType[*ConditionError](op.err)
					return ok && *failed == ConditionError{i, current}, s
				}
			}
			if s.applied == len(applied) || applied[s.applied] != op || s.applied > 0 && applied[s.applied-1].revision == op.revision {
				return false, s
			}
			return true, s.apply(op)
		},
	}
}

func (s partitionState) apply(op *operation) partitionState {
	s.applied++
	for _, r := range op.txn.DeleteRanges {
		clear(s.items[r.Start[0]:r.End[0]])
	}
	for _, k := range op.txn.Delete {
		s.items[k[0]] = version{}
	}
	for _, put := range op.txn.Put[1:] {
		s.items[put.Key[0]] = version{op.revision, string(put.Value)}
	}
	return s
}

// checkEvents compares the streams with the events of the applied transactions, which are ordered by
// revision.
func (h *history) checkEvents(applied []*operation, counts tally) error {
	type sequence struct {
		partition            Partition
		stream, partitionKey string
	}
	pending, source := map[sequence][]string{}, map[string]Partition{}
	for _, op := range applied {
		for _, e := range op.txn.Emit {
			at := sequence{op.partition, e.Stream, e.PartitionKey}
			pending[at], source[string(e.Data)] = append(pending[at], string(e.Data)), op.partition
		}
	}
	for _, name := range simStreams {
		for _, r := range slices.Concat(h.streams[name]...) {
			at := sequence{source[string(r.Data)], name, r.PartitionKey}
			if want := pending[at]; len(want) == 0 || want[0] != string(r.Data) {
				return fmt.Errorf("event %s is duplicated, out of order or was never committed: the next of %v should be %v", r.Data, at, want[:min(1, len(want))])
			}
			pending[at] = pending[at][1:]
			counts["events"]++
		}
	}
	if lost := len(source) - counts["events"]; lost > 0 {
		return fmt.Errorf("%d events never reached their streams", lost)
	}
	return nil
}
