package expr

import (
	"cmp"
	"slices"

	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
)

// maxLegacyTerms limits the names and values in a legacy condition or projection, which a Scan
// evaluates for every item. It is the most that an expression has room for.
const maxLegacyTerms = maxExpressionBytes / 2

// LegacyCondition is an entry of Expected, QueryFilter, ScanFilter or KeyConditions.
type LegacyCondition struct {
	Name, Operator string
	Value          []byte   // JSON; only in Expected
	List           [][]byte // the JSON of each element of AttributeValueList
	Exists         *bool    // only in Expected
}

// LegacyUpdate is an entry of AttributeUpdates.
type LegacyUpdate struct {
	Name, Action string
	Value        []byte // JSON
}

const oneOrMore = -1

var (
	orderedTypes = []attr.Type{attr.S, attr.N, attr.B}
	scalarTypes  = []attr.Type{attr.S, attr.N, attr.B, attr.Bool, attr.Null}
)

var legacyOperators = map[string]struct {
	op       operator
	operands int
	types    []attr.Type // nil allows all
}{
	"EQ":           {opEqual, 1, nil},
	"NE":           {opNotEqual, 1, nil},
	"LT":           {opLess, 1, orderedTypes},
	"LE":           {opLessEqual, 1, orderedTypes},
	"GT":           {opGreater, 1, orderedTypes},
	"GE":           {opGreaterEqual, 1, orderedTypes},
	"BETWEEN":      {opBetween, 2, orderedTypes},
	"IN":           {opIn, oneOrMore, orderedTypes},
	"NULL":         {opNotExists, 0, nil},
	"NOT_NULL":     {opExists, 0, nil},
	"BEGINS_WITH":  {opBeginsWith, 1, []attr.Type{attr.S, attr.B}},
	"CONTAINS":     {opContains, 1, scalarTypes},
	"NOT_CONTAINS": {opContains, 1, scalarTypes},
}

func invalidParameter(format string, args ...any) error {
	return attr.Invalidf(attr.InvalidParameter+format, args...)
}

func compileLegacy(r *Request) (c Compiled, err error) {
	filter := slices.Concat(r.QueryFilter, r.ScanFilter)
	join := cmp.Or(operator(r.ConditionalOperator), opAnd)
	switch {
	case join != opAnd && join != opOr:
		return c, invalidParameter("ConditionalOperator must be AND or OR")
	case r.ConditionalOperator != "" && len(filter)+len(r.Expected) == 0:
		return c, attr.Invalidf("ConditionalOperator cannot be used without Filter or Expected")
	}
	if c.Projection, err = legacyProjection(r.AttributesToGet); err != nil {
		return c, err
	}
	if c.Update, err = legacyUpdate(r.AttributeUpdates); err != nil {
		return c, err
	}
	if c.Condition, err = legacyCondition(r.Expected, join, LegacyCondition.expectation); err != nil {
		return c, err
	}
	if c.Filter, err = legacyCondition(filter, join, LegacyCondition.comparison); err != nil {
		return c, err
	}
	c.Key, err = legacyKeyCondition(r.KeyConditions)
	return c, err
}

func legacyCondition(entries []LegacyCondition, join operator, translate func(LegacyCondition) (*node, error)) (*Condition, error) {
	if len(entries) == 0 {
		return nil, nil
	}
	var root *node
	terms := 0
	for _, entry := range entries {
		if terms += 1 + len(entry.List); terms > maxLegacyTerms {
			return nil, invalidParameter("A condition can have at most %d attributes and values", maxLegacyTerms)
		}
		n, err := translate(entry)
		if err != nil {
			return nil, err
		}
		if root != nil {
			n = newNode(join, root, n)
		}
		root = n
	}
	return &Condition{root}, nil
}

// expectation translates an entry of Expected, which has shorthands for EQ and NULL.
func (c LegacyCondition) expectation() (*node, error) {
	if problem := c.expectationProblem(); problem != "" {
		return nil, invalidParameter("%s for Attribute: %s", problem, c.Name)
	}
	if c.Value != nil {
		c.Operator, c.List = cmp.Or(c.Operator, "EQ"), [][]byte{c.Value}
	}
	c.Operator = cmp.Or(c.Operator, "NULL")
	return c.comparison()
}

func (c LegacyCondition) expectationProblem() string {
	switch {
	case c.Value != nil && c.List != nil:
		return "Value and AttributeValueList cannot be used together"
	case c.Operator != "" && c.Exists != nil:
		return "Exists and ComparisonOperator cannot be used together"
	case c.Value == nil && c.List == nil && legacyOperators[c.Operator].operands != 0:
		return "Value or AttributeValueList must be used with ComparisonOperator: " + c.Operator
	case c.Operator != "":
		return ""
	case c.List != nil:
		return "AttributeValueList can only be used with a ComparisonOperator"
	case c.Value == nil && c.Exists == nil:
		return "Value must be provided when Exists is null"
	case c.Value == nil && *c.Exists:
		return "Value must be provided when Exists is true"
	case c.Value != nil && c.Exists != nil && !*c.Exists:
		return "Value cannot be used when Exists is false"
	}
	return ""
}

func (c LegacyCondition) comparison() (*node, error) {
	rule, known := legacyOperators[c.Operator]
	if !known {
		return nil, invalidParameter("Invalid comparison operator")
	}
	if len(c.List) != rule.operands && (rule.operands != oneOrMore || len(c.List) == 0) {
		return nil, invalidParameter("Invalid number of argument(s) for the %s ComparisonOperator", c.Operator)
	}
	attribute := &node{op: opPath, path: path{{name: c.Name}}}
	n := newNode(rule.op, attribute)
	for i, data := range c.List {
		v, err := attr.ParseValue(data)
		switch {
		case err != nil:
			return nil, err
		case rule.types != nil && !slices.Contains(rule.types, v.Type()):
			return nil, invalidParameter("ComparisonOperator %s is not valid for %s AttributeValue type", c.Operator, v.Type())
		case i > 0 && v.Type() != n.args[1].value.Type():
			return nil, invalidParameter("AttributeValues inside AttributeValueList must be of same type")
		}
		n.args = append(n.args, valueNode(v))
	}
	if n.op == opBetween && opGreater.relates(n.args[1].value, n.args[2].value) {
		return nil, attr.Invalidf("The BETWEEN condition was provided a range where the lower bound is greater than the upper bound")
	}
	if c.Operator == "NOT_CONTAINS" { // unlike NOT contains(), it is false for an absent attribute
		n = newNode(opAnd, newNode(opExists, attribute), newNode(opNot, n))
	}
	return n, nil
}

func legacyKeyCondition(entries []LegacyCondition) (*KeyCondition, error) {
	if entries == nil {
		return nil, nil
	}
	if len(entries) == 0 {
		return nil, errKeyTermCount
	}
	c, err := legacyCondition(entries, opAnd, func(entry LegacyCondition) (*node, error) {
		n, err := entry.comparison()
		if err == nil && !n.op.selectsKeys() {
			return nil, attr.Invalidf("Attempted conditional constraint is not an indexable operation")
		}
		return n, err
	})
	if err != nil {
		return nil, err
	}
	return newKeyCondition(c.root)
}

func legacyProjection(names []string) (*Projection, error) {
	if names == nil {
		return nil, nil
	}
	if len(names) == 0 || len(names) > maxLegacyTerms {
		return nil, invalidParameter("AttributesToGet must have between 1 and %d names", maxLegacyTerms)
	}
	p := &Projection{}
	for _, name := range names {
		if err := p.paths.addLegacy(path{{name: name}}, 0); err != nil {
			return nil, err
		}
	}
	return p, nil
}

func (t *pathTree) addLegacy(attribute path, action int) error {
	if err := attr.CheckName(attribute[0].name); err != nil {
		return err
	}
	if other, _ := t.add(attribute, action); other != nil {
		return invalidParameter("Duplicate value in attribute name: %s", attribute[0].name)
	}
	return nil
}

func legacyUpdate(entries []LegacyUpdate) (*Update, error) {
	if len(entries) == 0 {
		return nil, nil
	}
	u := &Update{legacy: true, actions: make([]action, len(entries))}
	for i, entry := range entries {
		a, err := entry.action()
		if err != nil {
			return nil, err
		}
		if err := u.targets.addLegacy(a.target, i); err != nil {
			return nil, err
		}
		u.actions[i] = a
	}
	return u, nil
}

func (u LegacyUpdate) action() (action, error) {
	a := action{verb: verb(u.Action), target: path{{name: u.Name}}}
	if u.Value == nil {
		if a.verb != verbDelete {
			return a, invalidParameter("Only DELETE action is allowed when no attribute value is specified")
		}
		a.verb = verbRemove
		return a, nil
	}
	v, err := attr.ParseValue(u.Value)
	if err != nil {
		return a, err
	}
	a.operand = valueNode(v)
	switch t := v.Type(); {
	case u.Action == "" || u.Action == "PUT":
		a.verb = verbSet
	case a.verb != verbAdd && a.verb != verbDelete:
		return a, invalidParameter("Action must be PUT, ADD or DELETE")
	case a.verb == verbDelete && !t.IsSet():
		return a, invalidParameter("DELETE action with value is not supported for the type %s", t)
	case !t.IsSet() && t != attr.N && t != attr.L:
		return a, invalidParameter("ADD action is not supported for the type %s", t)
	}
	return a, nil
}
