package cluster

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestBarriersShareOnlyALaterRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var rounds indexRounds
		var workers sync.WaitGroup
		var asked atomic.Uint64
		ask := func() (uint64, error) {
			defer time.Sleep(time.Second)
			return asked.Add(1), nil
		}
		first := rounds.join(workers.Go, ask)
		synctest.Wait()
		var later []*indexRound
		for range 100 {
			later = append(later, rounds.join(workers.Go, ask))
		}
		workers.Wait()
		for _, round := range later {
			if round.index != 2 {
				t.Fatalf("a caller that came during round %d got the index of round %d", first.index, round.index)
			}
		}
		last := rounds.join(workers.Go, ask)
		if <-last.done; last.index != 3 {
			t.Errorf("a caller that came after two rounds got the index of round %d", last.index)
		}
	})
}
