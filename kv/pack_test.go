package kv

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/kv/internal/eventform"
	"github.com/runnel-io/runnel/stream"
)

func TestPackedEventFormat(t *testing.T) {
	events := Pack("s", []stream.Record{{PartitionKey: "k", Data: []byte("a")}, {PartitionKey: "k", Data: []byte("bc")}, {PartitionKey: "l", Data: []byte("d")}})
	if got, want := fmt.Sprintf("%x", events), "[{73  016b020161026263} {73 6c 64}]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	packed := events[0].Data
	for n := range len(packed) {
		wantError(t, Event{"s", "", packed[:n]}.check(), stream.CodeValidation, "partition key")
	}
	wantError(t, Pack("s", []stream.Record{{Data: packed}})[0].check(), stream.CodeValidation, "partition key")
}

// The records exceed one put by their number or by their size, and the long keys count only once
// in a packed event.
func TestPackedEventsFitIntoPuts(t *testing.T) {
	for _, size := range []int{0, 900, eventform.MaxPackedBytes} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			inWorld(t, &world{size: 1}, func(t *testing.T, w *world) {
				check(t, w.createStream("s", 1))
				e, k := newEvents(t, w), strings.Repeat("é", 256)
				var records []stream.Record
				for i := range min(1200, (2<<20)/(size+1)) {
					data := fmt.Sprintf("%0*d", size, i)
					records, e.sent[k] = append(records, stream.Record{PartitionKey: k, Data: []byte(data)}), append(e.sent[k], data)
				}
				events := Pack("s", records)
				if packed := slices.ContainsFunc(events, func(e Event) bool { return e.PartitionKey == "" }); packed != (size < eventform.MaxPackedBytes) {
					t.Errorf("records of %d bytes: packed is %v", size, packed)
				}
				commit(t, w.at(0), Txn{Emit: events})
				e.checkArrived()
			})
		})
	}
}
