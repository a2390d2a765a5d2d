package ledger

import (
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/stream"
)

const (
	defaultParkAbove = 2048
	// maxRows is the number of rows in a transaction at which parking stops.
	maxRows = kv.MaxTxnOperations - 1000
)

// overfull reports whether a lane must park spans. Its last page stays, so that it can be delivered.
func (l *Ledger) overfull(in Lane) bool {
	return l.lanes[in].visibleSpans > l.ParkAbove && l.lanes[in].ready.Len() > 1
}

// park moves the surplus of visible spans into rows. Each row gets a new key, so parking never needs
// to read what was parked before.
func (l *Ledger) park(t *kv.Txn) {
	for _, in := range Lanes {
		for l.overfull(in) && l.changedRows()+len(t.Put) < maxRows {
			p := l.lanes[in].ready.Back().Value.(*Page)
			spans := p.visibleSpans()
			for _, s := range spans {
				l.cut(p, s.first, s.end)
				l.lanes[in].parked += uint64(s.count())
				p.shard.parked[in] += uint64(s.count())
				p.shard.parkedDelivery = max(p.shard.parkedDelivery, s.Delivery)
			}
			l.touchShard(p.shard)
			l.Serial++
			t.Put = append(t.Put, kv.Put{Key: l.keys.parkedRow(p, l.Serial), Value: encodeSpans(spans)})
		}
	}
}

// Parked reports whether a lane has parked records, and whether it is running out of others.
func (l *Ledger) Parked(in Lane) (some, needed bool) {
	some = l.lanes[in].parked > 0
	return some, some && l.lanes[in].visibleSpans <= l.ParkAbove/8
}

// ParkedAt returns the ranges of rows in which the record of a receipt may be parked.
func (l *Ledger) ParkedAt(r Receipt) []kv.Range {
	s := l.shards[r.Shard]
	if s == nil || r.Delivery > s.parkedDelivery {
		return nil
	}
	if p, _ := l.find(r.Shard, r.Position); p != nil {
		return nil
	}
	return l.ParkedIn(r.Shard, r.Position, r.Position)
}

// ParkedIn returns the ranges of rows in which a shard's records from first to last may be parked.
func (l *Ledger) ParkedIn(index uint32, first, last stream.Position) (ranges []kv.Range) {
	for _, in := range Lanes {
		if s := l.shards[index]; s != nil && s.parked[in] > 0 {
			ranges = append(ranges, kv.Range{
				Start: l.keys.page(rowParked, in, index, pageOf(first)),
				End:   l.keys.page(rowParked, in, index, pageOf(last)+1),
			})
		}
	}
	return ranges
}

// Unpark takes a parked row into memory, where its records are the next to be received. The row must
// have been read after the last Flush was committed. Passing it twice is harmless.
func (l *Ledger) Unpark(row kv.Item) error {
	if l.unparked[string(row.Key)] {
		return nil
	}
	p, records, err := l.loadSpans(row, rowParked)
	if err != nil {
		return err
	}
	if records > p.shard.parked[p.lane] {
		return corrupt(row)
	}
	l.unparked[string(row.Key)] = true
	l.lanes[p.lane].parked -= records
	p.shard.parked[p.lane] -= records
	l.touchShard(p.shard)
	l.lanes[p.lane].ready.MoveToFront(p.ready)
	return nil
}
