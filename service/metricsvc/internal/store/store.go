// Package store keeps the metrics that users put in the key-value store. docs/internals/formats/cloudwatch.md
// describes the rows.
package store

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/metricsvc/internal/series"
	"github.com/runnel-io/runnel/stream"
)

// RetentionHours is how long data are kept: 15 days, which is how long AWS keeps minutes.
const RetentionHours = 15 * dayHours

const (
	partition kv.Partition = "cloudwatch"

	// The first byte of a key.
	chunkRow  = "c"
	fenceRow  = "f"
	metricRow = "m"
	markerRow = "u"

	dayHours      = 24
	hashBytes     = 16
	chunkKeyBytes = 1 + 4 + hashBytes + 1 + 8
	metricVersion = 1

	// batchEntries keeps a transaction below 4 MiB with the longest IDs and chunks.
	batchEntries = 500
	// maxListRows limits the rows that one page of a listing examines.
	maxListRows = 50_000
)

var errRow = stream.Errorf(stream.CodeCorrupt, "a row of CloudWatch metrics is malformed or has an unknown version")

// Store is one node's access to the rows. Only saving creates the key-value store's groups.
type Store struct {
	KV     *kv.Store
	NodeID string
}

// dayKey comes first in a chunk's key, so that one range deletion expires a day of all metrics.
func dayKey(hour int64) []byte {
	return binary.BigEndian.AppendUint32([]byte(chunkRow), uint32(hour/dayHours))
}

func hourKey(id series.ID, hour int64) []byte {
	hash := sha256.Sum256([]byte(id))
	return append(append(dayKey(hour), hash[:hashBytes]...), byte(hour%dayHours))
}

func rows(e series.Entry) []kv.Put {
	return []kv.Put{
		{Key: binary.BigEndian.AppendUint64(hourKey(e.ID, e.Hour), e.Tag), Value: e.Data},
		encodeMetric(e.ID, e.UpdatedMs),
	}
}

func encodeMetric(id series.ID, updatedMs int64) kv.Put {
	return kv.Put{Key: []byte(metricRow + id), Value: binary.BigEndian.AppendUint64([]byte{metricVersion}, uint64(updatedMs))}
}

func decodeMetric(row kv.Item) (id series.ID, updatedMs int64, err error) {
	if len(row.Value) != 9 || row.Value[0] != metricVersion {
		return "", 0, errRow
	}
	return series.ID(row.Key[1:]), int64(binary.BigEndian.Uint64(row.Value[1:])), nil
}

// Save writes the unsaved chunks of t. It can be repeated after any error, because it replaces whole
// chunks. Calls must not overlap.
func (s Store) Save(ctx context.Context, t *series.Table) error {
	for batch := range slices.Chunk(t.Unsaved(), batchEntries) {
		var txn kv.Txn
		for _, e := range batch {
			txn.Put = append(txn.Put, rows(e)...)
		}
		if err := s.commitFenced(ctx, txn); err != nil {
			return err
		}
		t.MarkSaved(batch)
	}
	return nil
}

// SaveNames lets List find metrics whose chunks are kept elsewhere. It takes the time of each one's last sample.
func (s Store) SaveNames(ctx context.Context, updatedMs map[series.ID]int64) error {
	for batch := range slices.Chunk(slices.Collect(maps.Keys(updatedMs)), batchEntries) {
		txn := kv.Txn{Put: lists.Map(batch, func(id series.ID) kv.Put { return encodeMetric(id, updatedMs[id]) })}
		if _, err := s.KV.Commit(ctx, partition, txn); err != nil {
			return err
		}
	}
	return nil
}

// commitFenced commits txn together with the node's fence. An earlier transaction whose outcome is
// unknown may still be on its way, and the fence keeps it from restoring older contents.
func (s Store) commitFenced(ctx context.Context, txn kv.Txn) error {
	key := []byte(fenceRow + s.NodeID)
	fence, err := s.KV.Get(ctx, partition, key)
	if err != nil {
		return err
	}
	txn.If, txn.Put = []kv.Condition{{Key: key, Revision: fence.Revision}}, append(txn.Put, kv.Put{Key: key})
	_, err = s.KV.Commit(ctx, partition, txn)
	return err
}

// scan passes the pages of a range to visit until that returns false or an error.
func (s Store) scan(ctx context.Context, r kv.Range, visit func([]kv.Item) (more bool, err error)) error {
	for q := (&kv.Query{Range: r, MaxItems: 1000}); q != nil; {
		page, err := s.KV.Scan(ctx, partition, *q)
		if err != nil {
			return err
		}
		if more, err := visit(page.Items); !more || err != nil {
			return err
		}
		q = page.Next
	}
	return nil
}

// Chunks visits the chunks of a metric for a range of hours, which includes both ends.
func (s Store) Chunks(ctx context.Context, id series.ID, firstHour, lastHour int64, visit func(series.Chunk) error) error {
	for midnight := firstHour - firstHour%dayHours; midnight <= lastHour; midnight += dayHours {
		day := kv.Range{Start: hourKey(id, max(firstHour, midnight)), End: kv.Prefix(hourKey(id, min(lastHour, midnight+dayHours-1))).End}
		err := s.scan(ctx, day, func(page []kv.Item) (bool, error) {
			for _, row := range page {
				if len(row.Key) != chunkKeyBytes {
					return false, errRow
				}
				hour, tag := row.Key[chunkKeyBytes-9], row.Key[chunkKeyBytes-8:]
				if err := visit(series.Chunk{Tag: binary.BigEndian.Uint64(tag), Hour: midnight + int64(hour), Data: row.Value}); err != nil {
					return false, err
				}
			}
			return true, nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// List returns the first metrics that match f. If it stops before the last row, stoppedAt is the last
// metric that it examined.
func (s Store) List(ctx context.Context, f series.Filter) (ids []series.ID, stoppedAt series.ID, err error) {
	r, examined := kv.Prefix([]byte(metricRow+f.Prefix())), 0
	if f.After != "" {
		r.Start = []byte(metricRow + f.After)
	}
	err = s.scan(ctx, r, func(page []kv.Item) (bool, error) {
		for _, row := range page {
			id, updatedMs, err := decodeMetric(row)
			if err != nil {
				return false, err
			}
			if f.Match(id, updatedMs) {
				ids = append(ids, id)
			}
			if examined++; len(ids) == f.Limit || examined == maxListRows {
				stoppedAt = id
				return false, nil
			}
		}
		return true, nil
	})
	return ids, stoppedAt, err
}

// Expire deletes the days and markers that end by firstHour, and the metrics that have received nothing
// since. It writes nothing if there are none.
func (s Store) Expire(ctx context.Context, firstHour int64) error {
	old := kv.Range{Start: []byte(chunkRow), End: dayKey(firstHour)}
	first, err := s.KV.Scan(ctx, partition, kv.Query{Range: old, MaxItems: 1})
	if err == nil && len(first.Items) > 0 {
		_, err = s.KV.Commit(ctx, partition, kv.Txn{DeleteRanges: []kv.Range{old}})
	}
	if err == nil {
		err = s.expireMarkers(ctx, firstHour*series.HourMs)
	}
	if err != nil {
		return err
	}
	return s.scan(ctx, kv.Prefix([]byte(metricRow)), func(page []kv.Item) (_ bool, err error) {
		var txn kv.Txn
		for _, row := range page {
			_, updatedMs, err := decodeMetric(row)
			if err != nil {
				return false, err
			}
			if updatedMs < firstHour*series.HourMs {
				txn.If = append(txn.If, kv.Condition{Key: row.Key, Revision: row.Revision})
				txn.Delete = append(txn.Delete, row.Key)
			}
		}
		if len(txn.Delete) > 0 {
			_, err = s.KV.Commit(ctx, partition, txn)
		}
		return true, err
	})
}
