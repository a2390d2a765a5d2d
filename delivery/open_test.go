package delivery

import (
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/packing"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/stream"
)

func TestOpened(t *testing.T) {
	long := strings.Repeat("long ", 100)
	joined := packing.Join([]client.Record{{PartitionKey: "k", Data: []byte("a")}, {PartitionKey: "k", Data: packing.Compress([]byte(long))}})
	broken := packing.Compress([]byte(long))[:20]
	stored := []Record{{Data: []byte("plain")}, {Data: joined}, {Data: broken}}
	for i := range stored {
		stored[i].Sequence.Position = stream.Position(7 + 2*i)
	}
	for packed, want := range map[bool][]string{false: {"plain", string(joined), string(broken)}, true: {"plain", "a", long, string(broken)}} {
		var got []string
		ids := map[destination.ID]bool{}
		for r, err := range opened(stored, packed) {
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, string(r.Data))
			ids[r.ID] = true
		}
		if !slices.Equal(got, want) || len(ids) != len(want) {
			t.Errorf("packed %v: %d ids, %q", packed, len(ids), got)
		}
	}
}

// A record of the stream becomes so much and no more, however well it is packed.
func TestOpenedIsBounded(t *testing.T) {
	one := packing.Compress(make([]byte, 10<<20))
	records := make([]client.Record, 20)
	for i := range records {
		records[i] = client.Record{PartitionKey: "k", Data: one}
	}
	n, size := 0, 0
	for r, err := range opened([]Record{{Data: packing.Join(records)}}, true) {
		if err != nil {
			t.Fatal(err)
		}
		n++
		size += len(r.Data)
	}
	if n != len(records) || size > maxExpanded+10<<20 {
		t.Errorf("%d records of %d MiB", n, size>>20)
	}
}
