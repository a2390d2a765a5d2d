package links

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// viewOf returns the view of nodes a, b, c and so on. "a>b" is a confirmed link without a route, "a>b/c"
// one that c relays, and "a>b?" one that is not confirmed.
func viewOf(size int, broken ...string) *View {
	members, reports := strings.Split("abcdefg"[:size], ""), map[string]Report{}
	for _, node := range members {
		r := Report{Node: node, Seq: 1}
		for _, text := range broken {
			if text[:1] == node {
				_, via, _ := strings.Cut(text, "/")
				r.Broken = append(r.Broken, Link{To: text[2:3], Via: via, Confirmed: !strings.HasSuffix(text, "?")})
			}
		}
		reports[node] = r
	}
	return newView(members, members[:min(size, 5)], reports)
}

var zoneFirewall = strings.Fields("a>d a>e a>f a>g b>d b>e b>f b>g c>d c>e c>f c>g")

func TestAvoidedNodes(t *testing.T) {
	for _, c := range []struct {
		name, want string
		view       *View
	}{
		{"healthy", "", viewOf(3)},
		{"the first node notices that another is down", "c", viewOf(3, "a>c?")},
		{"a zone with most nodes cannot be called from the one with most voters", "defg", viewOf(7, zoneFirewall...)},
		{"a node is down or firewalled", "c", viewOf(3, "a>c", "b>c")},
		{"two of five are down", "de", viewOf(5, "a>d", "a>e", "b>d", "b>e", "c>d", "c>e")},
		{"a node cannot dial", "a", viewOf(3, "a>b", "a>c")},
		{"one link is relayed", "ab", viewOf(3, "a>b/c")},
		{"a node can dial only one other", "a", viewOf(5, "a>b/e", "a>c/e", "a>d/e")},
		{"all nodes are equally bad", "", viewOf(3, "a>b/c", "b>c/a", "c>a/b")},
	} {
		if got := strings.Join(slices.DeleteFunc(slices.Clone(c.view.members), func(n string) bool { return !c.view.Avoided(n) }), ""); got != c.want {
			t.Errorf("%s: %q are avoided, want %q", c.name, got, c.want)
		}
	}
}

// Nodes of an older release send no report. A node that is down must not count against the one that does.
func TestOnlyReporterIsNotBlamedForANodeThatIsDown(t *testing.T) {
	all := []string{"a", "b", "c"}
	v := newView(all, all, map[string]Report{"a": {Node: "a", Broken: []Link{{To: "c", Confirmed: true}}}})
	if v.Avoided("a") || !v.Avoided("c") || v.Partial() {
		t.Errorf("the ranks are %v", v.ranks)
	}
}

func TestNodeThatCannotDialDoesNotDiscreditTheOnlyOtherReporter(t *testing.T) {
	all, reports := []string{"a", "b", "c"}, viewOf(3, "a>b", "a>c").reports
	delete(reports, "c")
	if v := newView(all, all, reports); !v.Avoided("a") || v.Avoided("b") || v.Avoided("c") {
		t.Errorf("the ranks are %v", v.ranks)
	}
}

func TestSuccessorsCanWinAnElection(t *testing.T) {
	v := viewOf(5, "b>c", "b>d", "b>e", "a>c", "d>a/e", "d>c/e")
	if got := v.Group(v.members).Successors("a"); !slices.Equal(got, []string{"e", "d"}) {
		t.Errorf("got %v", got)
	}
}

// The first voter strands a node, and reaches only voters that are cut off from most voters of the metadata.
func TestLeadershipPassesToAVoterThatIsGone(t *testing.T) {
	for _, c := range []struct{ voters, leaders, broken string }{
		{"def", "edf", "a>f/b a>g/b b>d/a c>d/a c>e/a c>f/b c>g/b d>a d>b/f d>c d>e d>g/f e>b/a e>c/a e>d/a e>f f>a/b f>c/b f>e/b g>b/a g>d/a g>e/a g>f"},
		{"afg", "fag", "a>b a>c a>d a>e/g a>f/g b>g/a c>d/b c>g/a d>a/c d>b/c d>g e>g/a f>a/e f>b/e f>c/d f>g g>b/e g>c/e g>d/e"},
		{"efg", "fe", "a>e a>f a>g/b b>a/c b>d/c b>e/g b>f c>b/a c>e c>f c>g d>e d>f d>g/b e>a/c e>b/g e>d/c e>f f>b/a f>d/a f>e/g g>a g>c/b g>d g>f"},
	} {
		g, got := viewOf(7, strings.Fields(c.broken)...).Group(strings.Split(c.voters, "")), c.leaders[:1]
		for better := g.Better(got); len(better) > 0; better = g.Better(better[0]) {
			got += better[0]
		}
		if got != c.leaders {
			t.Errorf("the leaders are %q, want %q", got, c.leaders)
		}
	}
}

// Whichever voter leads at first, yielding ends at one that every node which is owed service can call,
// and that can call it. The simulation checks this with whole nodes, but with few patterns of five.
func TestYieldingEndsAtALeaderForEveryNodeThatIsOwed(t *testing.T) {
	rng, owed := testenv.Rand(t), 0
	for range testenv.Size(3000, 300_000) {
		size, share := 3+rng.IntN(5), rng.Float64()*0.6
		members, cut := strings.Split("abcdefg"[:size], ""), map[pair]bool{}
		for _, a := range members {
			for _, b := range members {
				cut[pair{a, b}] = a != b && rng.Float64() < share
			}
		}
		var broken []string
		for _, a := range members {
			for _, b := range members {
				switch relay := slices.IndexFunc(members, func(r string) bool { return !cut[pair{a, r}] && !cut[pair{r, b}] }); {
				case !cut[pair{a, b}]:
				case relay >= 0:
					broken = append(broken, a+">"+b+"/"+members[relay])
				default:
					broken = append(broken, a+">"+b)
				}
			}
		}
		v := viewOf(size, broken...)
		rng.Shuffle(size, reflect.Swapper(members))
		g := v.Group(members[:3])
		for _, leader := range g.voters {
			if !majority(g.voters, func(voter string) bool { return v.Reaches(leader, voter) }) {
				continue
			}
			for better := g.Better(leader); len(better) > 0; better = g.Better(leader) {
				leader = better[0]
			}
			for _, node := range g.owed {
				if owed++; !v.connected(node, leader) {
					t.Fatalf("with %v, node %s keeps the group %v, which node %s cannot serve", broken, leader, g.voters, node)
				}
			}
		}
	}
	if owed == 0 {
		t.Error("no node was owed service")
	}
}

func TestServesMoreNeedsAStrictSuperset(t *testing.T) {
	all := strings.Split("abcde", "")
	for _, c := range []struct {
		a, b []uint32
		want string
	}{
		{[]uint32{1, 2}, []uint32{2}, "b"},
		{[]uint32{1, 2}, []uint32{1, 2}, ""},
		{[]uint32{1, 2}, []uint32{3}, ""},
	} {
		reports := viewOf(5, "a>b", "a>c", "b>c", "d>c", "e>c").reports // c is gone, and its empty report must not count
		reports["d"], reports["e"] = Report{Node: "d", Broken: reports["d"].Broken, Unserved: c.a}, Report{Node: "e", Broken: reports["e"].Broken, Unserved: c.a}
		reports["a"], reports["b"] = Report{Node: "a", Broken: reports["a"].Broken, Unserved: c.a}, Report{Node: "b", Broken: reports["b"].Broken, Unserved: c.b}
		if got := newView(all, all, reports).ServesMore("a"); got != c.want {
			t.Errorf("a lacks %v and b lacks %v: got %q, want %q", c.a, c.b, got, c.want)
		}
	}
}

func TestRestartedNodeReplacesItsReport(t *testing.T) {
	members := []string{"a", "b"}
	var before, after, other Table
	before.SetMembers("a", members, members)
	after.SetMembers("a", members, members)
	other.SetMembers("b", members, members)
	before.Update(func(r *Report) { r.Slow = true })
	after.Update(func(r *Report) { r.Unserved = []uint32{1} }) // reaches the same sequence number
	other.Merge(append(before.View().Reports(), Report{Node: "removed", Seq: 9}))

	after.Merge(other.View().Reports())
	other.Merge(after.View().Reports())
	if v := other.View(); v.Rank("a").Slow || len(v.Reports()) != 2 || v.Digest() != after.View().Digest() {
		t.Errorf("the other node has %+v, and the restarted one %+v", v.Reports(), after.View().Reports())
	}
}

// meterRun feeds a Meter twice a second.
type meterRun struct {
	Meter
	now time.Time
}

// run returns how long the node was slow during d.
func (m *meterRun) run(d, own time.Duration, peers ...time.Duration) (slow time.Duration) {
	const step = 500 * time.Millisecond
	for range d / step {
		m.now = m.now.Add(step)
		m.Synced(own)
		for i, theirs := range peers {
			m.Probed(m.now, string(rune('a'+i)), time.Millisecond, Latencies{Sync: theirs, RoundTrip: time.Millisecond})
		}
		if m.Judge(m.now) {
			slow += step
		}
	}
	return slow
}

func TestOnlyAnOutlierIsSlow(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name  string
		own   time.Duration
		peers []time.Duration
		slow  bool
	}{
		{"one slow disk", 100 * ms, []time.Duration{2 * ms, 3 * ms}, true},
		{"two slow disks of five", 100 * ms, []time.Duration{2 * ms, 3 * ms, ms, 100 * ms}, true},
		{"slower, but fast enough", 30 * ms, []time.Duration{ms, ms}, false},
		{"a saturated cluster", 400 * ms, []time.Duration{100 * ms, 50 * ms}, false},
		{"one saturated group among idle nodes", 200 * ms, []time.Duration{ms, ms, ms, 150 * ms, 100 * ms}, false},
		{"peers of an older release", 200 * ms, []time.Duration{0, 0}, false},
	} {
		m := meterRun{now: time.Unix(1, 0)}
		if slow := m.run(10*time.Minute, c.own, c.peers...); slow > 0 != c.slow {
			t.Errorf("%s: slow for %v", c.name, slow)
		}
	}
}

func TestStallIsNotSlow(t *testing.T) {
	m := meterRun{now: time.Unix(1, 0)}
	for range 10 {
		if slow := m.run(20*time.Second, time.Millisecond, time.Millisecond) + m.run(8*time.Second, time.Second, time.Millisecond); slow > 0 {
			t.Fatalf("slow for %v", slow)
		}
	}
}

// A node that is slow only while it leads gets leadership back ever more rarely.
func TestProbationDoubles(t *testing.T) {
	m := meterRun{now: time.Unix(1, 0)}
	for _, minutes := range []time.Duration{1, 2, 4, 8, 16, 32, 32} {
		m.run(20*time.Second, time.Second, time.Millisecond)
		want := minutes * time.Minute
		if slow := m.run(want+time.Minute, time.Millisecond, time.Millisecond); slow < want || slow > want+10*time.Second {
			t.Errorf("slow for another %v, want %v", slow, want)
		}
	}
}
