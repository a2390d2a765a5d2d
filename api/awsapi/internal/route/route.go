// Package route parses the routes of REST operations and matches requests against them.
package route

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// Route is a parsed awsapi.Operation.Route.
type Route struct {
	method   string
	segments []segment
	query    url.Values // parameters that a request must have; an empty value matches any
	header   string     // that a request must have, or ""
}

type segment struct {
	kind segmentKind
	text string // a literal, or the name of a label
}

// segmentKind is ordered from the most specific to the least.
type segmentKind uint8

const (
	literal segmentKind = iota
	label
	greedyLabel
)

var errRoute = errors.New(`its Route must look like "PUT /literal/{Label}/{Rest+}?parameter&name=value"`)

// Parse returns the route of a text such as "GET /{Bucket}?tagging". If header is not "", a request must have it.
func Parse(text, header string) (r Route, err error) {
	method, target, _ := strings.Cut(text, " ")
	path, parameters, _ := strings.Cut(target, "?")
	r = Route{method: method, header: http.CanonicalHeaderKey(header)}
	if r.query, err = url.ParseQuery(parameters); err != nil || method == "" || method != strings.ToUpper(method) || !strings.HasPrefix(path, "/") {
		return Route{}, errRoute
	}
	for rest := path[1:]; rest != ""; {
		var s segment
		s.text, rest, _ = strings.Cut(rest, "/")
		if strings.HasPrefix(s.text, "{") && strings.HasSuffix(s.text, "}") {
			s = segment{label, s.text[1 : len(s.text)-1]}
			if name, greedy := strings.CutSuffix(s.text, "+"); greedy {
				s = segment{greedyLabel, name}
			}
		}
		if s.text == "" || strings.ContainsAny(s.text, "{} ") || s.kind == greedyLabel && rest != "" {
			return Route{}, errRoute
		}
		r.segments = append(r.segments, s)
	}
	return r, nil
}

// Identity is the same for two routes if they match the same requests.
func (r *Route) Identity() string {
	text := r.method + " "
	for _, s := range r.segments {
		text += "/" + [...]string{literal: s.text, label: "{}", greedyLabel: "{+}"}[s.kind]
	}
	return text + "?" + r.query.Encode() + " " + r.header
}

// Compare puts the more specific route first: by its path, and then by its number of conditions.
func (r *Route) Compare(other *Route) int {
	conditions := func(r *Route) int { return len(r.query) + min(len(r.header), 1) }
	return cmp.Or(
		slices.CompareFunc(r.segments, other.segments, func(a, b segment) int { return cmp.Compare(a.kind, b.kind) }),
		conditions(other)-conditions(r),
	)
}

// Match returns the values of the route's segments if it matches a request. path is escaped, so that
// a label can hold a slash. One trailing slash is ignored, except by a greedy label.
func (r *Route) Match(method, path string, query url.Values, header http.Header) (values []string, ok bool) {
	rest, ok := strings.CutPrefix(path, "/")
	if !ok || method != r.method || r.header != "" && header[r.header] == nil {
		return nil, false
	}
	for name, want := range r.query {
		if !query.Has(name) || want[0] != "" && want[0] != query.Get(name) {
			return nil, false
		}
	}
	for _, s := range r.segments {
		var text string
		if s.kind == greedyLabel {
			text, rest = rest, ""
		} else {
			text, rest, _ = strings.Cut(rest, "/")
		}
		value, err := url.PathUnescape(text)
		if err != nil || value == "" || s.kind == literal && value != s.text {
			return nil, false
		}
		values = append(values, value)
	}
	return values, rest == ""
}

// SetLabels makes the values that Match returned available through req.PathValue.
func (r *Route) SetLabels(req *http.Request, values []string) {
	for i, s := range r.segments {
		if s.kind != literal {
			req.SetPathValue(s.text, values[i])
		}
	}
}
