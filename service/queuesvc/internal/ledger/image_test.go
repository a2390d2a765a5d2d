package ledger

import (
	"bytes"
	"maps"
	"slices"
	"testing"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/stream"
)

type rowStore map[string][]byte

func (s rowStore) commit(txn kv.Txn) {
	for _, r := range txn.DeleteRanges {
		maps.DeleteFunc(s, func(key string, _ []byte) bool { return string(r.Start) <= key && key < string(r.End) })
	}
	for _, key := range txn.Delete {
		delete(s, string(key))
	}
	for _, put := range txn.Put {
		s[string(put.Key)] = put.Value
	}
}

func (s rowStore) image() (im Image) {
	for _, key := range slices.Sorted(maps.Keys(s)) {
		im = append(im, kv.Item{Key: []byte(key), Value: s[key]})
	}
	return im
}

func sampleStore() rowStore {
	s := rowStore{}
	s.commit(kv.Txn{Put: sampleRows()})
	return s
}

func loadImage(t *testing.T, im Image) *Ledger {
	t.Helper()
	parsed, err := ParseImage(testKeys+1, im.Encode())
	if err != nil {
		t.Fatal(err)
	}
	l, err := parsed.Ledger(testKeys + 1)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func TestImageBefore(t *testing.T) {
	im := sampleStore().image()
	for end, want := range map[stream.Position][3]uint64{0: {}, 254: {254}, 255: {255, 1}, 256: {256, 2}, 260: {260, 3}, 999: {261, 3, 1}} {
		l := loadImage(t, im.Before(map[uint32]stream.Position{3: end}))
		if got := [3]uint64{uint64(l.Cursors()[3]), l.Visible(Dead), l.InFlight(Live)}; got != want {
			t.Errorf("before %d, the cursor, dead letters and records in flight are %v, want %v", end, got, want)
		}
	}
	if im[:len(im)-1].Complete() {
		t.Error("an image without its parked row is complete")
	}
}

func TestEveryStepOfALargeReplacementKeepsAllUnfinishedRecords(t *testing.T) {
	const n, spacing = 12_000, 300
	source, l := rowStore{}, New(testKeys)
	l.MaxReceives, l.ClockMs = 1, 1
	for i := range stream.Position(n) {
		l.Deliver(l.Grant(1), 0, (i+1)*spacing, 1)
	}
	for l.InFlight(Live) > 0 || l.Dirty() {
		l.Advance(10, 10)
		source.commit(l.Flush())
	}
	want, target, commits := source.image(), sampleStore(), 0
	for range 2 { // the second time, nothing differs
		err := want.Replace(testKeys, target.image(), func(txn kv.Txn) error {
			target.commit(txn)
			commits++
			l := loadImage(t, target.image())
			if passed := (max(l.Cursors()[0], 1) - 1) / spacing; l.Visible(Dead) != uint64(passed) || len(txn.Put)+len(txn.Delete) >= kv.MaxTxnOperations {
				t.Errorf("after %d puts, the cursor has passed %d dead letters, of which %d are stored", len(txn.Put), passed, l.Visible(Dead))
			}
			return nil
		})
		if err != nil || commits != 3 || !bytes.Equal(target.image().Encode(), want.Encode()) {
			t.Fatalf("%d of %d rows after %d commits: %v", len(target), len(want), commits, err)
		}
	}
}

func FuzzImage(f *testing.F) {
	f.Add(sampleStore().image().Encode(), uint16(256))
	f.Fuzz(func(t *testing.T, encoded []byte, end uint16) {
		if im, err := ParseImage(testKeys, encoded); err == nil {
			loadImage(t, im.Before(map[uint32]stream.Position{3: stream.Position(end)}))
		}
	})
}
