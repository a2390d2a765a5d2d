package shardscan

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testbroker"
)

// scanData resumes from a token after each record.
func scanData(t *testing.T, n *testbroker.Node, s *Snapshot, at Cursor) (all []string) {
	for {
		scanner := s.Scan(at)
		r, err := scanner.Next(t.Context())
		if n.Must(err); r == nil {
			return all
		}
		all = append(all, string(r.Data))
		at, err = ParseToken(scanner.Cursor().Token())
		n.Must(err)
	}
}

func TestCursorsHoldInACopy(t *testing.T) {
	testbroker.EachSource(t, synctest.Test, func(t *testing.T, foreign bool) {
		n := testbroker.Start(t)
		c := testbroker.NewCopy(t, n.Broker, "s", 6, foreign)
		start, baseMs := Cursor{Stream: c.ID, Shard: AllShards}, time.Now().Add(-time.Hour).UnixMilli()
		tail, want := start, []string(nil)
		wantAdded := func(data ...string) {
			t.Helper()
			s, err := Take(t.Context(), n.Broker, tail)
			n.Must(err)
			tail, want = s.End(), append(want, data...)
			got := scanData(t, n, s, tail.Reversed())
			if slices.Reverse(got); !slices.Equal(got, data) || s.Records() != uint64(len(data)) {
				t.Fatalf("a tail finds %q and counts %d, want %q", got, s.Records(), data)
			}
		}
		fill := func(shard uint32, ms int64) {
			data := []string{fmt.Sprint(ms, shard, "a"), fmt.Sprint(ms, shard, "b")}
			c.Append(shard, baseMs+ms, data...)
			wantAdded(data...)
		}
		for shard := range uint32(6) {
			for _, ms := range []int64{19 - int64(shard), 20, 30} {
				fill(shard, ms)
			}
		}
		c.Split(0, 8)
		fill(9, 30)
		c.Split(1, 6)
		fill(7, 40)
		c.Promote()
		for _, group := range []uint32{1, 2, 3, 1} {
			for range 8 {
				time.Sleep(time.Second)
				data := fmt.Sprint("new", len(want))
				n.Put("s", data)
				wantAdded(data)
			}
			for _, sh := range lookup(n).OpenShards() {
				n.Move("s", sh.ID.Index, group)
			}
		}

		slices.Sort(want)
		whole, err := Take(t.Context(), n.Broker, start)
		n.Must(err)
		forward, backward := scanData(t, n, whole, start), scanData(t, n, whole, whole.End().Reversed())
		if slices.Reverse(backward); !slices.Equal(forward, want) || !slices.Equal(backward, want) {
			t.Errorf("forward: %q\nbackward, reversed: %q\nwant %q", forward, backward, want)
		}
		start.SinceMs = baseMs + 20
		if got := scanData(t, n, whole, start); !slices.Equal(got, want[12:]) {
			t.Errorf("from a time: %q\nwant %q", got, want[12:])
		}
	})
}
