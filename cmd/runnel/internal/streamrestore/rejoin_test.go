package streamrestore

import (
	"fmt"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/core/spans"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/node/testcluster"
)

func TestRejoinedShardIsRestored(t *testing.T) {
	// The steps: p puts, c rejoins and copies, e rejoins without copying, w promotes, m moves the shard to the
	// other group, and k starts encryption.
	for _, steps := range []string{"pcwpcwp", "pcwmpcwmpkcwp", "cwmmcwmcwmpewpc", "pmcwmpe"} {
		t.Run(steps, func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				w := start(t, 1, withRing(t))
				testcluster.Create(t, w.client, "s", 1)
				var c *testbroker.Copy
				for _, step := range steps {
					time.Sleep(time.Second)
					switch s := w.stream("s"); step {
					case 'p':
						w.put("s", 10, 10)
					case 'c':
						c = testbroker.Rejoin(t, w.broker, "s")
						w.fill(c, 0, 0, 10)
					case 'e':
						c = testbroker.Rejoin(t, w.broker, "s")
					case 'w':
						c.Promote()
					case 'm':
						w.must(w.broker.MoveShards(t.Context(), s.ID, []spans.Move{{Shard: 0, To: s.Shards()[0].Group%2 + 1}}))
					case 'k':
						w.must(w.broker.StartEncryption(t.Context(), "s", keyring.DefaultAlias))
					}
				}
				// There is a checkpoint within each run and at its end.
				for records := 5; records <= w.written; records += 5 {
					w.consume("s", fmt.Sprint("after-", records), records)
				}
				if res := w.restoreAndCompare("restored"); res.Records != uint64(w.written) {
					t.Errorf("restored %d of %d records", res.Records, w.written)
				}
			})
		})
	}
}
