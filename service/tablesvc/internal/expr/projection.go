package expr

import "github.com/runnel-io/runnel/service/tablesvc/internal/attr"

// Projection selects parts of an item. A nil Projection selects everything.
type Projection struct{ paths pathTree }

// Apply returns the selected parts of an item. The result is nil only if the item is nil.
func (p *Projection) Apply(item attr.Item) attr.Item {
	if p == nil || item == nil {
		return item
	}
	return p.paths.projectFields(item)
}

// Attributes returns the top-level attributes that the projection names.
func (p *Projection) Attributes() []string {
	if p == nil {
		return nil
	}
	return p.paths.names()
}

func (t *pathTree) projectFields(fields attr.Item) attr.Item {
	selected := make(attr.Item, 0, min(len(t.children), len(fields)))
	for _, child := range t.children {
		if v := child.project(fields.Get(child.name)); v.Exists() {
			selected = append(selected, attr.Field{Name: child.name, Value: v})
		}
	}
	return selected
}

// project returns the selected parts of v, or an absent value if none of them exists.
func (t *pathTree) project(v attr.Value) attr.Value {
	switch {
	case t.isLeaf():
		return v
	case v.Type() != t.children[0].container():
		return attr.Value{}
	case v.Type() == attr.M:
		v = attr.Map(t.projectFields(v.Fields()))
	default:
		var list attr.ListBuilder
		t.eachElement(v, func(child *pathTree, element attr.Value) {
			if child != nil {
				list.Append(child.project(element))
			}
		})
		v = list.Value()
	}
	if v.Len() == 0 {
		return attr.Value{}
	}
	return v
}
