package expr

import (
	"strings"

	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
)

const maxPlaceholderBytes = 255

// placeholders are a request's #names and :values.
type placeholders struct{ names, values definitions }

// definitions are the entries of one parameter, with a record of those that an expression uses.
type definitions struct {
	parameter string
	entries   attr.Item
	used      []bool
}

func newPlaceholders(names map[string]string, values []byte) (p placeholders, err error) {
	if names != nil {
		fields := make([]attr.Field, 0, len(names))
		for key, name := range names {
			fields = append(fields, attr.Field{Name: key, Value: attr.String(name)})
		}
		// NewItem sorts, so the map's order does not decide which error is reported.
		if p.names, err = newDefinitions("ExpressionAttributeNames", '#', attr.NewItem(fields...)); err != nil {
			return p, err
		}
		for _, f := range p.names.entries {
			if err := attr.CheckName(f.Value.Text()); err != nil {
				return p, attr.Invalidf("ExpressionAttributeNames contains invalid value: %v for key %s", err, f.Name)
			}
		}
	}
	if values == nil {
		return p, nil
	}
	operands, err := attr.ParseOperands(values)
	if err != nil {
		return p, err
	}
	p.values, err = newDefinitions("ExpressionAttributeValues", ':', operands)
	return p, err
}

func newDefinitions(parameter string, sigil byte, entries attr.Item) (definitions, error) {
	if len(entries) == 0 {
		return definitions{}, attr.Invalidf("%s must not be empty", parameter)
	}
	for _, f := range entries {
		switch key := f.Name; {
		case len(key) > maxPlaceholderBytes:
			return definitions{}, attr.Invalidf("%s contains invalid key: The expression attribute map contains a key that is too long; size of key: %d", parameter, len(key))
		case len(key) < 2 || key[0] != sigil || skipWhile(key, 1, isWordByte) != len(key):
			return definitions{}, attr.Invalidf(`%s contains invalid key: Syntax error; key: "%s"`, parameter, key)
		}
	}
	return definitions{parameter, entries, make([]bool, len(entries))}, nil
}

// use returns the definition of a placeholder, or an absent value.
func (d *definitions) use(key string) attr.Value {
	i, ok := d.entries.Find(key)
	if !ok {
		return attr.Value{}
	}
	d.used[i] = true
	return d.entries[i].Value
}

func (p *placeholders) checkAllUsed() error {
	for _, d := range []definitions{p.names, p.values} {
		var unused []string
		for i, f := range d.entries {
			if !d.used[i] {
				unused = append(unused, f.Name)
			}
		}
		if unused != nil {
			return attr.Invalidf("Value provided in %s unused in expressions: keys: {%s}", d.parameter, strings.Join(unused, ", "))
		}
	}
	return nil
}
