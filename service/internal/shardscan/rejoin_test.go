package shardscan

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testbroker"
)

func TestCursorsOutliveARejoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := testbroker.Start(t)
		n.Create("s", 6)
		start := Cursor{Stream: lookup(n).ID, Shard: AllShards}
		take := func(from Cursor) *Snapshot {
			s, err := Take(t.Context(), n.Broker, from)
			n.Must(err)
			return s
		}
		var all []string
		var cursors []Cursor // each is after as many records as its index
		add := func(store func(data string)) {
			time.Sleep(time.Second)
			cursors, all = append(cursors, take(start).End()), append(all, fmt.Sprint(len(all)))
			store(all[len(all)-1])
		}
		put := func(data string) { n.Put("s", data) }
		for range 12 {
			add(put)
		}
		scanner := take(start).Scan(start)
		for i := 1; i < len(all); i += 2 { // every other cursor is one of a page
			_, err := scanner.Next(t.Context())
			n.Must(err)
			cursors[i] = scanner.Cursor()
			_, err = scanner.Next(t.Context())
			n.Must(err)
		}
		add(func(data string) {
			c := testbroker.Rejoin(t, n.Broker, "s")
			c.Append(5, time.Now().UnixMilli(), data)
			for shard := range uint32(5) {
				add(func(data string) { c.Append(shard, time.Now().UnixMilli(), data) })
			}
			c.Promote()
		})
		for range 6 {
			add(put)
		}

		for i, c := range cursors {
			c, err := ParseToken(c.Token())
			n.Must(err)
			tail := take(c)
			earlier, later := scanData(t, n, take(start), c.Reversed()), scanData(t, n, take(start), c)
			tailed := scanData(t, n, tail, tail.End().Reversed())
			slices.Reverse(earlier)
			if slices.Reverse(tailed); !slices.Equal(earlier, all[:i]) || !slices.Equal(later, all[i:]) || !slices.Equal(tailed, later) {
				t.Errorf("after %d records: %q are earlier, %q are later, and a tail finds %q", i, earlier, later, tailed)
			}
		}
	})
}
