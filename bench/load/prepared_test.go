package load

import (
	"testing"
	"time"
)

// A compressor needs repeated bytes. On a wide stream it sees them however long the cycle of batches is,
// because a record returns to the same shard.
func TestPreparedDataDoesNotRepeat(t *testing.T) {
	for _, c := range []struct{ batch, size int }{{1, 100}, {500, 1000}, {1, 1 << 20}} {
		for _, stamped := range []bool{false, true} {
			p := Prepare(4, c.batch, uniform(5), Fixed(c.size), stamped, 1)
			seen, samples := map[[8]byte]bool{}, 0
			for range 4 * len(p.callers[0]) {
				b := p.Next(0, time.Unix(1, 0))
				for _, r := range b.Records {
					for _, at := range []int{StampBytes, c.size / 2, c.size - 8} {
						seen[[8]byte(r.Data[at:])] = true
						samples++
					}
				}
				if b.Encoded != nil {
					t.Fatalf("%+v: a batch keeps the encoding of its earlier data", c)
				}
				b.Encoded = "sent"
			}
			if len(seen) < samples*999/1000 {
				t.Errorf("%+v, stamped %t: only %d of %d samples are distinct", c, stamped, len(seen), samples)
			}
		}
	}
}
