package ledger

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/runnel-io/runnel/internal/lib/varint"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/stream"
)

// MaxImageBytes limits an encoded Image.
const MaxImageBytes = 4 << 20

// Image is all rows of a queue at one moment, in the order of their keys. A mirror carries it to another cluster.
type Image []kv.Item

var errImage = stream.Errorf(stream.CodeInvalidArgument, "the queue's delivery state is malformed, or a newer version of Runnel wrote it")

// Encode returns the rows without the queue's ID.
func (im Image) Encode() (b []byte) {
	for _, row := range im {
		b = varint.AppendSized(varint.AppendSized(b, row.Key[idBytes:]), row.Value)
	}
	return b
}

// EncodedBytes returns at least the size of a row in an encoded Image.
func EncodedBytes(row kv.Item) int { return len(row.Key) - idBytes + len(row.Value) + 3 }

// ParseImage reverses Encode for the queue with the given keys. It accepts only what a dispatcher can load.
func ParseImage(keys Keys, b []byte) (im Image, _ error) {
	l, in := New(keys), varint.NewReader(b)
	for in.Require(len(b) <= MaxImageBytes); in.Len() > 0; {
		row := kv.Item{Key: append(keys.prefix(0)[:idBytes], in.Bytes()...), Value: in.Bytes()}
		kind, load := readRow(row).kind, l.Load
		if kind == rowParked {
			load = l.Unpark
		}
		inOrder := len(im) == 0 && kind == rowHead || len(im) > 0 && bytes.Compare(im[len(im)-1].Key, row.Key) < 0
		in.Require(inOrder && load(row) == nil)
		im = append(im, row)
	}
	if in.Failed() || len(im) == 0 || !im.Complete() {
		return nil, errImage
	}
	return im, nil
}

// Ledger loads the rows that are not parked.
func (im Image) Ledger(keys Keys) (*Ledger, error) {
	l := New(keys)
	for _, row := range im {
		if readRow(row).kind == rowParked {
			break
		}
		if err := l.Load(row); err != nil {
			return nil, err
		}
	}
	return l, nil
}

// Complete reports whether the image has the parked rows that its shards count.
func (im Image) Complete() bool {
	parked := im.parked()
	return !slices.ContainsFunc(im, func(row kv.Item) bool {
		s := shardOf(row)
		return s != nil && s.parked != parked[s.index]
	})
}

// parked counts the records in parked rows, by shard and lane.
func (im Image) parked() map[uint32][2]uint64 {
	all := map[uint32][2]uint64{}
	for _, row := range im {
		if r := readRow(row); r.kind == rowParked {
			in, index, spans := r.page()
			counts := all[index]
			for _, s := range spans {
				counts[in] += uint64(s.count())
			}
			all[index] = counts
		}
	}
	return all
}

// shardOf returns nil for other kinds of rows.
func shardOf(row kv.Item) *shard {
	r := readRow(row)
	if r.kind != rowShard {
		return nil
	}
	s := &shard{index: r.shardIndex()}
	s.decode(&r.value)
	return s
}

func (r *rowReader) page() (in Lane, index uint32, spans []span) {
	in, index = Lane(r.key.AtMost(uint64(Dead))), r.shardIndex()
	for number := r.key.Fixed64(); r.value.Len() > 0; {
		spans = append(spans, readSpan(&r.value, number))
	}
	return in, index, spans
}

// WithCursors returns an image with a head, and with the given cursors for the shards that have none.
func (im Image) WithCursors(keys Keys, cursors map[uint32]stream.Position) Image {
	all := append(slices.Clone(im), kv.Item{Key: keys.Head(), Value: new(Head).encode()})
	for index, next := range cursors {
		all = append(all, kv.Item{Key: keys.shard(index), Value: (&shard{next: next}).encode()})
	}
	slices.SortStableFunc(all, func(a, b kv.Item) int { return bytes.Compare(a.Key, b.Key) })
	return slices.CompactFunc(all, func(a, b kv.Item) bool { return bytes.Equal(a.Key, b.Key) })
}

// Before returns the state that the queue would have if it had never delivered the records from the given
// positions on, nor any record of the other shards.
func (im Image) Before(ends map[uint32]stream.Position) (out Image) {
	var pages Image
	for _, row := range im {
		if r := readRow(row); r.kind >= rowPage {
			_, index, spans := r.page()
			spans = slices.DeleteFunc(spans, func(s span) bool { return s.first >= ends[index] })
			for i := range spans {
				spans[i].end = min(spans[i].end, ends[index])
			}
			if len(spans) > 0 {
				pages = append(pages, kv.Item{Key: row.Key, Value: encodeSpans(spans)})
			}
		}
	}
	out, parked := Image{im[0]}, pages.parked()
	for _, row := range im {
		if s := shardOf(row); s != nil && ends[s.index] > 0 {
			s.next, s.parked = min(s.next, ends[s.index]), parked[s.index]
			out = append(out, kv.Item{Key: row.Key, Value: s.encode()})
		}
	}
	return append(out, pages...)
}

// stepRows leaves room in a transaction for the other rows of a step's last page.
const stepRows = kv.MaxTxnOperations - 2*pageSize

// Replace calls commit with the transactions that turn the stored rows into im, if they differ. A large change
// starts from nothing and advances the cursors in steps, so that no crash makes a record count as finished.
func (im Image) Replace(keys Keys, stored Image, commit func(kv.Txn) error) error {
	switch txn, changes := im.diff(stored); {
	case changes == 0:
		return nil
	case changes <= stepRows:
		return commit(txn)
	}
	stored = im[:1]
	txn, _ := stored.diff(nil)
	txn.DeleteRanges = []kv.Range{{Start: keys.prefix(rowShard), End: keys.All().End}}
	if err := commit(txn); err != nil {
		return err
	}
	for _, ends := range im.steps() {
		next := im.Before(ends)
		txn, _ := next.diff(stored)
		if err := commit(txn); err != nil {
			return err
		}
		stored = next
	}
	return nil
}

// steps returns arguments for Before, each of which adds about stepRows rows.
func (im Image) steps() (all []map[uint32]stream.Position) {
	type place struct {
		shard uint32
		end   stream.Position
	}
	var places []place
	for _, row := range im[1:] {
		if s := shardOf(row); s != nil {
			places = append(places, place{s.index, stream.MaxPosition})
			continue
		}
		_, index, spans := readRow(row).page()
		places = append(places, place{index, stream.Position(pageOf(spans[0].first)+1) * pageSize})
	}
	slices.SortFunc(places, func(a, b place) int { return cmp.Or(cmp.Compare(a.shard, b.shard), cmp.Compare(a.end, b.end)) })
	ends := map[uint32]stream.Position{}
	for step := range slices.Chunk(places, stepRows) {
		for _, p := range step {
			ends[p.shard] = p.end
		}
		all = append(all, maps.Clone(ends))
	}
	return all
}

// diff returns a transaction that always writes the head, and the number of rows that differ.
func (im Image) diff(stored Image) (txn kv.Txn, changes int) {
	old := make(map[string][]byte, len(stored))
	for _, row := range stored {
		old[string(row.Key)] = row.Value
	}
	for i, row := range im {
		differs := !bytes.Equal(old[string(row.Key)], row.Value)
		if differs {
			changes++
		}
		if delete(old, string(row.Key)); differs || i == 0 {
			txn.Put = append(txn.Put, kv.Put{Key: row.Key, Value: row.Value})
		}
	}
	for _, key := range slices.Sorted(maps.Keys(old)) {
		txn.Delete = append(txn.Delete, []byte(key))
	}
	return txn, changes + len(old)
}
