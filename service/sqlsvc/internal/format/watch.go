package format

import (
	"strings"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// watcher reports what the columns of an inferred schema miss in the objects at one path.
type watcher struct {
	losses *value.Losses
	path   string
	// inArray means that the schema has only the members that the code names. Then only their other
	// spellings are worth reporting.
	inArray bool
}

// watchMembers makes the Decoder report the members that the schema lacks.
func (d *Decoder) watchMembers() {
	m, whole := d.json, map[*token]bool{}
	for _, c := range d.columns {
		whole[c.source] = true
	}
	var watch func(n *node, w watcher)
	watch = func(n *node, w watcher) {
		if whole[&n.token] { // a column has the object as text, so nothing is lost
			return
		}
		if n.watcher = &w; n != &m.root && n.members != nil && !w.inArray {
			m.flattened = append(m.flattened, n)
		}
		for key, child := range n.members {
			watch(child, watcher{w.losses, memberPath(w.path, key), w.inArray})
		}
	}
	if m.root.members == nil { // the sample had only arrays, so every member of an object is unknown
		m.root.members = map[string]*node{}
	}
	watch(&m.root, watcher{losses: &d.losses, path: "$"})
	if m.expanded != nil {
		watch(&m.element, watcher{&d.losses, m.expandedPath + "[0:]", true})
	}
}

// unknownMember reports a key of the object at n that no path selects.
func (w *watcher) unknownMember(n *node, key string) {
	if w.losses.IgnoredIsFull() {
		return
	}
	report := !w.inArray
	if w.inArray {
		for known := range n.members {
			report = report || strings.EqualFold(known, key)
		}
	}
	if report {
		w.losses.Ignore(memberPath(w.path, key[:min(len(key), maxKeyBytes)]))
	}
}

// unknownElement reports a position that no path selects in an array that is read by position.
func (w *watcher) unknownElement(index int) {
	if !w.inArray && !w.losses.IgnoredIsFull() {
		w.losses.Ignore(step{index: index}.below(w.path))
	}
}

// checkFlattened reports the values of the last document that stand where the sample had objects.
func (m *jsonMapping) checkFlattened() {
	for _, n := range m.flattened {
		if n.token.kind != tokenNull && n.token.kind != tokenObject {
			n.watcher.losses.Ignore(n.watcher.path)
		}
		n.token.kind = tokenNull
	}
}
