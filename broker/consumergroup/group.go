package consumergroup

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/stream"
)

// Shard is a shard of the stream as the group has to know it.
type Shard struct {
	Index   uint32
	Parents []uint32
	Expired bool // closed for so long that no record is left
}

// Member reads shards for the group.
type Member struct {
	ID, Label string
	Session   time.Duration // how long it may be silent
	Release   time.Duration // how long it may keep a revoked shard, if that is longer than Session
	JoinedMs  int64
	HeardMs   int64 // when it last said something
}

// Lease is what is known of a shard's checkpoint: as it was when the shard was leased,
// or reset.
type Lease struct {
	Shard    uint32
	Epoch    uint64
	Owner    string // "": nobody
	Next     stream.Position
	Finished bool
	Note     []byte
	Unread   bool // the group has no checkpoint, and all records of the shard are meant for it
	// Uncertain is set if Unread is only an estimate, and the shard's expired records may or may not
	// have been meant for the group.
	Uncertain bool
}

// Held names a lease.
type Held struct {
	Shard uint32
	Epoch uint64
}

// Group is a consumer group as its coordinator knows it.
type Group struct {
	members map[string]*member
	shards  map[uint32]Shard
	leases  map[uint32]*lease
	plan    map[string][]uint32 // nil: something has changed
}

type member struct {
	Member
	heard    time.Duration
	sequence uint64 // of its latest heartbeat
	owns     map[uint32]*lease
}

type lease struct {
	Lease
	told   bool          // the owner has heard of it
	called bool          // it is to be given back
	since  time.Duration // it was called
}

// New makes a group without members.
func New() *Group {
	return &Group{members: map[string]*member{}, shards: map[uint32]Shard{}, leases: map[uint32]*lease{}}
}

// SetShards tells which shards the stream has, and answers whether these are others.
func (g *Group) SetShards(shards []Shard) (changed bool) {
	now := make(map[uint32]Shard, len(shards))
	for _, s := range shards {
		now[s.Index] = s
		was, known := g.shards[s.Index]
		changed = changed || !known || was.Expired != s.Expired
	}
	changed = changed || len(now) != len(g.shards)
	if changed {
		g.shards, g.plan = now, nil
	}
	for index, l := range g.leases {
		if _, there := now[index]; !there && l.Owner == "" {
			delete(g.leases, index)
		}
	}
	return changed
}

// Join takes a member in, or hears from one that is. It answers whether it is new.
func (g *Group) Join(m Member, now time.Duration) (joined bool) {
	known := g.members[m.ID]
	if known == nil {
		known = &member{Member: m, owns: map[uint32]*lease{}}
		g.members[m.ID] = known
		g.plan = nil
		joined = true
	}
	m.JoinedMs = known.JoinedMs
	m.Release = max(m.Release, known.Release) // a node of an earlier release forwards heartbeats without it
	known.Member, known.heard = m, max(known.heard, now)
	return joined
}

// Heard notes that a member said something, which is yet to be looked at.
func (g *Group) Heard(id string, now time.Duration) {
	if m := g.members[id]; m != nil {
		m.heard = max(m.heard, now)
	}
}

// Leave forgets a member and answers what it had.
func (g *Group) Leave(id string) (had []Held) {
	m := g.members[id]
	if m == nil {
		return nil
	}
	for _, shard := range slices.Sorted(maps.Keys(m.owns)) {
		had = append(had, Held{shard, m.owns[shard].Epoch})
		g.release(m.owns[shard])
	}
	delete(g.members, id)
	g.plan = nil
	return had
}

// Expire forgets members that have been silent for too long, and answers whether
// there were any.
func (g *Group) Expire(now time.Duration) (expired bool) {
	for id, m := range g.members {
		if now-m.heard > m.Session {
			g.Leave(id)
			expired = true
		}
	}
	return expired
}

func (g *Group) release(l *lease) {
	if m := g.members[l.Owner]; m != nil {
		delete(m.owns, l.Shard)
	}
	l.Owner, l.called = "", false
	g.plan = nil
}

// Order records the sequence number of a member's heartbeat. It returns a positive number for a new or
// unnumbered heartbeat, 0 for a repeated one, and a negative number for one that was overtaken.
func (g *Group) Order(id string, sequence uint64) int {
	m := g.members[id]
	if m == nil || sequence == 0 {
		return 1
	}
	order := cmp.Compare(sequence, m.sequence)
	m.sequence = max(m.sequence, sequence)
	return order
}

// Holds takes the leases that a member still works on. It frees and returns the member's other
// shards, and those that the member has kept too long after they were revoked. If the member numbers
// its heartbeats, a lease with an earlier epoch still holds its shard: after a reset, a handler may be
// running under it.
func (g *Group) Holds(id string, held []Held, now time.Duration) (back []uint32) {
	m := g.members[id]
	if m == nil {
		return nil
	}
	holds := make(map[uint32]bool, len(held))
	for _, h := range held {
		if l := m.owns[h.Shard]; l != nil && (h.Epoch == l.Epoch || m.sequence > 0) {
			holds[h.Shard] = true
		}
	}
	for _, shard := range slices.Sorted(maps.Keys(m.owns)) {
		l := m.owns[shard]
		overdue := l.called && now-l.since > max(m.Session, m.Release)
		if l.told && !holds[shard] || overdue {
			g.release(l)
			back = append(back, shard)
		}
		l.told = true
	}
	return back
}

// Learn takes in what a checkpoint says. told is whether its owner knows of the lease,
// or will by the answer that is being made.
func (g *Group) Learn(now Lease, told bool) {
	l := g.leases[now.Shard]
	if l == nil {
		l = &lease{}
		g.leases[now.Shard] = l
	} else {
		g.release(l)
	}
	*l = lease{Lease: now, told: told}
	if m := g.members[now.Owner]; m != nil && !now.Finished {
		m.owns[now.Shard] = l
	} else {
		l.Owner = ""
	}
	g.plan = nil
}

// Duty is what a member is to read.
type Duty struct {
	Keep    []Lease
	Take    []Held // free shards that are to be leased to it, with the epochs that they have
	Waiting bool   // for shards that others have yet to give back
}

// For tells what a member is to read, and notes what it is thereby told to give back.
func (g *Group) For(id string, now time.Duration) (d Duty) {
	m := g.members[id]
	if m == nil {
		return d
	}
	kept := make(map[uint32]bool, len(m.owns))
	for _, shard := range g.planned()[id] {
		l := g.leases[shard]
		switch {
		case l == nil:
			d.Take = append(d.Take, Held{Shard: shard})
		case l.Owner == "":
			d.Take = append(d.Take, Held{shard, l.Epoch})
		case l.Owner == id:
			l.called = false
			kept[shard] = true
			d.Keep = append(d.Keep, l.Lease)
		default:
			d.Waiting = true
		}
	}
	for shard, l := range m.owns {
		if !kept[shard] && !l.called {
			l.called, l.since = true, now
		}
	}
	return d
}

func (g *Group) planned() map[string][]uint32 {
	if g.plan == nil {
		var ready []uint32
		firstHeld := sync.OnceValue(g.firstHeldExpired)
		for index := range g.shards {
			if g.ready(index, firstHeld) {
				ready = append(ready, index)
			}
		}
		slices.Sort(ready)
		g.plan = Balance(ready, slices.Sorted(maps.Keys(g.members)), g.Owner)
	}
	return g.plan
}

// Ready reports whether a shard has something to read, and its ancestors have nothing more.
func (g *Group) Ready(index uint32) bool { return g.ready(index, g.firstHeldExpired) }

func (g *Group) ready(index uint32, firstHeldExpired func() uint32) bool {
	s, there := g.shards[index]
	if !there || s.Expired || g.finished(index) {
		return false
	}
	if slices.ContainsFunc(s.Parents, func(p uint32) bool { return !g.Done(p) }) {
		return false
	}
	// A parent that has expired unread never waited for its own parents, and a member that still holds one of
	// those may be handling records that it fetched earlier. The stream forgets the lineage of expired shards,
	// so every expired shard with a lower index counts as an ancestor. Such shards are being revoked, which
	// bounds the wait. A shard that has an owner has passed this check, and an unrelated expiry must not stop it.
	return g.Owner(index) != "" || !slices.ContainsFunc(s.Parents, func(p uint32) bool { return !g.finished(p) && firstHeldExpired() < p })
}

// firstHeldExpired returns the lowest index of a shard that has expired and still has an owner, or
// math.MaxUint32 if there is none.
func (g *Group) firstHeldExpired() uint32 {
	first := uint32(math.MaxUint32)
	for _, m := range g.members {
		for index := range m.owns {
			if s, there := g.shards[index]; !there || s.Expired {
				first = min(first, index)
			}
		}
	}
	return first
}

func (g *Group) finished(index uint32) bool {
	l := g.leases[index]
	return l != nil && l.Finished
}

// Done tells whether the group has nothing more to read in a shard, so that it may read its
// children: it has read it, or nothing is left of it.
func (g *Group) Done(index uint32) bool {
	s, there := g.shards[index]
	return g.finished(index) || (!there || s.Expired) && g.Owner(index) == ""
}

// ExpiredParents returns the parents of a shard that have expired and are not known to be finished.
func (g *Group) ExpiredParents(index uint32) (expired []uint32) {
	for _, p := range g.shards[index].Parents {
		if s, there := g.shards[p]; (!there || s.Expired) && !g.finished(p) {
			expired = append(expired, p)
		}
	}
	return expired
}

// Owner is the member that has a shard, "" if there is none.
func (g *Group) Owner(shard uint32) string {
	if l := g.leases[shard]; l != nil {
		return l.Owner
	}
	return ""
}

// Members lists the members by id, with how many shards each has.
func (g *Group) Members() (members []Member, shards []int) {
	for _, id := range slices.Sorted(maps.Keys(g.members)) {
		members = append(members, g.members[id].Member)
		shards = append(shards, len(g.members[id].owns))
	}
	return members, shards
}

// Has tells whether there is such a member.
func (g *Group) Has(id string) bool { return g.members[id] != nil }

// JoinedMs is when a member joined, 0 if it has not.
func (g *Group) JoinedMs(id string) int64 {
	if m := g.members[id]; m != nil {
		return m.JoinedMs
	}
	return 0
}

// Size is how many members there are.
func (g *Group) Size() int { return len(g.members) }
