package node

import (
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
)

// A node applies a stream's settings to the puts that it receives, from its own metadata.
func TestChangedSettingAppliesOnEveryNodeAtOnce(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startPolicyTrio(t)
		slow, via := c.follower()
		ctx, b := t.Context(), c.nodes[via].Broker()
		c.must(b.CreateStream(ctx, broker.StreamSpec{Name: "s", OnDemand: true}))
		c.hosts[slow].SetDelay(100 * time.Millisecond)
		const key = "alias/aws/kinesis"
		for _, step := range []struct {
			name    string
			change  func() error
			applies func(broker.StreamInfo) bool
		}{
			{"start encryption", func() error { return b.StartEncryption(ctx, "s", key) }, func(s broker.StreamInfo) bool { return s.KeyID == key }},
			{"stop encryption", func() error { return b.StopEncryption(ctx, "s", key) }, func(s broker.StreamInfo) bool { return s.KeyID == "" }},
			{"raise the record size", func() error { return b.SetMaxRecordSize(ctx, "s", 2048) }, func(s broker.StreamInfo) bool { return s.MaxRecordBytes == 2<<20 }},
			{"lower the record size", func() error { return b.SetMaxRecordSize(ctx, "s", 1024) }, func(s broker.StreamInfo) bool { return s.MaxRecordBytes == 1<<20 }},
			{"scatter records", func() error { return b.SetDistribution(ctx, "s", true) }, func(s broker.StreamInfo) bool { return s.ScatterKeys }},
			{"route by key", func() error { return b.SetDistribution(ctx, "s", false) }, func(s broker.StreamInfo) bool { return !s.ScatterKeys }},
		} {
			time.Sleep(time.Second) // for the rate limit
			c.must(step.change())
			if s, err := c.nodes[slow].Broker().Lookup("s"); err != nil || !step.applies(s) {
				t.Errorf("%s: the slow node has %+v, %v", step.name, s, err)
			}
		}

		for i, h := range c.hosts {
			if i != slow {
				c.fabric.Set(h, c.hosts[slow], testnet.Silent)
				c.fabric.Set(c.hosts[slow], h, testnet.Silent)
			}
		}
		time.Sleep(10 * time.Second) // for elections
		began := time.Now()
		c.must(b.SetDistribution(ctx, "s", true))
		if took := time.Since(began); took > 3*time.Second {
			t.Errorf("with a node cut off, the change took %v", took)
		}
	})
}
