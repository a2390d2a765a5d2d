package streamtable

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/service/internal/shardscan"
)

func TestQueriesUseNoReadQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := testbroker.Start(t, func(c *broker.Config) { c.Quotas = true })
		n.Create("s", 1)
		const records = 8 // a reader at 2 MiB/s would need more than two seconds
		for range records {
			n.Put("s", strings.Repeat("a", 1<<20-32))
			time.Sleep(time.Second)
		}
		began, start := time.Now(), shardscan.Cursor{Stream: n.Broker.ShardStats()[0].ID.Stream, Shard: shardscan.AllShards}
		snapshot, err := shardscan.Take(t.Context(), n.Broker, start)
		n.Must(err)
		req, rows := Request{Scanned: func(int64) error { return nil }}, newEncoder(io.Discard, nil)
		n.Must(req.copy(t.Context(), snapshot.Scan(start), rows))
		if rows.count != records || time.Since(began) > time.Second {
			t.Errorf("read %d records in %v of simulated time", rows.count, time.Since(began))
		}
	})
}
