package consumergroup

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// world is a group with members that keep to the protocol, and the store of its leases.
type world struct {
	t      *rapid.T
	g      *Group
	now    time.Duration
	shards []Shard
	stored map[uint32]Lease
	epoch  uint64
	joined map[string]map[uint32]uint64 // member -> what it works on
}

const session = 10 * time.Second

func (w *world) member(id string) Member { return Member{ID: id, Session: session} }

// beat is one heartbeat: what a coordinator does with it.
func (w *world) beat(id string) {
	held := []Held{}
	for s, e := range w.joined[id] {
		held = append(held, Held{s, e})
	}
	w.g.Join(w.member(id), w.now)
	for _, shard := range w.g.Holds(id, held, w.now) {
		if w.stored[shard].Finished {
			w.g.Learn(w.stored[shard], true)
		}
	}
	w.g.Expire(w.now)
	duty := w.g.For(id, w.now)
	work := map[uint32]uint64{}
	for _, l := range duty.Keep {
		work[l.Shard] = l.Epoch
	}
	for _, h := range duty.Take {
		w.epoch++
		if w.stored[h.Shard].Epoch != h.Epoch {
			w.t.Fatalf("shard %d is leased by epoch %d, it has %d", h.Shard, h.Epoch, w.stored[h.Shard].Epoch)
		}
		l := Lease{Shard: h.Shard, Epoch: w.epoch, Owner: id}
		w.stored[h.Shard] = l
		w.g.Learn(l, true)
		work[h.Shard] = l.Epoch
	}
	w.joined[id] = work
}

// finish has a member come to the end of a shard.
func (w *world) finish(id string, shard uint32) {
	l := w.stored[shard]
	l.Finished, l.Owner = true, ""
	w.stored[shard] = l
	delete(w.joined[id], shard)
}

func (w *world) split(index int) {
	next := uint32(len(w.shards))
	parent := []uint32{w.shards[index].Index}
	w.shards = append(w.shards, Shard{Index: next, Parents: parent}, Shard{Index: next + 1, Parents: parent})
	w.g.SetShards(w.shards)
}

// check looks at what the members work on at the moment.
func (w *world) check() {
	by := map[uint32]string{}
	for id, work := range w.joined {
		for shard := range work {
			if other, twice := by[shard]; twice {
				w.t.Fatalf("%s and %s both read shard %d", id, other, shard)
			}
			by[shard] = id
			for _, p := range w.shards[shard].Parents {
				if !w.stored[p].Finished {
					w.t.Fatalf("%s reads shard %d before its parent %d is finished", id, shard, p)
				}
			}
		}
	}
}

func (w *world) anyone(what string) string {
	return rapid.SampledFrom(slices.Sorted(maps.Keys(w.joined))).Draw(w.t, what)
}

func (w *world) step() {
	t := w.t
	w.now += time.Duration(rapid.IntRange(0, 500).Draw(t, "ms")) * time.Millisecond
	for id := range w.joined { // nobody is silent for long
		w.g.Heard(id, w.now)
	}
	switch rapid.IntRange(0, 9).Draw(t, "what") {
	case 0:
		id := fmt.Sprint("m", rapid.IntRange(0, 6).Draw(t, "new"))
		if w.joined[id] == nil {
			w.joined[id] = map[uint32]uint64{}
		}
		w.beat(id)
	case 1:
		if len(w.joined) > 1 {
			id := w.anyone("leaves")
			w.g.Leave(id)
			delete(w.joined, id)
		}
	case 2:
		id := w.anyone("finishes")
		for _, shard := range slices.Sorted(maps.Keys(w.joined[id])) {
			if len(w.shards) < 20 && !slices.ContainsFunc(w.shards, func(s Shard) bool { return slices.Contains(s.Parents, shard) }) {
				w.split(int(shard))
				w.finish(id, shard)
				break
			}
		}
	case 3: // another coordinator
		w.g = New()
		for id := range w.joined {
			w.g.Join(w.member(id), w.now)
		}
		w.g.SetShards(w.shards)
		for _, l := range w.stored {
			w.g.Learn(l, true)
		}
	default:
		w.beat(w.anyone("beats"))
	}
}

// Whoever joins, leaves and finishes when: no shard has two readers, none comes before its
// parents, and when nothing changes any more all are read, evenly.
func TestGroup(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := &world{t: t, g: New(), stored: map[uint32]Lease{}, joined: map[string]map[uint32]uint64{"m0": {}}}
		for i := range uint32(rapid.IntRange(1, 6).Draw(t, "shards")) {
			w.shards = append(w.shards, Shard{Index: i})
			w.stored[i] = Lease{Shard: i}
		}
		w.g.SetShards(w.shards)
		for range rapid.IntRange(0, 60).Draw(t, "steps") {
			w.step()
			w.check()
		}
		for range 4 {
			for _, id := range slices.Sorted(maps.Keys(w.joined)) {
				w.beat(id)
				w.check()
			}
		}
		read, least, most := 0, len(w.shards), 0
		for _, work := range w.joined {
			read, least, most = read+len(work), min(least, len(work)), max(most, len(work))
		}
		open := 0
		for _, s := range w.shards {
			if w.g.Ready(s.Index) {
				open++
			}
		}
		if read != open || most-least > 1 {
			t.Fatalf("%d shards of %d are read, %d to %d by a member: %v", read, open, least, most, w.joined)
		}
	})
}

func TestSilentMembersLoseTheirShards(t *testing.T) {
	g := New()
	g.SetShards([]Shard{{Index: 0}, {Index: 1}})
	g.Join(Member{ID: "a", Session: session}, 0)
	g.Learn(Lease{Shard: 0, Epoch: 1, Owner: "a"}, true)
	g.Learn(Lease{Shard: 1, Epoch: 2, Owner: "a"}, true)
	g.Join(Member{ID: "b", Session: session}, session)
	if d := g.For("b", session); len(d.Take) != 0 || !d.Waiting {
		t.Fatalf("b may begin with %+v while a has it", d)
	}
	if g.Expire(session) {
		t.Fatal("a expires in its session")
	}
	if !g.Expire(session + 1) {
		t.Fatal("a does not expire after its session")
	}
	if d := g.For("b", session+1); len(d.Take) != 2 || d.Waiting {
		t.Fatalf("after a has died b gets %+v", d)
	}
}

// A member that lives, but does not give back what it should, loses it after a session.
func TestStallingMembersLoseWhatTheyShouldGiveBack(t *testing.T) {
	g := New()
	g.SetShards([]Shard{{Index: 0}, {Index: 1}})
	held := []Held{{0, 1}, {1, 2}}
	g.Join(Member{ID: "a", Session: session}, 0)
	g.Learn(Lease{Shard: 0, Epoch: 1, Owner: "a"}, true)
	g.Learn(Lease{Shard: 1, Epoch: 2, Owner: "a"}, true)
	g.Join(Member{ID: "b", Session: session}, 0)
	if d := g.For("a", 1); len(d.Keep) != 1 || d.Keep[0].Shard != 0 {
		t.Fatalf("a is to keep %+v", d)
	}
	if back := g.Holds("a", held, session); len(back) != 0 || !g.For("b", session).Waiting {
		t.Fatalf("%v are taken from a before a session has passed", back)
	}
	if back := g.Holds("a", held, session+2); !slices.Equal(back, []uint32{1}) {
		t.Fatalf("%v are taken from a", back)
	}
	if d := g.For("b", session+2); !slices.Equal(d.Take, []Held{{1, 2}}) {
		t.Fatalf("b gets %+v", d)
	}
}

// A shard that was reset stays with its member, who hears of the new lease.
func TestResetLeaseIsTold(t *testing.T) {
	g := New()
	g.SetShards([]Shard{{Index: 0}})
	g.Join(Member{ID: "a", Session: session}, 0)
	g.Learn(Lease{Shard: 0, Epoch: 1, Owner: "a"}, true)
	g.Learn(Lease{Shard: 0, Epoch: 2, Owner: "a", Next: 7}, false)
	if back := g.Holds("a", []Held{{0, 1}}, 1); len(back) != 0 {
		t.Fatalf("%v came back", back)
	}
	if d := g.For("a", 1); len(d.Keep) != 1 || d.Keep[0].Epoch != 2 || d.Keep[0].Next != 7 {
		t.Fatalf("a hears of %+v", d)
	}
	if back := g.Holds("a", []Held{{0, 1}}, 2); len(back) != 1 {
		t.Fatal("a member that stays with the old lease keeps the new one")
	}
}

// What has expired counts as finished, once nobody reads it any more.
func TestExpiredParents(t *testing.T) {
	g := New()
	g.Join(Member{ID: "a", Session: session}, 0)
	g.SetShards([]Shard{{Index: 0}, {Index: 1, Parents: []uint32{0}}})
	g.Learn(Lease{Shard: 0, Epoch: 1, Owner: "a"}, true)
	g.SetShards([]Shard{{Index: 0, Expired: true}, {Index: 1, Parents: []uint32{0}}})
	if d := g.For("a", 0); len(d.Take)+len(d.Keep) != 0 {
		t.Fatalf("%+v while a has the parent", d)
	}
	g.Holds("a", nil, 1)
	if d := g.For("a", 1); len(d.Take) != 1 || d.Take[0].Shard != 1 {
		t.Fatalf("%+v after the parent has expired", d)
	}
	g.SetShards([]Shard{{Index: 1, Parents: []uint32{0}}})
	if !g.Ready(1) {
		t.Fatal("a child waits for a parent that is no more")
	}
}

// A member that holds an expired shard may still have records of it, so its grandchild must wait too.
func TestAShardWaitsForAnExpiredGrandparent(t *testing.T) {
	grandchild, running := Shard{Index: 2, Parents: []uint32{1}}, Shard{Index: 4, Parents: []uint32{3}}
	for name, later := range map[string][]Shard{
		"expired":   {{Index: 0, Expired: true}, {Index: 1, Parents: []uint32{0}, Expired: true}, grandchild, running},
		"forgotten": {grandchild, running},
	} {
		g := New()
		g.Join(Member{ID: "a", Session: session}, 0)
		g.SetShards([]Shard{{Index: 0}, {Index: 1, Parents: []uint32{0}}, grandchild, running})
		g.Learn(Lease{Shard: 0, Epoch: 1, Owner: "a"}, true)
		g.Learn(Lease{Shard: 4, Epoch: 1, Owner: "a"}, true)
		g.SetShards(later)
		if d := g.For("a", 0); len(d.Take) != 0 || g.Ready(2) || len(d.Keep) != 1 || d.Keep[0].Shard != 4 {
			t.Errorf("%s: while the member holds the grandparent, it gets %+v; it should only keep shard 4", name, d)
		}
		g.Holds("a", []Held{{4, 1}}, 1)
		if d := g.For("a", 1); len(d.Take) != 1 || d.Take[0].Shard != 2 {
			t.Errorf("%s: after the member has released the grandparent, it gets %+v; it should take shard 2", name, d)
		}
	}
}

// A member keeps a revoked shard for its release timeout, also under an epoch from before a reset.
func TestARevokedShardStaysUntilTheReleaseTimeout(t *testing.T) {
	g := New()
	g.SetShards([]Shard{{Index: 0}, {Index: 1}})
	slow := Member{ID: "slow", Session: 10 * time.Second, Release: time.Minute}
	g.Join(slow, 0)
	g.Order("slow", 1)
	g.Join(Member{ID: "slow", Session: slow.Session}, 0) // through a node that drops Release
	g.Join(Member{ID: "other", Session: time.Hour}, 0)
	g.Learn(Lease{Shard: 0, Epoch: 3, Owner: "slow"}, true)
	g.Learn(Lease{Shard: 1, Epoch: 4, Owner: "slow"}, true)
	if d := g.For("slow", 0); len(d.Keep) != 1 {
		t.Fatalf("it keeps %+v", d.Keep)
	}
	beforeReset := []Held{{0, 1}, {1, 2}}
	for at, want := range []int{0, 0, 1} {
		if back := g.Holds("slow", beforeReset, time.Duration(at)*31*time.Second); len(back) != want {
			t.Errorf("after %d s, shards %v are free", at*31, back)
		}
	}
}
