// Package definition validates the definition of a pipeline, and turns its objects into the tasks of one scheduled
// time. It does no I/O.
package definition

import (
	"slices"
	"strings"

	"github.com/runnel-io/runnel/service/batchsvc/internal/datapipeline/expression"
)

// redacted replaces a secret value.
const redacted = "****"

// Definition is a pipeline's definition in the API's form. Its JSON is a stored format.
type Definition struct {
	Objects    []Object `json:"objects"`
	Parameters []Object `json:"parameters,omitempty"` // their fields are the attributes
	Values     Fields   `json:"values,omitempty"`     // by the ID of a parameter
}

// Object is a component of a pipeline.
type Object struct {
	ID     string `json:"id"`
	Name   string `json:"name,omitempty"`
	Fields Fields `json:"fields"`
}

// Field is a text, or a reference to an object.
type Field struct {
	Key   string `json:"key"`
	Value string `json:"value"`
	Ref   bool   `json:"ref,omitempty"`
}

// Fields repeats the key of a list.
type Fields []Field

// Get returns the values of a key.
func (all Fields) Get(key string) (values []string) {
	for _, f := range all {
		if f.Key == key {
			values = append(values, f.Value)
		}
	}
	return values
}

// Add appends a text, unless it is empty.
func (all *Fields) Add(key, value string) {
	if value != "" {
		*all = append(*all, Field{Key: key, Value: value})
	}
}

func (all Fields) byKey() map[string]Fields {
	keyed := map[string]Fields{}
	for _, f := range all {
		keyed[f.Key] = append(keyed[f.Key], f)
	}
	return keyed
}

// Override replaces the values of some parameters.
func (d *Definition) Override(values Fields) {
	given := values.byKey()
	d.Values = append(slices.DeleteFunc(d.Values, func(f Field) bool { return given[f.Key] != nil }), values...)
}

// RunsCode reports whether the definition has a shell activity.
func (d *Definition) RunsCode() bool {
	return slices.ContainsFunc(d.Objects, func(o Object) bool { return slices.Contains(o.Fields.Get("type"), ShellActivity) })
}

// redact discards the values of fields and parameters whose names begin with an asterisk, and of those that they refer
// to. Nothing needs them, because the logins of databases come from --warehouses. It returns the secret names.
func (d *Definition) redact() map[string]bool {
	values := map[string][]*string{}
	for _, o := range slices.Concat(d.Objects, []Object{{Fields: d.Values}}) {
		for i, f := range o.Fields {
			values[f.Key] = append(values[f.Key], &o.Fields[i].Value)
		}
	}
	for _, p := range d.Parameters {
		for i, f := range p.Fields {
			if f.Key == "default" || f.Key == "allowedValues" {
				values[p.ID] = append(values[p.ID], &p.Fields[i].Value)
			}
		}
	}
	secret := map[string]bool{}
	var hide func(name string)
	hide = func(name string) {
		secret[name] = true
		for _, v := range values[name] {
			if source, ok := expression.Reference(*v); !ok {
				*v = redacted
			} else if source = source[strings.LastIndex(source, ".")+1:]; !secret[source] && isUserField(source) {
				hide(source)
			}
		}
	}
	for name := range values {
		if strings.HasPrefix(name, "*") {
			hide(name)
		}
	}
	return secret
}

func isUserField(key string) bool { return strings.HasPrefix(strings.TrimPrefix(key, "*"), "my") }
