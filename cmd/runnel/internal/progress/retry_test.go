package progress

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

func TestRetryNotice(t *testing.T) {
	t.Parallel()
	type attempt struct {
		method string
		takes  time.Duration
		err    error
		times  int
	}
	noLeader := stream.Errorf(stream.CodeUnavailable, "no leader")
	first := func(after, cause string) string {
		return "put: still retrying after " + after + ": " + cause + "\n" + quorumHint
	}
	for _, c := range []struct {
		name     string
		attempts []attempt
		want     string
	}{
		{"a failover", []attempt{{"Put", time.Second, noLeader, 4}, {"Put", time.Second, nil, 10}}, ""},
		{"two failovers", []attempt{{"Put", time.Second, noLeader, 4}, {"Put", time.Second, nil, 3}, {"Put", time.Second, noLeader, 4}}, ""},
		{"no quorum", []attempt{{"Put", time.Second, noLeader, 40}}, first("5s", "no leader") + "put: still retrying after 35s: no leader\n"},
		{
			"other shards succeed",
			[]attempt{{"Put", time.Second, noLeader, 3}, {"Put", time.Second, nil, 1}, {"Put", time.Second, noLeader, 1}},
			first("5s", "no leader"),
		},
		{"a silent node", []attempt{{"Put", 9 * time.Second, nil, 1}}, first("5s", "the node is slow to respond")},
		{"a slow link", []attempt{{"Put", 3 * time.Second, nil, 10}}, ""},
		{
			"a start without quorum",
			[]attempt{{"DescribeStream", 4500 * time.Millisecond, nil, 1}, {"ListShards", 3500 * time.Millisecond, nil, 1}, {"Put", 2 * time.Second, noLeader, 3}},
			first("6s", "the node is slow to respond") + "put: still retrying after 10s: no leader\n",
		},
		{"a full disk", []attempt{{"Put", time.Second, stream.Errorf(stream.CodeDiskFull, "full"), 6}}, "put: still retrying after 5s: full\n"},
		{"throttling", []attempt{{"Put", time.Second, stream.Errorf(stream.CodeThroughputExceeded, "slow down"), 10}}, ""},
		{"background calls", []attempt{{"GetTopology", time.Second, noLeader, 10}}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var out strings.Builder
				n := &RetryNotice{w: &out, command: "put"}
				for _, a := range c.attempts {
					for range a.times {
						_, done := n.OnCall(t.Context(), client.Call{Method: a.method})
						time.Sleep(a.takes)
						if done != nil {
							done(a.err)
						}
					}
				}
				n.Stop()
				n.OnCall(t.Context(), client.Call{Method: "Put"})
				time.Sleep(time.Hour)
				synctest.Wait()
				if out.String() != c.want {
					t.Errorf("printed %q, want %q", out.String(), c.want)
				}
			})
		})
	}
}
