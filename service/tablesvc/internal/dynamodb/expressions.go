package dynamodb

import (
	"strings"

	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/service/tablesvc/internal/expr"
)

var (
	comparison       = enum("IN", "NULL", "BETWEEN", "LT", "NOT_CONTAINS", "EQ", "GT", "NOT_NULL", "NE", "LE", "BEGINS_WITH", "GE", "CONTAINS")
	operandsMember   = optional("AttributeValueList", list(document, nil), "")
	legacyConditions = mapOf(attributeName, structure("Condition", operandsMember, required("ComparisonOperator", comparison, "")))

	conditionMember  = optional("ConditionExpression", anyText, "")
	filterMember     = optional("FilterExpression", anyText, "")
	projectionMember = optional("ProjectionExpression", anyText, "")
	namesMember      = optional("ExpressionAttributeNames", mapOf(anyText, attributeName), "")
	valuesMember     = optional("ExpressionAttributeValues", document, "")
	attributesMember = optional("AttributesToGet", list(attributeName, shape.AtLeast(1)), "legacy form of ProjectionExpression")
	operatorMember   = optional("ConditionalOperator", enum("AND", "OR"), "joins legacy conditions")
	expectedMember   = optional("Expected", mapOf(attributeName, structure("ExpectedAttributeValue",
		optional("Value", document, ""), optional("Exists", boolean, ""), optional("ComparisonOperator", comparison, ""), operandsMember,
	)), "legacy form of ConditionExpression")
	updatesMember = optional("AttributeUpdates", mapOf(attributeName, structure("AttributeValueUpdate",
		optional("Value", document, ""), optional("Action", enum("ADD", "PUT", "DELETE"), ""),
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
			r.Names = make(map[string]string, len(v.Items)/2)
			for alias, name := range entries(v) {
				r.Names[alias] = string(name.Bytes)
			}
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
			r.AttributesToGet = texts(v)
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
