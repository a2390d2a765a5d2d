package broker

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/clustertest"
)

// moveShards moves shards between groups until the world is calm. Amid the faults, and before the cluster
// is finalized, many attempts fail.
func (w *simWorld) moveShards() {
	rng, names := w.rand(), slices.Concat(simStreams[:], simFleeting)
	for w.calm.Err() == nil {
		w.pause(time.Duration(rng.Int64N(int64(2 * time.Second))))
		_, b := w.someone(rng)
		if b == nil {
			continue
		}
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		n, _ := clustertest.MoveSome(ctx, b, rng, names[rng.IntN(len(names))], 1+rng.IntN(3))
		cancel()
		w.shardMoves.Add(int64(n))
	}
}

// stallMove sometimes holds up a move between two steps. A move otherwise takes milliseconds, and
// faults would seldom meet one. A long stall lets a deposed leader continue after its successor.
func (w *simWorld) stallMove(point string) error {
	if strings.HasPrefix(point, "move: ") || strings.HasPrefix(point, "spans: ") {
		if rng := w.rand(); rng.IntN(4) == 0 {
			w.pause(time.Duration(rng.Int64N(int64(50*time.Millisecond) << rng.IntN(8))))
		}
	}
	return nil
}

// spansVanish waits until no shard has an earlier span. All records must have expired.
func (w *simWorld) spansVanish() error {
	return retry("drop the expired spans", func(context.Context) error {
		for s := range w.leading().meta.All {
			for _, sh := range s.Shards() {
				if len(sh.History.Earlier()) > 0 {
					w.doze(simQuiet)
					return fmt.Errorf("%s of %s keeps %+v", sh.ID.Name(), s.Name, sh.History)
				}
			}
		}
		return nil
	})
}
