package roster

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// choice returns the nodes that choose themselves for a consumer group.
func choice(reports map[string]report, group string, members int) (nodes []string) {
	for node := range reports {
		if newView(node, response{Version: "v", Reports: reports}, nil).chosen(hash(group), members, false) {
			nodes = append(nodes, node)
		}
	}
	slices.Sort(nodes)
	return nodes
}

func ableNodes(count int) map[string]report {
	reports := map[string]report{}
	for i := range count {
		reports[fmt.Sprint("n", i)] = report{}
	}
	return reports
}

func TestRankingIsPinned(t *testing.T) {
	if got := score(hash("node"), hash("group")); got != 0xf5acdce0894062d {
		t.Errorf("got %#x", got)
	}
}

func TestOneNodeIsChosenForEachShard(t *testing.T) {
	for shards := 1; shards < 40; shards++ {
		if got := choice(ableNodes(30), "g", shards); len(got) != min(shards, 30) {
			t.Errorf("%d shards: %v", shards, got)
		}
	}
}

func TestNewNodeTakesOnlyItsShare(t *testing.T) {
	const mean = 500
	counts := map[string]int{}
	for i := range 6 * mean {
		before, after := choice(ableNodes(5), fmt.Sprint(i), 1)[0], choice(ableNodes(6), fmt.Sprint(i), 1)[0]
		if counts[after]++; after != before && after != "n5" {
			t.Fatalf("group %d moved from %s to %s", i, before, after)
		}
	}
	for node := range ableNodes(6) {
		if counts[node] < mean*4/5 || counts[node] > mean*6/5 {
			t.Fatalf("groups by node: %v", counts)
		}
	}
}

func TestNextNodeJoinsForOneThatIsUnable(t *testing.T) {
	for _, unable := range []report{{Unavailable: true}, {Declined: []uint64{hash("g")}}} {
		reports := ableNodes(5)
		for want := 1; want <= 5; want++ {
			got := choice(reports, "g", 1)
			if len(got) != want {
				t.Fatalf("%+v: got %v, want %d nodes", unable, got, want)
			}
			for _, node := range got {
				reports[node] = unable
			}
		}
	}
}

func TestDrainingNodeIsTheLastResort(t *testing.T) {
	for _, alone := range []bool{false, true} {
		v := newView("a", response{Reports: map[string]report{"b": {Unavailable: alone}}}, nil)
		if got := v.chosen(hash("g"), 10, true); got != alone {
			t.Errorf("alone %v: chosen %v", alone, got)
		}
	}
}

func TestRegistry(t *testing.T) {
	var g registry
	v, now, term := &view{}, time.Unix(1000, 0), uint64(1)
	// run lets node a report, each time before the others. It returns how many full responses a got.
	run := func(d time.Duration, others ...string) (full int) {
		for end := now.Add(d); now.Before(end); now = now.Add(interval) {
			if resp := g.exchange(request{Node: "a", Version: v.version}, term, now); resp.Reports != nil {
				v = newView("a", resp, v)
				full++
			}
			for _, node := range others {
				g.exchange(request{Node: node}, term, now)
			}
		}
		return full
	}
	want := func(when string, others int) {
		t.Helper()
		if len(v.others) != others {
			t.Errorf("%s, node a knows %d others, want %d", when, len(v.others), others)
		}
	}
	run(lifetime, "b", "c")
	if full := run(time.Minute, "b", "c"); full > 0 {
		t.Errorf("%d responses repeated unchanged reports", full)
	}
	now = now.Add(time.Minute)
	run(interval, "b", "c")
	want("after the leader was frozen", 2)
	run(lifetime+interval, "b")
	want("after a crash", 1)
	term++
	run(interval)
	want("just after an election", 1)
	run(warmUp)
	want("after a crash of the leader", 0)
}
