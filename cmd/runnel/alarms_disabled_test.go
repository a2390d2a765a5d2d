package main

import (
	"testing"
	"time"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
)

func TestDisabledServiceAlarms(t *testing.T) {
	t.Parallel()
	restartWithout := func(n *testcluster.Node, services ...string) {
		n.Stop()
		n.Restart(func(cfg *node.Config) { cfg.DisabledServices, cfg.AllowDifferent = services, []string{"services"} })
	}
	for _, count := range []int{1, 3} {
		t.Run(cli.Plural(count, "node"), func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				nodes := startTestNodes(t, count, newOutside(t).connect)
				mustRun(t, "stream create s", putOne, "function trigger set f s", "delivery create d --from s --to lake", "app create a"+selectAll)
				for _, n := range nodes {
					restartWithout(n, "delivery", "functions", "sql")
				}
				awaitAlarms(t, health.ApplicationStalled, health.DeliveryStalled, health.TriggerStalled)
				restartWithout(nodes[0]) // as the remedy says
				awaitAlarms(t)

				mustRun(t, "function trigger delete f s", "app stop a")
				restartWithout(nodes[0], "delivery", "functions", "sql")
				time.Sleep(15 * time.Second) // until every service has been checked
				awaitAlarm(t, health.DeliveryStalled, "service delivery is disabled on every node")
			})
		})
	}
}
