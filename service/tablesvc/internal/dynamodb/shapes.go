package dynamodb

import (
	"iter"

	"github.com/runnel-io/runnel/api/awsapi/shape"
)

func structure(name string, members ...shape.Member) *shape.Shape {
	return &shape.Shape{Kind: shape.Structure, Name: name, Members: members}
}

func required(name string, s *shape.Shape, doc string) shape.Member {
	return shape.Member{Name: name, Shape: s, Required: true, Doc: doc}
}

func optional(name string, s *shape.Shape, doc string) shape.Member {
	return shape.Member{Name: name, Shape: s, Doc: doc}
}

// unsupported is a top-level parameter that is rejected by name.
func unsupported(name string, s *shape.Shape) shape.Member {
	return shape.Member{Name: name, Shape: s, Missing: true, Doc: "not supported"}
}

func text(low, high int64) *shape.Shape {
	return &shape.Shape{Kind: shape.String, Bounds: shape.Between(low, high)}
}

func enum(values ...string) *shape.Shape { return &shape.Shape{Kind: shape.String, Enum: values} }

func integer(bounds *shape.Bounds) *shape.Shape {
	return &shape.Shape{Kind: shape.Integer, Bounds: bounds}
}

func list(element *shape.Shape, bounds *shape.Bounds) *shape.Shape {
	return &shape.Shape{Kind: shape.List, Element: element, Bounds: bounds}
}

func mapOf(key, element *shape.Shape) *shape.Shape {
	return &shape.Shape{Kind: shape.Map, Key: key, Element: element}
}

var (
	anyText  = &shape.Shape{Kind: shape.String}
	boolean  = &shape.Shape{Kind: shape.Boolean}
	document = &shape.Shape{Kind: shape.Document} // an item, key or attribute value; package attr parses it

	namePattern   = &shape.Pattern{Text: "[a-zA-Z0-9_.-]+", Match: isName[[]byte], Good: "orders", Bad: "no name"}
	plainName     = &shape.Shape{Kind: shape.String, Bounds: shape.Between(minNameLength, maxNameLength), Pattern: namePattern}
	nameOrARN     = text(1, 1024)
	attributeName = text(0, 65535)
	keyName       = text(1, 255)

	tableMember       = required("TableName", nameOrARN, "the table's name or ARN")
	keyMember         = required("Key", document, "the primary key")
	itemMember        = required("Item", document, "at most 400 KB")
	consistentMember  = optional("ConsistentRead", boolean, "affects only the reported capacity: every read is consistent")
	capacityMember    = optional("ReturnConsumedCapacity", enum("INDEXES", "TOTAL", "NONE"), "")
	collectionsMember = optional("ReturnItemCollectionMetrics", enum("SIZE", "NONE"), "for tables with local indexes")
	onFailureMember   = optional("ReturnValuesOnConditionCheckFailure", enum("ALL_OLD", "NONE"), "")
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

// texts copies a list of strings. It returns nil only if the list is absent.
func texts(list shape.Value) []string {
	if !list.Set {
		return nil
	}
	all := make([]string, len(list.Items))
	for i, v := range list.Items {
		all[i] = string(v.Bytes)
	}
	return all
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
