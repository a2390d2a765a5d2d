package dynamodb

import (
	"strings"

	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/tablesvc/internal/expr"
)

var (
	comparison       = shapes.Enum("IN", "NULL", "BETWEEN", "LT", "NOT_CONTAINS", "EQ", "GT", "NOT_NULL", "NE", "LE", "BEGINS_WITH", "GE", "CONTAINS")
	operandsMember   = shapes.Optional("AttributeValueList", documents, "")
	legacyConditions = mapOf(attributeName, shapes.Structure("Condition", operandsMember, shapes.Required("ComparisonOperator", comparison, "")))

	conditionMember  = shapes.Optional("ConditionExpression", anyText, "")
	filterMember     = shapes.Optional("FilterExpression", anyText, "")
	projectionMember = shapes.Optional("ProjectionExpression", anyText, "")
	namesMember      = shapes.Optional("ExpressionAttributeNames", mapOf(anyText, attributeName), "")
	valuesMember     = shapes.Optional("ExpressionAttributeValues", document, "")
	attributesMember = shapes.Optional("AttributesToGet", &shape.Shape{Kind: shape.List, Element: attributeName, Bounds: shape.AtLeast(1)}, "legacy form of ProjectionExpression")
	operatorMember   = shapes.Optional("ConditionalOperator", shapes.Enum("AND", "OR"), "joins legacy conditions")
	expectedMember   = shapes.Optional("Expected", mapOf(attributeName, shapes.Structure("ExpectedAttributeValue",
		shapes.Optional("Value", document, ""), shapes.Optional("Exists", boolean, ""), shapes.Optional("ComparisonOperator", comparison, ""), operandsMember,
	)), "legacy form of ConditionExpression")
	updatesMember = shapes.Optional("AttributeUpdates", mapOf(attributeName, shapes.Structure("AttributeValueUpdate",
		shapes.Optional("Value", document, ""), shapes.Optional("Action", shapes.Enum("ADD", "PUT", "DELETE"), ""),
	)), "legacy form of UpdateExpression")
)

// compile compiles whichever expressions and legacy parameters a structure has.
func compile(in shape.Struct) (expr.Compiled, error) {
	r := expr.Request{Operation: strings.TrimSuffix(in.Shape.Name, "Input")}
	for i := range in.Shape.Members {
		m, v := &in.Shape.Members[i], in.At(i)
		if !v.Set {
			continue
		}
		switch m.Name {
		case "ConditionExpression":
			r.Condition = new(string(v.Bytes))
		case "UpdateExpression":
			r.Update = new(string(v.Bytes))
		case "FilterExpression":
			r.Filter = new(string(v.Bytes))
		case "ProjectionExpression":
			r.Projection = new(string(v.Bytes))
		case "KeyConditionExpression":
			r.KeyCondition = new(string(v.Bytes))
		case "ExpressionAttributeNames":
			r.Names = shapes.TextMap(v)
		case "ExpressionAttributeValues":
			r.Values = v.Bytes
		case "Expected":
			r.Expected = conditionsOf(m.Shape.Element, v)
		case "QueryFilter":
			r.QueryFilter = conditionsOf(m.Shape.Element, v)
		case "ScanFilter":
			r.ScanFilter = conditionsOf(m.Shape.Element, v)
		case "KeyConditions":
			r.KeyConditions = conditionsOf(m.Shape.Element, v)
		case "ConditionalOperator":
			r.ConditionalOperator = string(v.Bytes)
		case "AttributeUpdates":
			r.AttributeUpdates = updatesOf(m.Shape.Element, v)
		case "AttributesToGet":
			r.AttributesToGet = shapes.Texts(v)
		}
	}
	return expr.Compile(&r)
}

func conditionsOf(element *shape.Shape, m shape.Value) []expr.LegacyCondition {
	all := make([]expr.LegacyCondition, 0, len(m.Items)/2)
	for name, v := range entries(m) {
		in := shape.StructOf(element, v)
		c := expr.LegacyCondition{Name: name, Operator: in.Text("ComparisonOperator"), Value: member(in, "Value").Bytes}
		if member(in, "Exists").Set {
			c.Exists = new(in.Bool("Exists"))
		}
		if operands := in.Get("AttributeValueList"); operands.Set {
			c.List = make([][]byte, len(operands.Items))
			for i, operand := range operands.Items {
				c.List[i] = operand.Bytes
			}
		}
		all = append(all, c)
	}
	return all
}

func updatesOf(element *shape.Shape, m shape.Value) []expr.LegacyUpdate {
	all := make([]expr.LegacyUpdate, 0, len(m.Items)/2)
	for name, v := range entries(m) {
		in := shape.StructOf(element, v)
		all = append(all, expr.LegacyUpdate{Name: name, Action: in.Text("Action"), Value: in.Get("Value").Bytes})
	}
	return all
}
