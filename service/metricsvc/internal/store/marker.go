package store

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"slices"

	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/stream"
)

const markerVersion = 1

// Marker says that a process may have acknowledged samples of a realm that it has not saved. Once
// the process is gone, they may be lost.
type Marker struct {
	Account string `json:"account"`
	Region  string `json:"region"`
	Node    string `json:"node"`
	Process uint64 `json:"process"` // random, and different after each start

	// The minutes of those samples begin from FromMs up to AheadMs after the end of the process.
	FromMs  int64 `json:"fromMs"`
	AheadMs int64 `json:"aheadMs"`
	EndMs   int64 `json:"endMs"` // a time by which the process had ended, or 0 if none is known
}

func markerPrefix(account, region string) []byte {
	return []byte(markerRow + account + "\x00" + region + "\x00")
}

func (m Marker) key() []byte {
	return binary.BigEndian.AppendUint64(markerPrefix(m.Account, m.Region), m.Process)
}

func (m Marker) row() kv.Put { return kv.Put{Key: m.key(), Value: EncodeMarkers(m)} }

// EncodeMarkers returns the value of a marker's row, or the contents of a file of markers.
func EncodeMarkers(markers ...Marker) []byte {
	text, _ := json.Marshal(markers) // strings and integers always encode
	return append([]byte{markerVersion}, text...)
}

// DecodeMarkers reverses EncodeMarkers.
func DecodeMarkers(b []byte) (markers []Marker, err error) {
	if len(b) == 0 || b[0] != markerVersion || json.Unmarshal(b[1:], &markers) != nil {
		return nil, errRow
	}
	return markers, nil
}

// SaveMarkers writes some markers and deletes others. Like Save, it can be repeated after any error,
// and calls of the two must not overlap.
func (s Store) SaveMarkers(ctx context.Context, write, remove []Marker) error {
	for batch := range slices.Chunk(write, batchEntries) {
		if err := s.commitFenced(ctx, kv.Txn{Put: lists.Map(batch, Marker.row)}); err != nil {
			return err
		}
	}
	for batch := range slices.Chunk(remove, batchEntries) {
		if err := s.commitFenced(ctx, kv.Txn{Delete: lists.Map(batch, Marker.key)}); err != nil {
			return err
		}
	}
	return nil
}

// Markers returns the markers of a realm.
func (s Store) Markers(ctx context.Context, realm stream.Realm) (all []Marker, err error) {
	err = s.scanMarkers(ctx, markerPrefix(realm.Account, realm.Region), func(m Marker, _ kv.Condition) error {
		all = append(all, m)
		return nil
	})
	return all, err
}

// EndMarkers sets the EndMs of the markers that have none, unless endOf returns 0 for them.
func (s Store) EndMarkers(ctx context.Context, endOf func(Marker) (int64, error)) error {
	return s.scanMarkers(ctx, []byte(markerRow), func(m Marker, unchanged kv.Condition) (err error) {
		if m.EndMs != 0 {
			return nil
		}
		if m.EndMs, err = endOf(m); err == nil && m.EndMs != 0 {
			_, err = s.KV.Commit(ctx, partition, kv.Txn{If: []kv.Condition{unchanged}, Put: []kv.Put{m.row()}})
		}
		return err
	})
}

// expireMarkers deletes the markers whose samples would all be older than a time.
func (s Store) expireMarkers(ctx context.Context, beforeMs int64) error {
	return s.scanMarkers(ctx, []byte(markerRow), func(m Marker, unchanged kv.Condition) (err error) {
		if m.EndMs != 0 && m.EndMs+m.AheadMs < beforeMs {
			_, err = s.KV.Commit(ctx, partition, kv.Txn{If: []kv.Condition{unchanged}, Delete: [][]byte{unchanged.Key}})
		}
		return err
	})
}

func (s Store) scanMarkers(ctx context.Context, prefix []byte, visit func(m Marker, unchanged kv.Condition) error) error {
	return s.scan(ctx, kv.Prefix(prefix), func(page []kv.Item) (bool, error) {
		for _, row := range page {
			markers, err := DecodeMarkers(row.Value)
			if err != nil || len(markers) != 1 {
				return false, errRow
			}
			if err := visit(markers[0], kv.Condition{Key: row.Key, Revision: row.Revision}); err != nil {
				return false, err
			}
		}
		return true, nil
	})
}
