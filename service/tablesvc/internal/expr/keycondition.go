package expr

import (
	"slices"

	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
)

// KeyCondition is the key condition of a Query, not yet checked against a key schema.
type KeyCondition struct{ terms []keyTerm }

// keyTerm compares one attribute with constants.
type keyTerm struct {
	name   string
	op     operator
	values []attr.Value
}

func newKeyCondition(root *node) (*KeyCondition, error) {
	k := &KeyCondition{}
	if err := k.add(root); err != nil {
		return nil, err
	}
	if len(k.terms) > 2 {
		return nil, errKeyTermCount
	}
	return k, nil
}

var errKeyTermCount = attr.Invalidf("Conditions can be of length 1 or 2 only")

func (op operator) selectsKeys() bool {
	return op == opBetween || op == opBeginsWith || mirrored[op] != "" && op != opNotEqual
}

func (k *KeyCondition) add(n *node) error {
	if n.op == opAnd {
		if err := k.add(n.args[0]); err != nil {
			return err
		}
		return k.add(n.args[1])
	}
	term, err := newKeyTerm(n.op, n.args)
	if err != nil {
		return err
	}
	if k.term(term.name) != nil {
		return attr.Invalidf("Invalid KeyConditionExpression: KeyConditionExpressions must only contain one condition per key")
	}
	k.terms = append(k.terms, term)
	return nil
}

func newKeyTerm(op operator, args []*node) (keyTerm, error) {
	const invalid = "Invalid condition in KeyConditionExpression: "
	has := func(args []*node, op operator) bool {
		return slices.ContainsFunc(args, func(n *node) bool { return n.op == op })
	}
	if mirrored[op] != "" && args[0].op == opValue {
		op, args = mirrored[op], []*node{args[1], args[0]}
	}
	switch {
	case !op.selectsKeys():
		return keyTerm{}, attr.Invalidf("Invalid operator used in KeyConditionExpression: %s", op)
	case has(args, opSize):
		return keyTerm{}, attr.Invalidf("KeyConditionExpressions cannot contain nested operations")
	case !has(args, opPath):
		return keyTerm{}, attr.Invalidf(invalid + "No key attribute specified")
	case args[0].op != opPath:
		return keyTerm{}, attr.Invalidf(invalid+"%s operator must have the key attribute as its first operand", op)
	case has(args[1:], opPath):
		return keyTerm{}, attr.Invalidf(invalid + "Multiple attribute names used in one condition")
	case len(args[0].path) > 1:
		return keyTerm{}, attr.Invalidf("Invalid KeyConditionExpression: KeyConditionExpressions cannot have conditions on nested attributes")
	}
	values := lists.Map(args[1:], func(arg *node) attr.Value { return arg.value })
	return keyTerm{name: args[0].path[0].name, op: op, values: values}, nil
}

func (k *KeyCondition) term(name string) *keyTerm {
	for i := range k.terms {
		if k.terms[i].name == name {
			return &k.terms[i]
		}
	}
	return nil
}

// KeyAttribute is one element of the key schema of a table or index.
type KeyAttribute struct {
	Name string
	Type attr.Type
}

// Bind checks the condition against a key schema. sort is zero if the schema has no sort key.
func (k *KeyCondition) Bind(hash, sort KeyAttribute) (KeyRange, error) {
	const missed = "Query condition missed key schema element: %s"
	hashTerm, sortTerm := k.term(hash.Name), k.term(sort.Name)
	switch {
	case hashTerm == nil:
		return KeyRange{}, attr.Invalidf(missed, hash.Name)
	case hashTerm.op != opEqual, len(k.terms) > 1 && sort.Name == "":
		return KeyRange{}, attr.Invalidf("Query key condition not supported")
	case len(k.terms) > 1 && sortTerm == nil:
		return KeyRange{}, attr.Invalidf(missed, sort.Name)
	}
	r := KeyRange{Hash: hashTerm.values[0]}
	if sortTerm != nil {
		r.sort = *sortTerm
	}
	if err := hashTerm.check(hash.Type); err != nil {
		return KeyRange{}, err
	}
	return r, r.sort.check(sort.Type)
}

func (t *keyTerm) check(want attr.Type) error {
	const empty = "One or more parameter values are not valid. The AttributeValue for a key attribute cannot contain an empty %s value. Key: %s"
	for _, v := range t.values {
		switch {
		case v.Type() != want:
			return attr.Invalidf(attr.InvalidParameter + "Condition parameter type does not match schema type")
		case v == attr.String(""):
			return attr.Invalidf(empty, "string", t.name)
		case v == attr.Binary(""):
			return attr.Invalidf(empty, "binary", t.name)
		}
	}
	return nil
}

// KeyRange is one partition key and a range of sort keys.
type KeyRange struct {
	Hash attr.Value
	sort keyTerm // zero for the whole partition
}

// Contains reports whether a sort key is in the range.
func (r KeyRange) Contains(sort attr.Value) bool {
	switch r.sort.op {
	case "":
		return true
	case opBetween:
		return opGreaterEqual.relates(sort, r.sort.values[0]) && opLessEqual.relates(sort, r.sort.values[1])
	}
	return r.sort.op.relates(sort, r.sort.values[0])
}

// Bounds returns the range as [start, end) over rows whose keys consist of prefix, the
// attr.AppendKey encoding of the sort key, and any suffix. prefix must end with an encoded key.
func (r KeyRange) Bounds(prefix []byte) (start, end []byte) {
	prefix = slices.Clip(prefix)
	key := func(i int) []byte { return attr.AppendKey(prefix, r.sort.values[i]) }
	switch r.sort.op {
	case opEqual:
		return key(0), prefixEnd(key(0))
	case opLess:
		return prefix, key(0)
	case opLessEqual:
		return prefix, prefixEnd(key(0))
	case opGreater:
		return prefixEnd(key(0)), prefixEnd(prefix)
	case opGreaterEqual:
		return key(0), prefixEnd(prefix)
	case opBetween:
		return key(0), prefixEnd(key(1))
	case opBeginsWith:
		prefix = attr.AppendKeyPrefix(prefix, r.sort.values[0])
	}
	return prefix, prefixEnd(prefix)
}

// prefixEnd returns the smallest key above all keys with the prefix, which has a byte below 0xff.
func prefixEnd(prefix []byte) []byte { return kv.Prefix(prefix).End }
