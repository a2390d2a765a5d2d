package streamcmd

import (
	"fmt"
	"io"
	"iter"
	"sync"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/packing"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/core/filter"
	"github.com/runnel-io/runnel/stream"
)

// notJSONCount reports the records that a filter has skipped because they are not JSON. It is safe for
// concurrent use.
type notJSONCount struct {
	mu      sync.Mutex
	records uint64
	warnTo  io.Writer // gets a warning about the first one; may be nil
}

func (c *notJSONCount) add(s client.Skipped) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.records == 0 && s.NotJSON > 0 && c.warnTo != nil {
		fmt.Fprintf(c.warnTo, "warning: the filter skips records that are not JSON, first in %s\n", s.Shard)
	}
	c.records += s.NotJSON
}

func (c *notJSONCount) printTotal(to io.Writer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.records > 0 {
		fmt.Fprintf(to, "warning: the filter skipped %s whose data is not JSON\n", cli.Plural(c.records, "record"))
	}
}

// tailRecord is a record to print.
type tailRecord struct {
	client.StoredRecord
	subSequence *int // its index in an aggregate, or nil
}

// records yields what a batch prints. With --unpack, it decompresses one record at a time, because an
// aggregate can expand to gigabytes.
func (t *tail) records(b *client.Batch) iter.Seq[tailRecord] {
	return func(yield func(tailRecord) bool) {
		for stored := range b.Records() {
			parts, aggregated := []stream.Record{{PartitionKey: stored.PartitionKey, Data: stored.Data}}, false
			if t.unpack && packing.Count(stored.Data) > 0 {
				parts, aggregated = packing.Split(stored.Data)
			}
			for i, part := range parts {
				r := tailRecord{StoredRecord: stored}
				if r.PartitionKey, r.Data = part.PartitionKey, t.decompress(part.Data); aggregated {
					r.subSequence = new(i)
				}
				if (!aggregated || t.selects(r)) && !yield(r) {
					return
				}
			}
		}
	}
}

// decompress leaves corrupt data as it is stored, as package consumer does.
func (t *tail) decompress(data []byte) []byte {
	if t.unpack {
		if plain, err := packing.Decompress(data); err == nil {
			return plain
		}
	}
	return data
}

// selects applies --filter to a record of an aggregate, which the server sends whole.
func (t *tail) selects(r tailRecord) bool {
	if t.filter == nil {
		return true
	}
	verdict, _ := filter.Examine(stream.Record{PartitionKey: r.PartitionKey, Data: r.Data}, t.filter)
	if verdict == filter.NotJSON {
		t.notJSON.add(client.Skipped{Shard: stream.ShardName(r.Sequence.Shard), NotJSON: 1})
	}
	return verdict.Selected()
}
