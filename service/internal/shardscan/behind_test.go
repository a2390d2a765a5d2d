package shardscan

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testbroker"
)

func TestBehindNamesWhatACopyLacks(t *testing.T) {
	testbroker.EachSource(t, synctest.Test, func(t *testing.T, foreign bool) {
		n := testbroker.Start(t)
		c := testbroker.NewCopy(t, n.Broker, "s", 2, foreign)
		now := time.Now()
		ago := func(d time.Duration) int64 { return now.Add(-d).UnixMilli() }
		// want expects a warning that names the time behind ago, or none for 0.
		want := func(shard, fromMs, toMs int64, behind time.Duration) {
			t.Helper()
			got, err := Behind(t.Context(), n.Broker, lookup(n), Cursor{Stream: c.ID, Shard: shard, SinceMs: fromMs}, toMs)
			n.Must(err)
			if (got == "") != (behind == 0) || behind != 0 && !strings.Contains(got, now.Add(-behind).UTC().Format(time.RFC3339)) {
				t.Errorf("got %q, want a lag of %v", got, behind)
			}
		}
		c.Append(0, ago(time.Minute), "a")
		c.Append(1, ago(time.Hour), "b")
		want(AllShards, 0, 0, time.Hour)
		want(AllShards, 0, ago(30*time.Minute), time.Hour)
		want(AllShards, 0, ago(time.Hour), 0)
		want(0, 0, 0, time.Minute)

		c.Split(1, 2)
		want(1, 0, 0, 0)
		c.Complete(ago(5 * time.Second))
		want(AllShards, 0, 0, 0)
		want(AllShards, 0, ago(-time.Hour), 0)
		want(AllShards, 0, ago(time.Second), 5*time.Second)
		want(AllShards, ago(time.Second), 0, 5*time.Second)

		time.Sleep(time.Minute)
		want(AllShards, 0, 0, 5*time.Second)
		c.Promote()
		want(AllShards, 0, 0, 0)
	})
}
