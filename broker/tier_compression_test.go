package broker

import (
	"bytes"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/compression"
	"github.com/runnel-io/runnel/internal/testkit/blockmix"
)

var repetitiveRecord = strings.Repeat("event ", 100)

// uploadSmallPuts returns the name of an object whose blocks are too small for the log to compress.
func (n *tieredNode) uploadSmallPuts() string {
	for i := range 20 {
		n.want = append(n.want, fmt.Sprintf("%06d", i))
		n.put("s", n.want[i], repetitiveRecord)
	}
	n.after(30*time.Minute, "an upload", func(s TierStats) bool { return s.RemoteObjects == 1 })
	return n.remote.Names()[0]
}

// compressionOf returns how an object of uploadSmallPuts is stored. A frame begins with its codec.
func (n *tieredNode) compressionOf(name string) compression.Setting {
	object := n.remote.Get(name)
	if bytes.Count(object, []byte(repetitiveRecord)) == len(n.want) {
		return compression.None
	}
	return map[byte]compression.Setting{1: compression.Fast, 2: compression.Small}[object[0]]
}

func TestTierCompressesOnlyAfterFinalize(t *testing.T) {
	for version, want := range map[uint32]compression.Setting{metadata.VersionJournal: compression.None, metadata.VersionRepair: compression.Fast} {
		withTieredNode(t, Config{TierLocalAge: time.Hour, Supports: version}, func(t *testing.T, n *tieredNode) {
			if got := n.compressionOf(n.uploadSmallPuts()); got != want {
				t.Errorf("format version %d: got %s, want %s", version, got, want)
			}
		})
	}
}

// An intact object stays valid when the setting changes. A corrupt one is replaced under a new name.
func TestTierSettingChangesBeforeEviction(t *testing.T) {
	for _, c := range []struct {
		before, after, want compression.Setting
		corrupt             bool
	}{
		{compression.Small, compression.None, compression.Small, false},
		{compression.Fast, compression.None, compression.None, true},
		{compression.None, compression.Small, compression.Small, true},
	} {
		withTieredNode(t, Config{TierLocalAge: time.Hour}, func(t *testing.T, n *tieredNode) {
			n.must(n.SetCompression(t.Context(), "s", c.before))
			first := n.uploadSmallPuts()
			if got := n.compressionOf(first); got != c.before {
				t.Errorf("got %s, want %s", got, c.before)
			}
			n.must(n.SetCompression(t.Context(), "s", c.after))
			if c.corrupt {
				damaged := bytes.Clone(n.remote.Get(first))
				damaged[30] ^= 1
				n.remote.Set(first, damaged)
			}
			time.Sleep(time.Minute) // until then, an eviction checks only the index
			n.after(30*time.Minute, "an eviction", allEvicted)
			if names := n.remote.Names(); len(names) != 1 || (names[0] != first) != c.corrupt || n.compressionOf(names[0]) != c.want {
				t.Errorf("%+v: %s was followed by %v", c, first, names)
			}
			n.hasAllRecords()
		})
	}
}

func TestTierKeepsDependentAndVectorBlocks(t *testing.T) {
	for version, wantStored := range map[uint32]bool{metadata.VersionRepair: false, metadata.VersionStrictAuth: true} {
		withTieredNode(t, Config{TierLocalAge: time.Hour, Supports: version}, func(t *testing.T, n *tieredNode) {
			want := map[string]string{}
			for _, batch := range [][]PutRecord{blockmix.Events("a", 20), {blockmix.Large("large")}, blockmix.Events("b", 20)} {
				_, err := n.Put(t.Context(), "s", batch)
				n.must(err)
				for _, r := range batch {
					want[r.PartitionKey] = string(r.Data)
				}
			}
			if s, err := blockmix.Scan(n.store); err != nil || s.Dependent > 0 != wantStored || s.Vector > 0 != wantStored {
				t.Fatalf("format version %d stores %+v: %v", version, s, err)
			}
			n.after(30*time.Minute, "an upload", func(s TierStats) bool { return s.RemoteObjects == 1 })
			n.after(time.Hour, "an eviction", allEvicted)
			got := map[string]string{}
			for _, r := range n.readStream("s") {
				got[r.key] = r.data
			}
			if !maps.Equal(got, want) {
				t.Errorf("format version %d: the %d records differ from the %d that were put", version, len(got), len(want))
			}
		})
	}
}
