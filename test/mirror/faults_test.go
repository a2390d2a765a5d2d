//go:build faults

package mirror

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/kinesis"
	"github.com/aws/aws-sdk-go-v2/service/kinesis/types"

	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// behind makes a site that has not started advertise gRPC addresses on a link, so that a mirror finds no
// way around it. It returns them as --from takes them.
func (s *site) behind(l *link) string {
	var addrs []string
	for _, n := range s.Cluster {
		addr := l.to(n.GRPC)
		addrs, n.Args = append(addrs, addr), append(n.Args, "--advertise-grpc", addr)
	}
	return strings.Join(addrs, ",")
}

// pair is a primary under load and its standby.
type pair struct {
	t          *testing.T
	east, west *site
	link       *link
	orders     *ledger
	shards     int32
}

// startPair starts two clusters of three nodes with strict auth and the heap limit of a 512 MiB container.
// The stream is outside the default region on both sides.
func startPair(t *testing.T) *pair {
	p := &pair{t: t, link: newLink(t), orders: newLedger(t, "orders"), shards: 4}
	p.east, p.west = newSite(t, 3, "--auth", "strict"), newSite(t, 3, "--auth", "strict")
	from := p.east.behind(p.link)
	for region, s := range map[string]*site{"eu-west-1": p.east, "eu-north-1": p.west} {
		for _, n := range s.Cluster {
			n.Program = n.With("GOMEMLIMIT=410MiB")
		}
		s.Start()
		s.key, s.region = s.createKey("--operator"), region
	}
	p.west.writeSecret("east", map[string]string{"access_key_id": p.east.key.ID, "secret_access_key": p.east.key.Secret})
	p.east.run("stream create orders --shards 4 --retention 48h")
	for range 20 {
		testenv.EventuallyNoError(t, "a backlog is put", func() error { return p.orders.put(p.east.kinesis(), 500) })
	}
	p.reshard()
	p.link.setDelay(10 * time.Millisecond)
	p.west.run("mirror create standby --stream ord* --source-region eu-west-1 --secret east --from " + from)
	return p
}

func TestFaultsThenPlannedPromotion(t *testing.T) {
	p, random := startPair(t), testenv.Rand(t)
	stop := p.orders.produce(p.east)
	oneOf := func(s *site) processes.Cluster { return processes.Cluster{s.Cluster[random.IntN(len(s.Cluster))]} }
	faults := []struct {
		name   string
		inject func()
	}{
		{"a standby node dies", func() { p.without(oneOf(p.west), p.awaitCopied) }},
		{"a primary node dies", func() { p.without(oneOf(p.east), p.awaitCopied) }},
		{"the link is cut during a reshard", func() { p.partition(p.link.cut) }},
		{"the standby dies after a reshard", func() { p.reshard(); p.without(p.west.Cluster, func() { p.orders.awaitMore(200) }) }},
		{"the link drops packets during a reshard", func() { p.partition(p.link.freeze) }},
		{"the primary dies after a reshard", func() { p.reshard(); p.without(p.east.Cluster, func() {}) }},
		{"a standby node freezes, and wakes up replaced", func() { n := oneOf(p.west)[0]; n.Freeze(); p.awaitCopied(); n.Thaw() }},
	}
	for i := range testenv.Size(1, 3) * len(faults) {
		fault, began := faults[i%len(faults)], time.Now()
		fault.inject()
		ended := time.Now()
		p.awaitCopied()
		t.Logf("%s: lasted %.1fs, caught up %.1fs later", fault.name, ended.Sub(began).Seconds(), time.Since(ended).Seconds())
	}
	p.west.awaitOutput("mirror verify standby", "equal: ")

	// The producers keep writing, and the promotion must survive the loss of the node that runs it.
	p.west.run("mirror promote standby --wait=off")
	p.without(p.west.Cluster, func() {})
	t.Log(p.west.run("mirror promote standby"))
	stop()
	copied := awaitEqual(t, p.east.kinesis(), p.west.kinesis(), "orders")
	must(t, p.orders.check(copied))
	p.west.awaitStatus("standby", "no gap is reported", func(s status) bool { return s.UnacknowledgedGaps == 0 })

	p.without(p.east.Cluster, func() {})
	rejectsPuts(t, p.orders, p.east)
	testenv.EventuallyNoError(t, "the new primary accepts puts", func() error { return p.orders.put(p.west.kinesis(), 100) })
	must(t, p.orders.check(p.west.read("orders")))
	p.east.run("mirror allow-writes orders") // as if the new primary had been lost
	testenv.EventuallyNoError(t, "the old primary accepts puts again", func() error { return p.orders.put(p.east.kinesis(), 100) })
	t.Logf("%d records in %d shards", copied.count(), len(copied.shards))
}

// without kills nodes, and starts them again after meanwhile.
func (p *pair) without(nodes processes.Cluster, meanwhile func()) {
	nodes.Kill()
	meanwhile()
	nodes.Start()
}

func (p *pair) partition(breakLink func()) {
	breakLink()
	p.reshard()
	p.orders.awaitMore(200)
	p.west.awaitStatus("standby", "the lag grows", func(s status) bool { return s.Progress.LagMs > 5000 })
	p.link.heal()
}

// reshard alternates between three and four shards, which takes both splits and merges.
func (p *pair) reshard() {
	p.shards = 7 - p.shards
	c, name := p.east.kinesis(), &p.orders.stream
	testenv.Within(p.t, timeout, "the stream is resharded", func() error {
		out, err := c.DescribeStreamSummary(p.t.Context(), &kinesis.DescribeStreamSummaryInput{StreamName: name})
		if err != nil || *out.StreamDescriptionSummary.OpenShardCount == p.shards && out.StreamDescriptionSummary.StreamStatus == types.StreamStatusActive {
			return err
		}
		if out.StreamDescriptionSummary.StreamStatus == types.StreamStatusActive {
			_, err = c.UpdateShardCount(p.t.Context(), &kinesis.UpdateShardCountInput{
				StreamName: name, TargetShardCount: &p.shards, ScalingType: types.ScalingTypeUniformScaling,
			})
		}
		return fmt.Errorf("it is not finished (%v)", err)
	})
}

// awaitCopied waits until every shard has copied what was put before the call, and some more.
func (p *pair) awaitCopied() {
	p.t.Helper()
	began := time.Now()
	p.orders.awaitMore(100)
	acked := p.orders.count()
	p.west.awaitStatus("standby", "the mirror catches up", func(s status) bool {
		return s.Progress.CopiedRecords >= acked && s.Progress.LagMs < min(3000, int(time.Since(began).Milliseconds()))
	})
}

// read returns a stream's contents, and fails the test unless the sequence numbers of each shard rise.
func (s *site) read(name string) (c *contents) {
	s.t.Helper()
	testenv.EventuallyNoError(s.t, name+" is read", func() (err error) {
		c, err = readStream(s.t.Context(), s.kinesis(), name)
		return err
	})
	for id, shard := range c.shards {
		for i := 1; i < len(shard.records); i++ {
			if a, b := shard.records[i-1], shard.records[i]; fmt.Sprintf("%129s", a.number) >= fmt.Sprintf("%129s", b.number) {
				s.t.Fatalf("%s: record %v follows %v", id, b, a)
			}
		}
	}
	return c
}

// rejectsPuts fails the test unless a stream is read-only.
func rejectsPuts(t testing.TB, l *ledger, s *site) {
	t.Helper()
	before := l.count()
	testenv.EventuallyNoError(t, "a put is rejected because of the mirror", func() error {
		err := l.put(s.kinesis(), 20)
		if l.count() > before {
			t.Fatalf("stream %s accepts puts", l.stream)
		}
		if strings.Contains(err.Error(), "ResourceInUseException") {
			return nil
		}
		return err
	})
}
