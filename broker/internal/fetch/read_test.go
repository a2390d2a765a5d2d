package fetch

import (
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/clustertest"
	"github.com/runnel-io/runnel/stream"
)

// A replica may have missed an increase of the retention, so its clock alone does not prove that a
// record has expired.
func TestReplicaSkipsOnlyWhatItsLogShowsToBeExpired(t *testing.T) {
	for name, req := range map[string]ReadRequest{"stale": {Stale: true}, "follower": {follower: true}} {
		t.Run(name, func(t *testing.T) {
			var c clock
			n, svc := start(t, c.config(), Config{})
			shard := n.Active("s").OpenShards()[0]
			read := func(from stream.Position) (Part, error) {
				req.Shard, req.From, req.MaxRecords, req.MaxBytes = shard.ID, from, 10, 1000
				return svc.ReadLocal(clustertest.Context(t), req)
			}
			n.Append(shard, "old")
			c.advance(23*time.Hour + 59*time.Minute)
			n.Append(shard, "new")
			c.advance(2 * time.Minute)
			if p, err := read(1); stream.CodeOf(err) != stream.CodeUnavailable {
				t.Errorf("read from the doubtful record returned %d records, %v; want unavailable", p.Records, err)
			}
			if p, err := read(2); err != nil || p.Records != 1 {
				t.Errorf("read after the doubtful record returned %d records, %v; want 1", p.Records, err)
			}
			n.Append(shard, "newer")
			if p, err := read(1); err != nil || p.Records != 2 {
				t.Errorf("read after the log passed the expiry returned %d records, %v; want 2", p.Records, err)
			}
		})
	}
}
