package damage

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
)

// Each call is the first to meet the damage, and is not repeated.
func TestConsumerGroupReadsWaitForRepairs(t *testing.T) {
	t.Parallel()
	describe := func(c *cluster, via *broker.Broker) (any, error) {
		state, err := via.ConsumerGroup(c.t.Context(), "s", "g")
		for i := range state.Shards {
			state.Shards[i].LagMs = 0
		}
		return state.Shards, err
	}
	for name, test := range map[string]struct {
		space byte
		read  func(c *cluster, via *broker.Broker) (any, error)
	}{
		"checkpoints": {checkpointSpace, describe},
		"lag":         {runSpace, describe},
		"list": {consumerGroupSpace, func(c *cluster, via *broker.Broker) (any, error) {
			groups, _, err := via.ConsumerGroups(c.t.Context(), "s", "", 10)
			return groups, err
		}},
		"unknown group": {consumerGroupSpace, func(c *cluster, via *broker.Broker) (any, error) {
			_, err := via.ConsumerGroup(c.t.Context(), "s", "h")
			return fmt.Sprint(err), nil
		}},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, current, nil, func(c *cluster) {
				leader := c.leader()
				c.put(900)
				via := c.others(leader)[0].broker()
				for _, group := range []string{"g", "i"} {
					_, err := via.Heartbeat(c.t.Context(), "s", group, broker.Heartbeat{Member: "m", Session: time.Minute, Start: broker.From{Kind: broker.TrimHorizon}})
					c.check(err)
				}
				time.Sleep(2 * time.Second)
				want, err := test.read(c, via)
				c.check(err)
				c.damageTables(leader, flip, test.space)
				if got, err := test.read(c, via); err != nil || !reflect.DeepEqual(got, want) {
					c.t.Errorf("got %+v, %v; want %+v", got, err, want)
				}
				if leader.broker().Repair().Stats().Repairs == 0 {
					c.t.Error("the read met no damage")
				}
				c.verifyWhole()
				c.neverQuarantined()
			})
		})
	}
}
