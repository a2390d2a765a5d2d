package delivery

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/delivery/definition"
)

// updated is a delivery stream after an update, with so many versions before it at most.
func updated(s Stream, kept int) Stream {
	s.Version++
	s.Earlier = append([]*definition.Definition{s.Definition}, s.Earlier...)
	s.Earlier = s.Earlier[:min(kept, len(s.Earlier))]
	changed := *s.Definition.S3
	changed.Prefix += "next/"
	s.Definition = &definition.Definition{S3: &changed}
	return s
}

// A batch whose answers are lost keeps its name through updates and restarts. One whose version is
// forgotten is begun again, and keeps the name that it gets then.
func TestUpdatesWhileAnswersAreLost(t *testing.T) {
	for kept, names := range map[int]int{4: 1, 2: 2} {
		synctest.Test(t, func(t *testing.T) {
			c, s := newMemoryCluster(t, 1), newShelf(t)
			lose, now := true, orders(0)
			c.put(0, "a")
			for range 4 {
				_, of, stop := start(c, &lossy{shelf: s, lose: &lose}, 0, now)
				time.Sleep(2 * time.Minute)
				now = updated(now, kept)
				of.set(now)
				time.Sleep(2 * time.Minute)
				stop()
			}
			_, _, stop := start(c, s, 0, now)
			defer stop()
			time.Sleep(time.Minute)
			if got := s.contents(); len(got) != names || !c.delivered() {
				t.Errorf("with %d versions kept there is %q, delivered %v", kept, got, c.delivered())
			}
		})
	}
}
