// Package links records which nodes of a cluster can call which, and which nodes are slow.
//
// Each node describes itself in a Report, and holds the reports of all members in a Table. Nodes
// exchange their tables when they probe each other (package peer). That needs no leader, and it also
// reaches a node that can only call or only be called. A View of the table ranks the nodes as leaders.
//
// The table affects only availability. A wrong or outdated one can misplace a leader or a relay, but
// cannot lose or repeat a write.
package links

import (
	"encoding/binary"
	"hash/fnv"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
)

// Report is what a node says about itself. The JSON names are wire format. Its slices are never
// modified in place.
type Report struct {
	Node string `json:"node"`
	// Seq orders the reports of one node. Only that node raises it.
	Seq uint64 `json:"seq"`
	// Broken lists the nodes that it cannot call directly, sorted by ID.
	Broken []Link `json:"broken,omitempty"`
	// Slow is set while its disk or its links are much slower than those of its peers.
	Slow bool `json:"slow,omitempty"`
	// Unserved lists the groups whose leader it cannot call, in order. It is kept only while
	// View.Partial is true.
	Unserved []uint32 `json:"unserved,omitempty"`
}

// Link is a broken link from the reporting node.
type Link struct {
	To string `json:"to"`
	// Via is the node that relays the calls, or "" if there is no route.
	Via string `json:"via,omitempty"`
	// Confirmed is set once the target is known to run, or all nodes have had time to notice that it
	// does not. Until then, the link says nothing against the reporting node.
	Confirmed bool `json:"confirmed,omitempty"`
}

func (r Report) sameContent(other Report) bool {
	return r.Slow == other.Slow && slices.Equal(r.Broken, other.Broken) && slices.Equal(r.Unserved, other.Unserved)
}

// Table holds the newest known report of each member. It is safe for concurrent use. The zero value
// is empty, and ignores all reports until SetMembers is called.
type Table struct {
	mu      sync.Mutex
	self    string
	members []string
	voters  []string
	reports map[string]Report
	view    atomic.Pointer[View]
}

// SetMembers names this node, all members in order, and the voters of the metadata group. It drops the
// reports of other nodes.
func (t *Table) SetMembers(self string, members, voters []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.self == self && slices.Equal(t.members, members) && slices.Equal(t.voters, voters) {
		return
	}
	if t.reports == nil {
		t.reports = map[string]Report{self: {Node: self, Seq: 1}}
	}
	t.self, t.members, t.voters = self, members, voters
	maps.DeleteFunc(t.reports, func(node string, _ Report) bool { return node != self && !slices.Contains(members, node) })
	t.publish()
}

// Update changes this node's report.
func (t *Table) Update(change func(*Report)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	old, ok := t.reports[t.self]
	own := old
	change(&own)
	if ok && !own.sameContent(old) {
		own.Seq++
		t.reports[t.self] = own
		t.publish()
	}
}

// Merge keeps the newer report of each member.
func (t *Table) Merge(reports []Report) {
	t.mu.Lock()
	defer t.mu.Unlock()
	changed := false
	for _, r := range reports {
		known := t.reports[r.Node]
		switch {
		case !slices.Contains(t.members, r.Node) || r.Seq < known.Seq:
		case r.Node == t.self:
			// An earlier process of this node wrote it. The current report must replace it everywhere.
			if r.Seq > known.Seq || !r.sameContent(known) {
				known.Seq = r.Seq + 1
				t.reports[r.Node], changed = known, true
			}
		case r.Seq > known.Seq:
			t.reports[r.Node], changed = r, true
		}
	}
	if changed {
		t.publish()
	}
}

// View returns the table as it is now.
func (t *Table) View() *View {
	if v := t.view.Load(); v != nil {
		return v
	}
	return &View{}
}

// publish replaces the view. The caller holds t.mu.
func (t *Table) publish() { t.view.Store(newView(t.members, t.voters, maps.Clone(t.reports))) }

// digest covers the reports' content too, because a restarted node can reuse a sequence number.
func digest(reports []Report) uint64 {
	var b []byte
	flag := func(set bool) {
		if b = append(b, 0); set {
			b[len(b)-1] = 1
		}
	}
	for _, r := range reports {
		b = binary.AppendUvarint(append(b, r.Node...), r.Seq)
		flag(r.Slow)
		for _, l := range r.Broken {
			b = append(append(b, l.To...), l.Via...)
			flag(l.Confirmed)
		}
		for _, group := range r.Unserved {
			b = binary.AppendUvarint(b, uint64(group))
		}
	}
	h := fnv.New64a()
	_, _ = h.Write(b) // never fails
	return h.Sum64()
}
