package scenario

import (
	"context"
	"errors"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/client"
)

// editedPolls is a service whose polls pass through a function.
type editedPolls struct {
	*liar
	edit func(c *load.Chunk, records []client.StoredRecord) []client.StoredRecord
}

func (e editedPolls) Poller(string, time.Duration) load.Reader { return e }

func (e editedPolls) Read(ctx context.Context, shard string, from load.From, take func(*load.Chunk) error) error {
	return e.liar.Read(ctx, shard, from, func(c *load.Chunk) error {
		c.Records = slices.Values(e.edit(c, slices.Collect(c.Records)))
		return take(c)
	})
}

func TestUsualChecksWhatWasRead(t *testing.T) {
	type records = []client.StoredRecord
	const total = 100
	without := func(all records, position int) records {
		return slices.DeleteFunc(all, func(r client.StoredRecord) bool { return int(r.Sequence.Position) == position })
	}
	for name, c := range map[string]struct {
		edit   func(*load.Chunk, records) records
		broken map[string]int // nil if there must be no verdict
	}{
		"all":           {func(_ *load.Chunk, all records) records { return all }, map[string]int{}},
		"a gap":         {func(_ *load.Chunk, all records) records { return without(all, 20) }, map[string]int{"lost": 1}},
		"a lost ending": {func(_ *load.Chunk, all records) records { return without(all, total) }, map[string]int{"lost": 1}},
		"repeats":       {func(_ *load.Chunk, all records) records { return slices.Concat(all, all) }, map[string]int{"read twice": total}},
		"a stall":       {func(c *load.Chunk, all records) records { c.CaughtUp = false; return without(all, total) }, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				service := editedPolls{&liar{}, c.edit}
				cfg := config(t, service)
				run, err := New("usual", cfg)
				if err != nil {
					t.Fatal(err)
				}
				r, err := run.Do(t.Context())
				violated := len(c.broken) > 0
				if r.Put.Records != total || errors.Is(err, ErrBroken) != violated || service.deleted == violated {
					t.Fatalf("%d records were put, the stream was deleted: %v, error: %v", r.Put.Records, service.deleted, err)
				}
				if c.broken == nil && (r.Checked != nil || err == nil) || c.broken != nil && !maps.Equal(r.Checked.Broken, c.broken) {
					t.Errorf("checked %+v, error %v", r.Checked, err)
				}
			})
		})
	}
}
