// Package expr compiles and evaluates DynamoDB's expressions and the legacy parameters that
// preceded them. Both become the same tree, with placeholders already replaced.
//
// Compiled expressions are immutable and safe for concurrent use. Evaluation is deterministic.
// Every error is an *attr.Error.
package expr

import (
	"strings"

	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
)

// Request holds the parameters that share one set of placeholders: those of a request, of one action
// of a transaction, or of one table of a batch. A nil member was not sent.
type Request struct {
	Condition, Update, Filter, Projection, KeyCondition *string

	Names  map[string]string // ExpressionAttributeNames
	Values []byte            // ExpressionAttributeValues, as JSON

	Expected, QueryFilter, ScanFilter, KeyConditions []LegacyCondition

	ConditionalOperator string
	AttributeUpdates    []LegacyUpdate
	AttributesToGet     []string

	// Operation is the name of the API operation. It affects only the wording of errors.
	Operation string
}

// Compiled holds a request's expressions. A member is nil if the request has no such expression.
type Compiled struct {
	Condition, Filter *Condition
	Update            *Update
	Projection        *Projection
	Key               *KeyCondition
}

// Compile parses a request's expressions and makes every check that needs no table or item.
func Compile(r *Request) (Compiled, error) {
	legacy, expressions := r.legacyParameters(), r.expressionParameters()
	// KeyConditions is the one legacy parameter that DynamoDB accepts beside expressions.
	mayMix := legacy == "KeyConditions" && r.KeyCondition == nil
	switch {
	case legacy != "" && expressions != "" && !mayMix:
		return Compiled{}, attr.Invalidf("Can not use both expression and non-expression parameters in the same request: "+
			"Non-expression parameters: {%s} Expression parameters: {%s}", legacy, expressions)
	case r.Names != nil && expressions == "":
		return Compiled{}, attr.Invalidf("ExpressionAttributeNames can only be specified when using expressions")
	case r.Values != nil && r.Condition == nil && r.Update == nil && r.Filter == nil && r.KeyCondition == nil:
		return Compiled{}, attr.Invalidf("ExpressionAttributeValues can only be specified when using expressions: %s null", r.usersOfValues())
	case expressions != "":
		return compileExpressions(r)
	case legacy != "":
		return compileLegacy(r)
	}
	return Compiled{}, nil
}

func compileExpressions(r *Request) (Compiled, error) {
	defined, err := newPlaceholders(r.Names, r.Values)
	if err != nil {
		return Compiled{}, err
	}
	p := &parser{placeholders: defined}
	c := Compiled{
		Update:     parse(p, "UpdateExpression", r.Update, (*parser).update),
		Condition:  parse(p, "ConditionExpression", r.Condition, (*parser).condition),
		Filter:     parse(p, "FilterExpression", r.Filter, (*parser).condition),
		Projection: parse(p, "ProjectionExpression", r.Projection, (*parser).projection),
	}
	key := parse(p, "KeyConditionExpression", r.KeyCondition, (*parser).disjunction)
	if p.err != nil {
		return Compiled{}, p.err
	}
	if key != nil {
		c.Key, err = newKeyCondition(key)
	} else {
		c.Key, err = legacyKeyCondition(r.KeyConditions)
	}
	if err != nil {
		return Compiled{}, err
	}
	return c, defined.checkAllUsed()
}

type parameter struct {
	name string
	sent bool
}

func listSent(parameters []parameter) string {
	names := make([]string, 0, 8)
	for _, p := range parameters {
		if p.sent {
			names = append(names, p.name)
		}
	}
	return strings.Join(names, ", ")
}

func (r *Request) legacyParameters() string {
	return listSent([]parameter{
		{"AttributesToGet", r.AttributesToGet != nil},
		{"AttributeUpdates", r.AttributeUpdates != nil},
		{"Expected", r.Expected != nil},
		{"QueryFilter", r.QueryFilter != nil},
		{"ScanFilter", r.ScanFilter != nil},
		{"ConditionalOperator", r.ConditionalOperator != ""},
		{"KeyConditions", r.KeyConditions != nil},
	})
}

func (r *Request) expressionParameters() string {
	return listSent([]parameter{
		{"ProjectionExpression", r.Projection != nil},
		{"UpdateExpression", r.Update != nil},
		{"ConditionExpression", r.Condition != nil},
		{"FilterExpression", r.Filter != nil},
		{"KeyConditionExpression", r.KeyCondition != nil},
	})
}

func (r *Request) usersOfValues() string {
	switch r.Operation {
	case "UpdateItem":
		return "UpdateExpression and ConditionExpression are"
	case "Query":
		return "FilterExpression and KeyConditionExpression are"
	case "Scan":
		return "FilterExpression is"
	}
	return "ConditionExpression is"
}
