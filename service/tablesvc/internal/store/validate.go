package store

import "github.com/runnel-io/runnel/service/tablesvc/internal/attr"

const (
	maxHashKeyBytes = 2048
	maxSortKeyBytes = 1024
)

var errKeyMismatch = attr.Invalidf("The provided key element does not match the schema")

func (a Attribute) accepts(v attr.Value) bool { return v.Exists() && v.Type().String() == a.Type }

func isEmpty(v attr.Value) bool { return v.Size() == 0 }

func emptyKind(v attr.Value) string {
	if v.Type() == attr.B {
		return "binary"
	}
	return "string"
}

// checkLength checks the value of one of the schema's attributes, whose type is right.
func (s Schema) checkLength(a Attribute, v attr.Value) error {
	switch {
	case isEmpty(v):
		return attr.Invalidf("One or more parameter values are not valid. The AttributeValue for a key attribute cannot contain an empty %s value. Key: %s", emptyKind(v), a.Name)
	case a == s.Hash && v.Size() > maxHashKeyBytes:
		return attr.Invalidf(attr.InvalidParameter+"Size of hashkey has exceeded the maximum size limit of%d bytes", maxHashKeyBytes)
	case a == s.Sort && v.Size() > maxSortKeyBytes:
		return attr.Invalidf(attr.InvalidParameter+"Aggregated size of all range keys has exceeded the size limit of %d bytes", maxSortKeyBytes)
	}
	return nil
}

// check returns an error unless item has a valid value for each of the schema's attributes.
func (s Schema) check(item attr.Item) error {
	for _, a := range s.Attributes() {
		v := item.Get(a.Name)
		if !a.accepts(v) {
			return errKeyMismatch
		}
		if err := s.checkLength(a, v); err != nil {
			return err
		}
	}
	return nil
}

// Matches reports whether item has each of the schema's attributes, with the right type.
func (s Schema) Matches(item attr.Item) bool {
	return s.Hash.accepts(item.Get(s.Hash.Name)) && (s.Sort.Name == "" || s.Sort.accepts(item.Get(s.Sort.Name)))
}

// CheckKey returns an error unless key is exactly a primary key of the table.
func (t *Table) CheckKey(key attr.Item) error {
	if len(key) != len(t.Key.Attributes()) {
		return errKeyMismatch
	}
	return t.Key.check(key)
}

// checkItem returns an error unless item can be put into the table.
func (t *Table) checkItem(item attr.Item) error {
	for _, a := range t.Key.Attributes() {
		switch v := item.Get(a.Name); {
		case !v.Exists():
			return attr.Invalidf(attr.InvalidParameter+"Missing the key %s in the item", a.Name)
		case !a.accepts(v):
			return attr.Invalidf(attr.InvalidParameter+"Type mismatch for key %s expected: %s actual: %s", a.Name, a.Type, v.Type())
		}
	}
	if err := t.Key.check(item); err != nil {
		return err
	}
	if item.Size() > attr.MaxItemSize {
		return attr.Invalidf("Item size has exceeded the maximum allowed size")
	}
	return t.checkIndexKeys(nil, item)
}

// checkIndexKeys checks the index keys in which item differs from old. An item that is older than an
// index may have an invalid key; it stays out of the index and can still be updated.
func (t *Table) checkIndexKeys(old, item attr.Item) error {
	for _, x := range t.Indexes {
		for _, a := range x.Key.Attributes() {
			v := item.Get(a.Name)
			switch {
			case !v.Exists() || v == old.Get(a.Name):
				continue
			case !a.accepts(v):
				return attr.Invalidf(attr.InvalidParameter+"Type mismatch for Index Key %s Expected: %s Actual: %s IndexName: %s", a.Name, a.Type, v.Type(), x.Name)
			case isEmpty(v):
				return attr.Invalidf("One or more parameter values are not valid. A value specified for a secondary index key is not supported. "+
					"The AttributeValue for a key attribute cannot contain an empty %s value. IndexName: %s, IndexKey: %s", emptyKind(v), x.Name, a.Name)
			}
			if err := x.Key.checkLength(a, v); err != nil {
				return err
			}
		}
	}
	return nil
}
