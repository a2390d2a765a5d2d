package store

import (
	"context"
	"encoding/binary"
	"iter"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/restorehold"
	"github.com/runnel-io/runnel/stream"
)

const (
	pageFragments = 128
	// pageMs bounds the producer time that a page covers, and so how far before its range a search must begin.
	pageMs = 20 * 60 * 1000
)

// The revision of the fence identifies the newest upload. It is a row of its own, so that a new upload
// need not win a race against the commits of a busy one.
var headKey, fenceKey = []byte("head"), []byte("fence")

func indexOf(id string) kv.Partition { return Partition + "/" + kv.Partition(id) }

func pageKey(newest uint64) []byte { return binary.BigEndian.AppendUint64([]byte{'p'}, newest) }

func lossKey(number uint64) []byte { return binary.BigEndian.AppendUint64([]byte{'l'}, number) }

func summaryKey(fromMs int64, newest uint64) []byte {
	key := binary.BigEndian.AppendUint64([]byte{'s'}, uint64(max(fromMs, 0)))
	return binary.BigEndian.AppendUint64(key, newest)
}

// keys returns the keys of a closed page and of its summary, which is its first and last fragment.
func (p page) keys() [][]byte {
	return [][]byte{pageKey(p.newest().Number), summaryKey(p[0].ProducerMs, p.newest().Number)}
}

func (p page) accepts(f Fragment) bool {
	return len(p) < pageFragments && f.ProducerMs >= p.newest().ProducerMs && f.ProducerMs-p[0].ProducerMs <= pageMs
}

// head is the row that every commit replaces.
type head struct {
	revision      uint64
	cluster       string // in which the fragments are known to have their records
	maxProducerMs int64
	open          page // the newest fragments; empty only if there is no closed page either
}

func (h *head) encode() []byte {
	b := varint.Append(varint.AppendSized([]byte{formatVersion}, h.cluster), h.maxProducerMs)
	if len(h.open) > 0 {
		b = append(b, h.open.encode()...)
	}
	return b
}

func decodeHead(item kv.Item) (h head, err error) {
	r := varint.NewReader(item.Value)
	r.Require(r.Byte() == formatVersion)
	h = head{revision: item.Revision, cluster: r.Text(), maxProducerMs: r.Int64()}
	if r.Failed() {
		err = errCorrupt
	} else if r.Len() > 0 {
		h.open, err = decodePage(r.Rest())
	}
	return h, err
}

// add appends a fragment and sets its ordinal. If that closes a page, txn gains its rows.
func (h *head) add(txn *kv.Txn, f *Fragment) {
	if p := h.open; len(p) > 0 {
		if f.Ordinal = p.newest().Ordinal + 1; !p.accepts(*f) {
			keys, summary := p.keys(), page{p[0], p.newest()}.encode()
			txn.Put = append(txn.Put, kv.Put{Key: keys[0], Value: p.encode()}, kv.Put{Key: keys[1], Value: summary})
			h.open = nil
		}
	}
	h.open, h.maxProducerMs = append(h.open, *f), max(h.maxProducerMs, f.ProducerMs)
}

// index is the index of a stream at one moment. It ignores the pages that are closed later.
type index struct {
	head
	rows      *kv.Store
	partition kv.Partition
	horizonMs int64 // fragments with an earlier server time have expired
}

func (s *Store) index(ctx context.Context, v *Stream) (*index, error) {
	x := &index{head: head{cluster: restorehold.Cluster(s.env)}, rows: s.env.KV, partition: indexOf(v.ID)}
	item, err := x.rows.Get(ctx, x.partition, headKey)
	if err != nil || item.Revision == 0 {
		return x, err
	}
	if x.head, err = decodeHead(item); err != nil {
		return nil, err
	}
	shard, ok, err := s.hidden(v).Lookup(ctx)
	if !ok { // it is being deleted, or a recovery has lost the hidden stream
		x.open = nil
		return x, err
	}
	horizon, err := s.env.Broker.Caps().Horizon(ctx, shard, v.retention(), false)
	x.horizonMs = horizon.BeforeMs
	if err == nil && x.cluster != restorehold.Cluster(s.env) {
		if err = s.adopt(ctx, x, shard); isConflict(err) {
			return s.index(ctx, v)
		}
	}
	return x, orDeleted(err)
}

// adopt removes the fragments whose records a restore or a recovery has not brought back. A backup pins
// one group after another, so the index can be ahead of the log. Positions are never reused, and a log
// that has a fragment's last record also has all earlier ones.
func (s *Store) adopt(ctx context.Context, x *index, shard stream.ShardID) error {
	for len(x.open) > 0 && !x.expired(x.open.newest()) {
		f := x.open.newest()
		found, err := s.env.Broker.Peek(ctx, broker.PeekRequest{Shard: shard, From: f.last, Before: f.last + 1})
		if err != nil {
			return err
		}
		if len(found.Blocks) > 0 {
			break
		}
		if x.open = x.open[:len(x.open)-1]; len(x.open) == 0 {
			if err := x.reopenPageBefore(ctx, f.Number); err != nil {
				return err
			}
		}
	}
	x.cluster = restorehold.Cluster(s.env)
	return x.commit(ctx, kv.Txn{})
}

func (x *index) reopenPageBefore(ctx context.Context, number uint64) error {
	for p, err := range x.scan(ctx, pageKey(0), pageKey(number), true) {
		if x.open = p; err != nil {
			return err
		}
		return x.commit(ctx, kv.Txn{Delete: p.keys()})
	}
	return nil
}

// commit stores the head together with txn, unless another writer has changed it.
func (x *index) commit(ctx context.Context, txn kv.Txn) error {
	txn.If = append(txn.If, kv.Condition{Key: headKey, Revision: x.revision})
	txn.Put = append(txn.Put, kv.Put{Key: headKey, Value: x.encode()})
	revision, err := x.rows.Commit(ctx, x.partition, txn)
	if err == nil {
		x.revision = revision
	}
	return err
}

func (x *index) expired(f Fragment) bool { return f.ServerMs() < x.horizonMs }

// scan yields the pages or summaries in a range of keys. Most callers want few, so its reads start small.
func (x *index) scan(ctx context.Context, start, end []byte, reverse bool) iter.Seq2[page, error] {
	return func(yield func(page, error) bool) {
		q := &kv.Query{Range: kv.Range{Start: start, End: end}, Reverse: reverse}
		for size := 4 << 10; q != nil && string(start) < string(end); size = min(4*size, 256<<10) {
			q.MaxBytes = size
			rows, err := x.rows.Scan(ctx, x.partition, *q)
			if err != nil {
				yield(nil, err)
				return
			}
			for _, item := range rows.Items {
				if !yield(decodePage(item.Value)) {
					return
				}
			}
			q = rows.Next
		}
	}
}
