package expr

import (
	"errors"
	"slices"

	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
)

var (
	errMissingOperand = attr.Invalidf("The provided expression refers to an attribute that does not exist in the item")
	errOperandType    = attr.Invalidf("An operand in the update expression has an incorrect data type")
	errLegacyType     = attr.Invalidf("Type mismatch for attribute to update")
	errUpdatePath     = attr.Invalidf("The document path provided in the update expression is invalid for update")
	errUpdateSize     = attr.Invalidf("Item size to update has exceeded the maximum allowed size")
	errUpdateDepth    = attr.Invalidf("Nesting Levels have exceeded supported limits")
)

type verb string

const (
	verbSet    verb = "SET"
	verbRemove verb = "REMOVE"
	verbAdd    verb = "ADD"
	verbDelete verb = "DELETE"
)

type action struct {
	verb    verb
	target  path
	operand *node // nil for REMOVE
}

// Update is a set of changes to an item. A nil Update changes nothing.
type Update struct {
	actions []action
	targets pathTree
	legacy  bool
}

// Attributes returns the top-level attributes that the update writes or removes.
func (u *Update) Attributes() []string {
	if u == nil {
		return nil
	}
	return u.targets.names()
}

// CreatesItem reports whether the update creates an item that does not exist. An update that only
// removes attributes or set members does not.
func (u *Update) CreatesItem() bool {
	return u == nil || slices.ContainsFunc(u.actions, func(a action) bool { return a.verb == verbSet || a.verb == verbAdd })
}

// Updated returns the parts of an item that the update names. It yields UPDATED_OLD for the old item
// and UPDATED_NEW for the new one.
func (u *Update) Updated(item attr.Item) attr.Item {
	if u == nil {
		return nil
	}
	return u.targets.projectFields(item)
}

// Apply returns the updated item. To create an item, pass its key.
//
// Every action is evaluated against the old item before any is applied. Targets do not overlap, so
// all results end up in the new item, and evaluation can stop as soon as they exceed the size limit.
func (u *Update) Apply(old attr.Item) (attr.Item, error) {
	if u == nil {
		return old, nil
	}
	w := rewriter{results: make([]attr.Value, len(u.actions))}
	total, source := 0, &document{attributes: old}
	for i, a := range u.actions {
		v, err := a.result(source)
		switch total += v.Size(); {
		case u.legacy && errors.Is(err, errOperandType):
			return nil, errLegacyType
		case err != nil:
			return nil, err
		case total > attr.MaxItemSize:
			return nil, errUpdateSize
		case len(a.target)-1+v.Depth() > attr.MaxDepth:
			return nil, errUpdateDepth
		}
		w.results[i] = v
	}
	switch item := w.fields(&u.targets, old); {
	case w.err != nil:
		return nil, w.err
	case item.Size() > attr.MaxItemSize:
		return nil, errUpdateSize
	default:
		return item, nil
	}
}

// result returns the new value of the action's target. An absent value removes the target.
func (a action) result(old *document) (attr.Value, error) {
	switch a.verb {
	case verbRemove:
		return attr.Value{}, nil
	case verbSet:
		return a.operand.compute(old)
	}
	switch current, operand := a.target.get(old), a.operand.value; {
	case !current.Exists() && a.verb == verbAdd:
		return operand, nil
	case !current.Exists():
		return current, nil
	case current.Type() != operand.Type():
		return attr.Value{}, errOperandType
	case a.verb == verbDelete:
		return attr.Difference(current, operand), nil
	case operand.Type() == attr.N:
		return attr.Add(current, operand)
	case operand.Type() == attr.L: // only in AttributeUpdates
		return attr.Concat(current, operand), nil
	default:
		return attr.Union(current, operand), nil
	}
}

// choose replaces if_not_exists by the operand that it selects.
func (n *node) choose(item *document) *node {
	for ; n.op == opIfNotExists; n = n.args[1] {
		if n.args[0].read(item).Exists() {
			return n.args[0]
		}
	}
	return n
}

// compute evaluates the right-hand side of a SET action.
func (n *node) compute(item *document) (attr.Value, error) {
	switch n = n.choose(item); n.op {
	case opPlus, opMinus:
		return n.arithmetic(item)
	case opListAppend:
		var c concatenation
		if err := c.add(n, item); err != nil {
			return attr.Value{}, err
		}
		return attr.Concat(c.lists...), nil
	}
	if v := n.read(item); v.Exists() {
		return v, nil
	}
	return attr.Value{}, errMissingOperand
}

func (n *node) arithmetic(item *document) (attr.Value, error) {
	a, err := n.args[0].computeAs(attr.N, item)
	if err != nil {
		return attr.Value{}, err
	}
	b, err := n.args[1].computeAs(attr.N, item)
	if err != nil {
		return attr.Value{}, err
	}
	if n.op == opMinus {
		return attr.Subtract(a, b)
	}
	return attr.Add(a, b)
}

func (n *node) computeAs(t attr.Type, item *document) (attr.Value, error) {
	v, err := n.compute(item)
	if err == nil && v.Type() != t {
		return attr.Value{}, errOperandType
	}
	return v, err
}

// concatenation collects the operands of nested list_append calls, so that nothing is copied before
// the total size is known to be acceptable.
type concatenation struct {
	lists []attr.Value
	size  int // of their elements
}

var emptyListSize = attr.Concat().Size()

func (c *concatenation) add(n *node, item *document) error {
	if n = n.choose(item); n.op == opListAppend {
		if err := c.add(n.args[0], item); err != nil {
			return err
		}
		return c.add(n.args[1], item)
	}
	list, err := n.computeAs(attr.L, item)
	if err != nil {
		return err
	}
	if c.size += list.Size() - emptyListSize; c.size > attr.MaxItemSize {
		return errUpdateSize
	}
	c.lists = append(c.lists, list)
	return nil
}

// rewriter copies an item, replacing each target by the result of its action.
type rewriter struct {
	results []attr.Value
	added   int // the total length of the names written, which placeholders can make large
	err     error
}

// fields merges the sorted children of t into the sorted fields of an item or map.
func (w *rewriter) fields(t *pathTree, old attr.Item) attr.Item {
	merged := make(attr.Item, 0, len(old)+len(t.children))
	for _, child := range t.children {
		i, found := old.Find(child.name)
		merged, old = append(merged, old[:i]...), old[i:]
		var v attr.Value
		if found {
			v, old = old[0].Value, old[1:]
		}
		if v = w.value(child, v); !v.Exists() {
			continue
		}
		if w.added += len(child.name); w.added > attr.MaxItemSize {
			w.err = errUpdateSize
			return nil
		}
		merged = append(merged, attr.Field{Name: child.name, Value: v})
	}
	return append(merged, old...)
}

func (w *rewriter) value(t *pathTree, old attr.Value) attr.Value {
	switch {
	case t.isLeaf():
		return w.results[t.action]
	case old.Type() != t.children[0].container():
		w.err = errUpdatePath
		return attr.Value{}
	case old.Type() == attr.M:
		return attr.Map(w.fields(t, old.Fields()))
	}
	var list attr.ListBuilder
	t.eachElement(old, func(child *pathTree, element attr.Value) {
		if child != nil {
			element = w.value(child, element)
		}
		list.Append(element)
	})
	return list.Value()
}
