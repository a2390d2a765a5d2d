package shardscan

import (
	"context"
	"math"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/stream"
)

func lookup(n *testbroker.Node) *metadata.Stream {
	s, _ := n.Broker.Cluster().Metadata().Stream("s")
	return s
}

func TestFollowerReadsParentsFirstAndResumes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := testbroker.Start(t)
		n.Create("s", 1)
		var want []int // the generation of each record's shard
		for generation, shards := range []int{2, 1, 2} {
			for i := range 5 {
				n.Put("s", strconv.Itoa(generation*10+i))
				want = append(want, generation)
			}
			_, err := n.Broker.UpdateShardCount(t.Context(), "s", shards)
			n.Must(err)
			time.Sleep(time.Minute)
		}
		type record struct {
			data int
			at   stream.Sequence
		}
		var got []int
		for at := (Offsets{}); len(got) <= len(want); {
			f := Follower[record]{
				Broker: n.Broker, Now: time.Now, BufferBytes: 1 << 20, Offsets: at.Clone(),
				Lookup: func() (*metadata.Stream, error) { return lookup(n), nil },
				Convert: func(r stream.Record, s stream.Stamp) record {
					data, _ := strconv.Atoi(string(r.Data))
					return record{data, s.Sequence}
				},
			}
			records, err := f.Read(t.Context(), 2, math.MaxInt64, time.Now().Add(time.Minute))
			if n.Must(err); len(records) == 0 {
				break
			}
			at = f.Offsets
			for _, r := range records {
				got, at.Next[r.at.Shard] = append(got, r.data/10), r.at.Position+1
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("read generations %v, want %v", got, want)
		}
	})
}

func TestAwaitEndsWithARecordOrTheContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := testbroker.Start(t)
		n.Create("s", 2)
		var places []broker.Place
		for sh := range Readable(lookup(n)) {
			places = append(places, broker.Place{Shard: sh.ID, Next: 1})
		}
		// A reader can see the record before the put returns, and the end of the test would cancel that put.
		var putting sync.WaitGroup
		defer putting.Wait()
		putting.Go(func() {
			time.Sleep(8 * time.Second)
			n.Put("s", "record")
		})
		for _, want := range []time.Duration{5 * time.Second, 3 * time.Second} {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			began := time.Now()
			Await(ctx, n.Broker, "s", places...)
			if cancel(); time.Since(began).Round(time.Second) != want {
				t.Errorf("waited %v, want %v", time.Since(began), want)
			}
		}
	})
}
