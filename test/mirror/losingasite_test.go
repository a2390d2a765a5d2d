//go:build faults

package mirror

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/processes"
)

func TestLosingASiteRunbook(t *testing.T) {
	runnel, certs, network := processes.Runnel(t), t.TempDir(), newLink(t)
	runnel.MustRun(t, "cert", "cluster", "127.0.0.1", "--cert-dir", certs)
	ca, server := filepath.Join(certs, "ca.crt"), filepath.Join(certs, "server-127.0.0.1")
	flags := []string{"--auth", "strict", "--delivery-ca", ca, "--grpc-tls-cert", server + ".crt", "--grpc-tls-key", server + ".key"}
	east, west := newSite(t, 1, flags...), newSite(t, 1, flags...)
	book := openRunbook(t, "losing-a-site.md", runnel,
		"east.example.com:7070", east.behind(network), "west.example.com:7070", west.Endpoint(),
		"/mnt/east/secrets", east.secrets, "/mnt/west/secrets", west.secrets, "/mnt/exports", t.TempDir())
	for name, s := range map[string]*site{"east": east, "west": west} {
		n := s.Cluster[0]
		n.Program = n.With("RUNNEL_TLS_CA=" + ca)
		n.Start()
		s.key = s.createKey("--operator")
		// Otherwise the other site would be an operator whatever its key, because it is on this machine.
		n.Stop()
		n.Args = append(n.Args, "--local-operators=off")
		n.Start()
		s.writeConfig(book.dir, name, ca)
	}
	orders := newLedger(t, "orders")
	follows := func(standby, primary *site) {
		t.Helper()
		must(t, orders.put(primary.kinesis(), 100))
		rejectsPuts(t, orders, standby)
		must(t, orders.check(awaitEqual(t, primary.kinesis(), standby.kinesis(), "orders")))
	}
	east.run("stream create orders --mode on-demand")
	east.run("queue create billing --stream orders")
	east.run("delivery create archive --from orders --to lake/orders/ --buffer-for 1s")
	must(t, orders.put(east.kinesis(), 500))

	book.follow("Set up the standby")
	follows(west, east)
	stop := orders.produce(east)
	book.follow("Switch as planned")
	stop()
	follows(east, west)
	book.follow("Switch back")
	follows(west, east)

	// East accepts records that west never sees.
	copied := west.read("orders")
	network.cut()
	stranded := newLedger(t, "orders")
	stranded.sent = 1 << 30
	must(t, stranded.put(east.kinesis(), 37))
	east.Kill()
	report := book.follow("When east is lost")
	for id, s := range copied.shards {
		if last := s.records[len(s.records)-1]; !strings.Contains(report, last.number) {
			t.Errorf("the report lacks the last record of %s, %v", id, last)
		}
	}
	must(t, orders.put(west.kinesis(), 100))
	west.run("stream create refunds")
	must(t, newLedger(t, "refunds").put(west.kinesis(), 5))

	network.heal()
	east.Start()
	book.follow("When east returns")
	follows(east, west)
	awaitEqual(t, west.kinesis(), east.kinesis(), "refunds")
	book.follow("Put back the exported records")
	checkPutBack(t, west.read("orders"), stranded)
	book.follow("Switch back")
	follows(west, east)
	east.awaitOutput("queue list", "billing")
	east.awaitOutput("delivery list", "archive")
}

// checkPutBack fails the test unless the stream has the stranded records, and none of their old numbers.
func checkPutBack(t *testing.T, c *contents, stranded *ledger) {
	t.Helper()
	hasData, hasNumber := map[string]bool{}, map[string]bool{}
	for _, s := range c.shards {
		for _, r := range s.records {
			hasData[r.data], hasNumber[r.number] = true, true
		}
	}
	for data, number := range stranded.acked {
		if !hasData[data] {
			t.Errorf("record %.20q was not put back", data)
		}
		if hasNumber[number] {
			t.Errorf("sequence number %s was used again", number)
		}
	}
}
