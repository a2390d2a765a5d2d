package sam

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// node is a value of the template with its path. Its methods report a value of the wrong type as a problem and
// return a zero value, so that one pass finds all problems. Lists of names are separated by white space.
type node struct {
	e     *expansion
	path  []string
	value any // must not be modified
}

// fail reports a problem. The message continues a sentence that starts with the node's name.
func (n node) fail(format string, args ...any) {
	name := n.path
	if len(name) > 3 && name[2] == "Properties" {
		name = name[3:]
	} else if len(name) > 1 && name[0] == "Resources" {
		name = name[1:]
	}
	message := strings.Join(name, ".") + " " + fmt.Sprintf(format, args...)
	reported := slices.ContainsFunc(n.e.problems, func(p Problem) bool { return slices.Equal(p.Path, n.path) })
	if !reported && len(n.e.problems) < maxProblems {
		n.e.problems = append(n.e.problems, Problem{Path: n.path, Message: message})
	}
}

func (n node) child(name string, value any) node {
	return node{n.e, append(slices.Clip(n.path), name), value}
}

func (n node) get(name string) node { return n.child(name, n.object()[name]) }

func (n node) require(name string) node {
	member := n.get(name)
	if member.value == nil {
		member.fail("is required")
	}
	return member
}

func (n node) absent() bool { return n.value == nil || lookup(n.value, "Ref") == "AWS::NoValue" }

func (n node) or(fallback any) any {
	if n.value == nil {
		return fallback
	}
	return n.value
}

func (n node) object() object {
	members, ok := n.value.(object)
	switch {
	case n.absent():
		return nil
	case isIntrinsic(n.value):
		n.fail("must be a mapping; the transform cannot evaluate an intrinsic function here")
		return nil
	case !ok:
		n.fail("must be a mapping")
	}
	return members
}

// members iterates over a mapping in the order of its keys.
func (n node) members() iter.Seq2[string, node] {
	return func(yield func(string, node) bool) {
		for _, name := range slices.Sorted(maps.Keys(n.object())) {
			if n.e.stopped() || !yield(name, n.get(name)) {
				return
			}
		}
	}
}

// items iterates over a list. Any other value counts as a list of one.
func (n node) items() iter.Seq2[int, node] {
	return func(yield func(int, node) bool) {
		items, ok := n.value.(list)
		if !ok && n.value != nil {
			yield(0, n)
		}
		for i, item := range items {
			if n.e.stopped() || !yield(i, n.child(strconv.Itoa(i), item)) {
				return
			}
		}
	}
}

// allow rejects all members but the named ones.
func (n node) allow(names ...string) {
	allowed := strings.Fields(strings.Join(names, " "))
	for name, member := range n.members() {
		if !slices.Contains(allowed, name) {
			member.fail("is not a supported property")
		}
	}
}

// pick returns a new mapping with the named members that are present.
func (n node) pick(names string) object {
	picked, members := object{}, n.object()
	for name := range strings.FieldsSeq(names) {
		set(picked, name, members[name])
	}
	return picked
}

// resolved returns the value, or the parameter's value if the node refers to a known parameter.
func (n node) resolved() any {
	name, _ := lookup(n.value, "Ref").(string)
	if value, ok := n.e.parameters[name]; ok {
		return value
	}
	return n.value
}

// text returns a string on which the expansion depends, or "" if it is absent.
func (n node) text() string {
	text, ok := n.resolved().(string)
	if !ok && !n.absent() {
		n.fail("must be a string, or a Ref to a parameter that has a value and is not NoEcho")
	}
	return text
}

// oneOf returns the name that the node has, in any case, or "" if it is absent.
func (n node) oneOf(names string) string {
	for name := range strings.FieldsSeq(names) {
		if strings.EqualFold(name, n.text()) {
			return name
		}
	}
	if n.value != nil {
		n.fail("must be one of %s", strings.Join(strings.Fields(names), ", "))
	}
	return ""
}

func (n node) isTrue() bool {
	if value, ok := n.value.(bool); ok {
		return value
	}
	return n.oneOf("true false") == "true"
}

// branches returns the arguments of Fn::If.
func (n node) branches() (condition any, yes, no node, ok bool) {
	args, _ := lookup(n.value, "Fn::If").(list)
	if len(args) != 3 {
		return nil, yes, no, false
	}
	call := n.child("Fn::If", args)
	return args[0], call.child("1", args[1]), call.child("2", args[2]), true
}
