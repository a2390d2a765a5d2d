package dynamodb

import (
	"iter"

	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
)

func mapOf(key, element *shape.Shape) *shape.Shape {
	return &shape.Shape{Kind: shape.Map, Key: key, Element: element}
}

var (
	anyText   = &shape.Shape{Kind: shape.String}
	boolean   = &shape.Shape{Kind: shape.Boolean}
	document  = &shape.Shape{Kind: shape.Document} // an item, key or attribute value; package attr parses it
	documents = &shape.Shape{Kind: shape.List, Element: document}

	namePattern   = &shape.Pattern{Text: "[a-zA-Z0-9_.-]+", Match: isName[[]byte], Good: "orders", Bad: "no name"}
	plainName     = shapes.Matching(minNameLength, maxNameLength, namePattern)
	nameOrARN     = shapes.Text(1, 1024)
	attributeName = shapes.Text(0, 65535)
	keyName       = shapes.Text(1, 255)

	tableMember       = shapes.Required("TableName", nameOrARN, "the table's name or ARN")
	keyMember         = shapes.Required("Key", document, "the primary key")
	itemMember        = shapes.Required("Item", document, "at most 400 KB")
	consistentMember  = shapes.Optional("ConsistentRead", boolean, "affects only the reported capacity: every read is consistent")
	capacityMember    = shapes.Optional("ReturnConsumedCapacity", shapes.Enum("INDEXES", "TOTAL", "NONE"), "")
	collectionsMember = shapes.Optional("ReturnItemCollectionMetrics", shapes.Enum("SIZE", "NONE"), "for tables with local indexes")
	onFailureMember   = shapes.Optional("ReturnValuesOnConditionCheckFailure", shapes.Enum("ALL_OLD", "NONE"), "")
)

// member returns a member that the structure's shape need not have.
func member(in shape.Struct, name string) shape.Value {
	if i := in.Shape.Index([]byte(name)); i >= 0 {
		return in.At(i)
	}
	return shape.Value{}
}

// entries iterates over a map.
func entries(m shape.Value) iter.Seq2[string, shape.Value] {
	return func(yield func(string, shape.Value) bool) {
		for i := 0; i+1 < len(m.Items); i += 2 {
			if !yield(string(m.Items[i].Bytes), m.Items[i+1]) {
				return
			}
		}
	}
}

// only returns the name of the one member that a union has, or "" if it has none or several.
func only(union shape.Struct) (name string) {
	for i, m := range union.Shape.Members {
		if union.At(i).Set {
			if name != "" {
				return ""
			}
			name = m.Name
		}
	}
	return name
}
