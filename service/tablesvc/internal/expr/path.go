package expr

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
)

// step selects an entry of a map or, if name is empty, an element of a list.
type step struct {
	name  string
	index int
}

// container returns the type that the step applies to.
func (s step) container() attr.Type {
	if s.name == "" {
		return attr.L
	}
	return attr.M
}

// path is a document path. Its first step names an attribute of the item.
type path []step

// document is an item during one evaluation of an expression.
type document struct {
	attributes attr.Item
	finder     attr.Finder
}

// get returns the value at the path, or an absent value.
func (p path) get(item *document) attr.Value {
	v := item.attributes.Get(p[0].name)
	for _, s := range p[1:] {
		if s.container() == attr.L {
			v = item.finder.At(v, s.index)
		} else {
			v = item.finder.Get(v, s.name)
		}
	}
	return v
}

// String formats the path as DynamoDB's errors do: [a, b, [0]].
func (p path) String() string {
	parts := lists.Map(p, func(s step) string { return cmp.Or(s.name, "["+strconv.Itoa(s.index)+"]") })
	return "[" + strings.Join(parts, ", ") + "]"
}

// pathTree is a trie of paths, none of which is a prefix of another. It lets a projection or an
// update visit each map and list once, with every index referring to the original list.
type pathTree struct {
	step
	children []*pathTree // sorted; either all names or all indexes
	first    path        // the first path added through this node
	action   int         // in the leaf of an update: the position of its action
}

func (t *pathTree) isLeaf() bool { return len(t.children) == 0 }

// add inserts a path. If that is impossible, it returns the path in the way and the kind of clash.
func (t *pathTree) add(p path, action int) (other path, clash string) {
	for depth, s := range p {
		if !t.isLeaf() && t.children[0].container() != s.container() {
			return t.first, "conflict"
		}
		i, found := slices.BinarySearchFunc(t.children, s, func(child *pathTree, s step) int {
			return cmp.Or(strings.Compare(child.name, s.name), cmp.Compare(child.index, s.index))
		})
		if !found {
			t.children = slices.Insert(t.children, i, &pathTree{step: s, first: p, action: action})
		}
		if t = t.children[i]; found && (t.isLeaf() || depth == len(p)-1) {
			return t.first, "overlap"
		}
	}
	return nil, ""
}

func (t *pathTree) names() []string {
	return lists.Map(t.children, func(child *pathTree) string { return child.name })
}

// eachElement visits the elements of a list, each with the child that selects it or nil. Then it
// visits the children whose indexes are past the end, with an absent element.
func (t *pathTree) eachElement(list attr.Value, visit func(child *pathTree, element attr.Value)) {
	pending, index := t.children, 0
	for _, element := range list.Children() {
		var child *pathTree
		if len(pending) > 0 && pending[0].index == index {
			child, pending = pending[0], pending[1:]
		}
		visit(child, element)
		index++
	}
	for _, child := range pending {
		visit(child, attr.Value{})
	}
}
