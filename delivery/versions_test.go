package delivery

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/destination"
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

// moved is a store that answers only for the prefix of updated delivery streams.
type moved struct{ *shelf }

func (m moved) Put(ctx context.Context, o destination.Object) error {
	if !strings.HasPrefix(o.Name, "next/") {
		return errors.New("no answer")
	}
	return m.shelf.Put(ctx, o)
}

func TestBatchLeavesAReplacedVersionThatKeepsFailing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := newMemoryCluster(t, 1), newShelf(t)
		c.put(0, "a")
		_, _, stop := start(c, moved{s}, 0, orders(0))
		time.Sleep(time.Hour)
		stop()
		_, _, stop = start(c, moved{s}, 0, updated(orders(0), 4))
		defer stop()
		time.Sleep(3*time.Hour - 5*time.Minute)
		if c.delivered() {
			t.Error("the batch has left its version early")
		}
		time.Sleep(10 * time.Minute)
		if got := s.contents(); len(got) != 1 || !c.delivered() {
			t.Errorf("there is %q, delivered %v", got, c.delivered())
		}
	})
}

func TestBatchOfAnUnreadableVersionIsBegunAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := newMemoryCluster(t, 1), newShelf(t)
		c.put(0, "a")
		_, _, stop := start(c, moved{s}, 0, orders(0))
		time.Sleep(time.Minute)
		stop()
		now := updated(orders(0), 4)
		now.Earlier[0] = nil
		_, _, stop = start(c, moved{s}, 0, now)
		defer stop()
		time.Sleep(time.Minute)
		if got := s.contents(); len(got) != 1 || !c.delivered() {
			t.Errorf("there is %q, delivered %v", got, c.delivered())
		}
	})
}
