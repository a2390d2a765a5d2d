package key

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"
)

func TestKVKeyBytes(t *testing.T) {
	for _, c := range []struct {
		key        []byte
		kind, want string
	}{
		{KVItem(7, "p", []byte("key")), "KVItem", "\x20\x00\x00\x00\x07i\x01pkey"},
		{KVOutbox(7, "p", "st"), "KVOutbox", "\x20\x00\x00\x00\x07o\x01p\x02st"},
		{KVEvent(7, "p", "st", 9), "KVEvent", "\x20\x00\x00\x00\x07e\x01p\x02st\x00\x00\x00\x00\x00\x00\x00\x09"},
	} {
		if string(c.key) != c.want || KindOf(c.key) != c.kind {
			t.Errorf("got the %q key %x, want the %s key %x", KindOf(c.key), c.key, c.kind, c.want)
		}
		if group, ok := GroupOf(c.key); !ok || group != 7 {
			t.Errorf("GroupOf(%x) = %d, %v", c.key, group, ok)
		}
		if lo, hi := KVBounds(7); !within(c.key, lo, hi) || !bytes.Equal(TableLimit(c.key), hi) {
			t.Errorf("%x: the group spans %x to %x, and a table ends at %x", c.key, lo, hi, TableLimit(c.key))
		}
	}
}

func within(k, lo, hi []byte) bool { return bytes.Compare(lo, k) <= 0 && bytes.Compare(k, hi) < 0 }

// Names that are prefixes of each other must not share rows.
func TestKVBoundsSeparateNames(t *testing.T) {
	edgy := rapid.SliceOfN(rapid.SampledFrom([]byte{0, 1, 0xff}), 0, 3)
	name := rapid.Map(edgy, func(b []byte) string { return string(b) })
	rapid.Check(t, func(t *rapid.T) {
		p, q := name.Draw(t, "partition"), name.Draw(t, "other partition")
		s, u := name.Draw(t, "stream"), name.Draw(t, "other stream")
		lo, hi := KVItemBounds(1, p)
		if k := KVItem(1, q, edgy.Draw(t, "item")); within(k, lo, hi) != (p == q) {
			t.Fatalf("item %x, bounds %x to %x", k, lo, hi)
		}
		lo, hi = KVEventBounds(1, p, s)
		if k := KVEvent(1, q, u, rapid.Uint64().Draw(t, "event")); within(k, lo, hi) != (p == q && s == u) {
			t.Fatalf("event %x, bounds %x to %x", k, lo, hi)
		}
	})
}

func FuzzParseKV(f *testing.F) {
	f.Add(KVItem(7, "p", []byte("key")))
	f.Add(KVOutbox(7, "p", "st"))
	f.Add(KVEvent(7, "p", "st", 9))
	f.Fuzz(func(t *testing.T, k []byte) {
		again := k
		if group, partition, item, err := ParseKVItem(k); err == nil {
			again = KVItem(group, partition, item)
		} else if group, partition, stream, err := ParseKVOutbox(k); err == nil {
			again = KVOutbox(group, partition, stream)
		} else if group, partition, stream, event, err := ParseKVEvent(k); err == nil {
			again = KVEvent(group, partition, stream, event)
		}
		if !bytes.Equal(again, k) {
			t.Errorf("%x parses as a key that is written as %x", k, again)
		}
	})
}
