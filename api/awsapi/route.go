package awsapi

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// route is a parsed Operation.Route.
type route struct {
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
	literalSegment segmentKind = iota
	labelSegment
	greedySegment
)

var errRoute = errors.New(`its Route must look like "PUT /literal/{Label}/{Rest+}?parameter&name=value"`)

// parseRoute returns the route of a text such as "GET /{Bucket}?tagging". If header is not "", a request must have it.
func parseRoute(text, header string) (r route, err error) {
	method, target, _ := strings.Cut(text, " ")
	path, parameters, _ := strings.Cut(target, "?")
	r = route{method: method, header: http.CanonicalHeaderKey(header)}
	if r.query, err = url.ParseQuery(parameters); err != nil || method == "" || method != strings.ToUpper(method) || !strings.HasPrefix(path, "/") {
		return route{}, errRoute
	}
	for rest := path[1:]; rest != ""; {
		var s segment
		s.text, rest, _ = strings.Cut(rest, "/")
		if strings.HasPrefix(s.text, "{") && strings.HasSuffix(s.text, "}") {
			s = segment{labelSegment, s.text[1 : len(s.text)-1]}
			if name, greedy := strings.CutSuffix(s.text, "+"); greedy {
				s = segment{greedySegment, name}
			}
		}
		if s.text == "" || strings.ContainsAny(s.text, "{} ") || s.kind == greedySegment && rest != "" {
			return route{}, errRoute
		}
		r.segments = append(r.segments, s)
	}
	return r, nil
}

// Identity is the same for two routes if they match the same requests.
func (r *route) Identity() string {
	text := r.method + " "
	for _, s := range r.segments {
		text += "/" + [...]string{literalSegment: s.text, labelSegment: "{}", greedySegment: "{+}"}[s.kind]
	}
	return text + "?" + r.query.Encode() + " " + r.header
}

// Compare puts the more specific route first: by its path, and then by its number of conditions.
func (r *route) Compare(other *route) int {
	conditions := func(r *route) int { return len(r.query) + min(len(r.header), 1) }
	return cmp.Or(
		slices.CompareFunc(r.segments, other.segments, func(a, b segment) int { return cmp.Compare(a.kind, b.kind) }),
		conditions(other)-conditions(r),
	)
}

// Match returns the values of the route's segments if it matches a request. path is escaped, so that
// a label can hold a slash. One trailing slash is ignored, except by a greedy label.
func (r *route) Match(method, path string, query url.Values, header http.Header) (values []string, ok bool) {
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
		if s.kind == greedySegment {
			text, rest = rest, ""
		} else {
			text, rest, _ = strings.Cut(rest, "/")
		}
		value, err := url.PathUnescape(text)
		if err != nil || value == "" || s.kind == literalSegment && value != s.text {
			return nil, false
		}
		values = append(values, value)
	}
	return values, rest == ""
}

// SetLabels makes the values that Match returned available through req.PathValue.
func (r *route) SetLabels(req *http.Request, values []string) {
	for i, s := range r.segments {
		if s.kind != literalSegment {
			req.SetPathValue(s.text, values[i])
		}
	}
}
