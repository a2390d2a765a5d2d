package liveness

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// scenario runs a test on three nodes. It is given the metadata leader and the two others.
func scenario(t *testing.T, test func(w *world, leader, a, b int) error) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, err := simulate(t, 3, func(w *world) error {
			if err := w.awaitLeaders(time.Minute, 0, 1, 2); err != nil {
				return err
			}
			leader := w.leaders()[raftlog.MetadataGroup]
			return test(w, leader, (leader+1)%3, (leader+2)%3)
		})
		if err != nil {
			t.Fail() // simulate has logged it
		}
	})
}

// awaitLeaders waits until every group has a leader, and the leaders are exactly the given nodes.
func (w *world) awaitLeaders(limit time.Duration, nodes ...int) error {
	slices.Sort(nodes)
	return within(limit, func() error {
		leaders := w.leaders()
		if found := slices.Compact(slices.Sorted(maps.Values(leaders))); len(leaders) < len(w.voters) || !slices.Equal(found, nodes) {
			return fmt.Errorf("the leaders are %v, want nodes %v", leaders, nodes)
		}
		return nil
	})
}

// neverLeads watches a node for a while.
func (w *world) neverLeads(node int, d time.Duration) error {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		if leaders := w.leaders(); slices.Contains(slices.Collect(maps.Values(leaders)), node) {
			return fmt.Errorf("node %d leads again: %v", node, leaders)
		}
	}
	return nil
}

func (w *world) terms() (terms []uint64) {
	for group := range uint32(len(w.voters)) {
		terms = append(terms, w.servers[0].Broker().Cluster().Raft(group).Status().Term)
	}
	return terms
}

// noElections checks that no group holds an election for a while.
func (w *world) noElections(d time.Duration) error {
	before := w.terms()
	time.Sleep(d)
	if after := w.terms(); !slices.Equal(before, after) {
		return fmt.Errorf("the groups' terms have changed from %v to %v", before, after)
	}
	return nil
}

func broken(state testnet.Link, links ...[2]int) pattern {
	p := pattern{size: 3, links: map[[2]int]testnet.Link{}}
	for _, link := range links {
		p.links[link] = state
	}
	return p
}

func (w *world) mustServe(p pattern) error {
	served, err := w.checkCalls(p)
	return errors.Join(err, w.checkReadiness(p, served))
}

// A firewall blocks all calls to one of five nodes. That node can still request leases from a delivery stream's
// coordinator, but it receives no metadata and cannot deliver. The other nodes must deliver all shards.
func TestDeliveryLeavesOutAFirewalledNode(t *testing.T) {
	t.Parallel()
	isolate := func(node int, state testnet.Link) pattern {
		p := pattern{size: 5, links: map[[2]int]testnet.Link{}}
		for other := range p.size {
			if other != node {
				p.links[[2]int{other, node}] = state
			}
		}
		return p
	}
	synctest.Test(t, func(t *testing.T) {
		_, err := simulate(t, 5, func(w *world) error {
			deliveries, _ := w.servers[0].Broker().ActiveDeliveries()
			group := stream.DeliveryGroup(deliveries[0].Name, deliveries[0].ID)
			for node, s := range w.servers {
				w.apply(isolate(node, testnet.Filtered))
				time.Sleep(singleFaultTime)
				ctx, cancel := context.WithTimeout(context.Background(), callTime)
				_, err := s.Broker().ConsumerGroup(ctx, streamName, group)
				if cancel(); err == nil {
					w.apply(isolate(node, testnet.Silent))
					time.Sleep(40 * time.Second) // its leases expire
					w.apply(isolate(node, testnet.Filtered))
					time.Sleep(40 * time.Second)
					return w.checkDelivery()
				}
				if err := w.recover(); err != nil {
					return err
				}
			}
			return errors.New("no firewalled node reaches the coordinator")
		})
		if err != nil {
			t.Fail() // simulate has logged it
		}
	})
}

func TestFirewalledLeaderGivesWay(t *testing.T) {
	scenario(t, func(w *world, leader, a, b int) error {
		p := broken(testnet.Filtered, [2]int{a, leader}, [2]int{b, leader})
		w.apply(p)
		time.Sleep(singleFaultTime)
		if err := errors.Join(w.mustServe(p), w.neverLeads(leader, 20*time.Second), w.checkAlarms(p)); err != nil {
			return err
		}
		if reason := w.unready(leader); !strings.Contains(reason, "cannot reach the peer port of node "+w.servers[leader].ID()) {
			return fmt.Errorf("the firewalled node's readiness is %q", reason)
		}
		shards, _ := w.servers[leader].Broker().Route(context.Background(), streamName)
		if err := w.ledger.put(context.Background(), w.servers[leader], shards[0]); err == nil || !strings.Contains(err.Error(), "cannot reach the peer port") {
			return fmt.Errorf("a put through the firewalled node returned %w", err)
		}
		err := w.servers[a].Broker().Change(context.Background(), broker.Change{Op: broker.ChangeTransfer, Group: 1, Node: w.servers[leader].ID()})
		if err == nil || !strings.Contains(err.Error(), "it is cut off from other nodes") {
			return fmt.Errorf("a transfer to the firewalled node returned %w", err)
		}
		return nil
	})
}

// The leader's heartbeats still arrive, and its appends wait for responses that are lost.
func TestLeaderThatReceivesNothingIsReplaced(t *testing.T) {
	scenario(t, func(w *world, _, _, _ int) error {
		shards, _ := w.servers[0].Broker().Route(context.Background(), streamName)
		deaf := w.leaders()[shards[0].Group]
		p := broken(testnet.Silent, [2]int{(deaf + 1) % 3, deaf}, [2]int{(deaf + 2) % 3, deaf})
		w.apply(p)
		time.Sleep(singleFaultTime)
		if leader, ok := w.leaders()[shards[0].Group]; !ok || leader == deaf {
			return fmt.Errorf("node %d receives nothing, and the leaders are %v", deaf, w.leaders())
		}
		return w.mustServe(p)
	})
}

// The firewall refuses connections, which must not be taken for leaders that have exited.
func TestNodeThatCannotDialIsUnreadyAndNeverLeads(t *testing.T) {
	scenario(t, func(w *world, leader, a, b int) error {
		p := broken(testnet.Refusing, [2]int{a, leader}, [2]int{a, b})
		w.apply(p)
		time.Sleep(singleFaultTime)
		if reason := w.unready(a); !strings.Contains(reason, "node "+w.servers[a].ID()+" cannot reach the peer port of") {
			return fmt.Errorf("the readiness of the node that cannot dial is %q", reason)
		}
		if err := errors.Join(w.mustServe(p), w.neverLeads(a, 40*time.Second), w.checkAlarms(p)); err != nil {
			return err
		}
		return w.noElections(20 * time.Second)
	})
}

func TestCallsAreRelayed(t *testing.T) {
	scenario(t, func(w *world, leader, a, b int) error {
		// No node can be called by both others, so moving leaders cannot help.
		p := broken(testnet.Filtered, [2]int{a, b}, [2]int{b, leader}, [2]int{leader, a})
		w.apply(p)
		time.Sleep(anyFaultTime)
		// The guarantee does not apply, because no two nodes are connected both ways. Relays still serve everything.
		_, err := w.checkCalls(pattern{size: 3})
		return errors.Join(err, w.checkAlarms(p), w.noElections(20*time.Second))
	})
}

func TestLeadersLeaveABrokenLinkAndReturn(t *testing.T) {
	scenario(t, func(w *world, leader, a, b int) error {
		p := broken(testnet.Silent, [2]int{a, b})
		w.apply(p)
		time.Sleep(singleFaultTime)
		if err := errors.Join(w.mustServe(p), w.awaitLeaders(5*time.Second, leader), w.noElections(20*time.Second), w.checkAlarms(p)); err != nil {
			return err
		}
		return errors.Join(w.recover(), w.awaitLeaders(time.Minute, 0, 1, 2))
	})
}

// The leader stores the put, but its response is lost. The caller then moves to a relay.
func TestPutInFlightIsNotRepeatedThroughTheRelay(t *testing.T) {
	scenario(t, func(w *world, _, _, _ int) error {
		shards, _ := w.servers[0].Broker().Route(context.Background(), streamName)
		leader := w.leaders()[shards[0].Group]
		caller := (leader + 1) % 3
		// A put that finds no open stream to the leader is never sent, and rightly succeeds through the relay.
		if err := w.ledger.put(context.Background(), w.servers[caller], shards[0]); err != nil {
			return err
		}
		w.apply(broken(testnet.Silent, [2]int{leader, caller}))
		if err := w.ledger.put(context.Background(), w.servers[caller], shards[0]); stream.CodeOf(err) != stream.CodeUnknownOutcome {
			return fmt.Errorf("the put returned %w", err)
		}
		return nil
	})
}

func TestSlowDiskGivesWay(t *testing.T) {
	scenario(t, func(w *world, leader, a, b int) error {
		return w.slowLeaderGivesWay(pattern{size: 3, slowDisks: []int{leader}}, "a sync of its disk takes", leader, a, b)
	})
}

func TestSlowLinksGiveWay(t *testing.T) {
	scenario(t, func(w *world, leader, a, b int) error {
		return w.slowLeaderGivesWay(pattern{size: 3, slowLinks: []int{leader}}, "a round trip to other nodes takes", leader, a, b)
	})
}

func (w *world) slowLeaderGivesWay(p pattern, cause string, slow, a, b int) error {
	w.apply(p)
	if err := errors.Join(w.awaitLeaders(alarmTime, a, b), w.neverLeads(slow, 30*time.Second), w.mustServe(p)); err != nil {
		return err
	}
	for i, s := range w.servers {
		if alarms := s.alarms(health.SlowNode); strings.Contains(strings.Join(alarms, ""), cause) != (i == slow) {
			return fmt.Errorf("node %d is slow, and the alarms of node %d are %q", slow, i, alarms)
		}
	}
	return errors.Join(w.recover(), w.neverLeads(slow, 45*time.Second), w.awaitLeaders(time.Minute, 0, 1, 2))
}
