package controller

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker/placement"
	"github.com/runnel-io/runnel/broker/placement/layout"
)

// even returns the layout once the controller has nothing left to do for the groups of shards.
func (f *fleet) even() (l *layout.Layout) {
	f.t.Helper()
	f.await("the groups are spread", func() error {
		if l = f.nodes[0].Layout(); l == nil || l.Changing != "" || len(l.Groups) < len(f.nodes) {
			return fmt.Errorf("the layout is %+v", l)
		}
		replica, moves := l.NextReplica()
		if leader, transfers := l.NextLeader(nil); moves || transfers {
			return fmt.Errorf("next: %+v, %+v", replica, leader)
		}
		return nil
	})
	return l
}

func TestSuggestedSteps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := threeNodes(t)
		ctl, l := f.nodes[0], f.even()
		a, b := l.Leaders[1], l.Leaders[2]
		ctl.Suggest([]layout.Step{{Group: 1, From: a, To: b}, {Group: 2, From: b, To: a}})
		time.Sleep(2 * rebalanceDelay)
		if got := ctl.Layout().Leaders; got[1] != b || got[2] != a {
			t.Errorf("the swap of %v did not last: %v", l.Leaders, got)
		}
		ctl.Suggest([]layout.Step{{Group: 1, From: b, To: a}, {Group: 2, From: b, To: a}})
		time.Sleep(rebalanceDelay / 2)
		if got := ctl.Layout().Leaders; got[1] != b {
			t.Errorf("half of an outdated swap was made: %v", got)
		}

		f.add()
		l = f.even()
		nodes := l.Groups[0].Nodes
		spare := l.Nodes[slices.IndexFunc(l.Nodes, func(n placement.Node) bool { return !slices.Contains(nodes, n.ID) })].ID
		step := layout.Step{Replica: true, Group: 1, From: nodes[0], To: spare}
		ctl.Suggest([]layout.Step{step})
		time.Sleep(rebalanceDelay / 2)
		if got := ctl.meta.Topology().Replicas(1); !slices.Equal(got, step.Replace(nodes)) {
			t.Errorf("after %+v the group is on %v", step, got)
		}
	})
}

func TestCopiesWaitForFurtherJoins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := threeNodes(t)
		ctl := f.nodes[0]
		expect := func(when string, want bool) {
			t.Helper()
			if got := ctl.expectsJoins(clusterView{topology: ctl.meta.Topology()}); got != want {
				t.Errorf("%s: copies wait: %t", when, got)
			}
		}
		f.even()
		expect("after joins", true)
		if err := ctl.Change(t.Context(), Change{Op: ChangeBalance}); err != nil {
			t.Fatal(err)
		}
		expect("after a request for balance", false)
		time.Sleep(time.Second)
		f.add()
		expect("after a join that followed the request", true)
		time.Sleep(copyAfterJoin)
		expect("later", false)
	})
}
