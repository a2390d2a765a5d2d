package testbroker

import (
	"fmt"
	"testing"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/core/mirror"
)

// Rejoin stops a writable stream and makes it a copy that continues after its records. The source's positions
// begin far after those that the stream has, as they do after a promotion.
func Rejoin(t testing.TB, b *broker.Broker, name string) *Copy {
	t.Helper()
	c := &Copy{t: t, streams: b.Mirrors(), open: map[uint32]mirror.Shard{}, last: map[uint32]mirror.Place{}}
	s, err := c.streams.Describe(t.Context(), name)
	c.must(err)
	c.must(c.streams.StopWrites(t.Context(), s.ID, ""))
	s, err = c.streams.Describe(t.Context(), name)
	c.must(err)
	c.must(c.streams.(mirror.Rejoiner).Rejoin(t.Context(), mirror.Rejoin{Stream: s.ID, Epoch: s.Role.Epoch, Mirror: fmt.Sprint("m", s.Role.Epoch), Source: "other"}))
	progress, err := c.streams.Progress(t.Context(), s.ID)
	c.must(err)
	c.ID = s.ID
	for i, p := range progress {
		c.last[p.Shard], c.floor = p.Copied, max(c.floor, p.Copied.Position+1<<30)
		if !p.Closed {
			c.open[p.Shard] = s.Shards[i]
		}
	}
	return c
}
