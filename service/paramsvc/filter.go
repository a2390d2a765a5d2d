package paramsvc

import (
	"cmp"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
)

const maxFilters = 10

var errTooManyFilters = errorf(awsapi.CodeValidation, "A request can have at most %d filters.", maxFilters)

// filter accepts a parameter that matches one of its values.
type filter struct {
	key, option string
	values      []string
}

// filters accept a parameter that each of them accepts.
type filters []filter

func filtersOf(r *awsapi.Request) (all filters, _ error) {
	if r.Len("ParameterFilters") > maxFilters {
		return nil, errTooManyFilters
	}
	for _, in := range r.List("ParameterFilters") {
		key, options := in.Text("Key"), []string{"Equals", "BeginsWith"}
		switch key {
		case "Label":
			return nil, errorf("InvalidFilterKey", "Runnel does not serve labels.")
		case "Name":
			options = append(options, "Contains")
		case "Path":
			options = []string{"OneLevel", "Recursive"}
		}
		f := filter{key, cmp.Or(in.Text("Option"), options[0]), shapes.Texts(in.Get("Values"))}
		if !slices.Contains(options, f.option) {
			return nil, errorf("InvalidFilterOption", "The Option of the filter %q must be one of %s.", key, strings.Join(options, ", "))
		}
		if f.values == nil && !strings.HasPrefix(key, "tag:") {
			return nil, errorf("InvalidFilterValue", "The filter %q needs Values.", key)
		}
		all = append(all, f)
	}
	return all, nil
}

func (all filters) match(p *parameter) bool {
	for _, f := range all {
		got, ok := f.field(p)
		if !ok || f.values != nil && !slices.ContainsFunc(f.values, func(want string) bool { return f.compare(got, want) }) {
			return false
		}
	}
	return true
}

func (f filter) field(p *parameter) (string, bool) {
	switch f.key {
	case "Name", "Path":
		return "/" + p.key(), true
	case "Type":
		return p.Type, true
	case "KeyId":
		return p.Secret.KeyName, true
	case "Tier":
		return p.Tier, true
	case "DataType":
		return dataType, true
	}
	value, ok := p.Tags[strings.TrimPrefix(f.key, "tag:")]
	return value, ok
}

func (f filter) compare(got, want string) bool {
	if f.key == "Name" && f.option != "Contains" {
		want = "/" + strings.TrimPrefix(want, "/")
	}
	switch f.option {
	case "Equals":
		return got == want
	case "BeginsWith":
		return strings.HasPrefix(got, want)
	case "Contains":
		return strings.Contains(got, want)
	}
	rest, below := strings.CutPrefix(got, strings.TrimSuffix(want, "/")+"/")
	return below && (f.option == "Recursive" || !strings.Contains(rest, "/"))
}
