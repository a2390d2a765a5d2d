package query

import (
	"fmt"
	"net/http"
	"strconv"
	"unicode/utf8"

	"github.com/runnel-io/runnel/api/awsapi/shape"
)

// BindURI sets members of the decoded structure v from a REST request's path labels and, for GET
// and DELETE, its query parameters. A label overrides the query, and both override the body.
func BindURI(s *shape.Shape, v *shape.Value, r *http.Request) error {
	if len(v.Items) != len(s.Members) { // the body was null
		*v = shape.Value{Set: true, Items: make([]shape.Value, len(s.Members))}
	}
	parameters := r.URL.Query()
	for i, m := range s.Members {
		texts := parameters[m.Name]
		if label := r.PathValue(m.Name); label != "" {
			texts = []string{label}
		} else if texts == nil || r.Method != http.MethodGet && r.Method != http.MethodDelete {
			continue
		}
		var ok bool
		if v.Items[i], ok = uriValue(m.Shape, texts); !ok {
			return fmt.Errorf("the parameter %s must be one valid %s", m.Name, m.Shape.Kind)
		}
	}
	return nil
}

func uriValue(s *shape.Shape, texts []string) (v shape.Value, ok bool) {
	v.Set = true
	switch text := texts[0]; s.Kind {
	case shape.List:
		v.Num, v.Items = int64(len(texts)), make([]shape.Value, len(texts))
		for i := range texts {
			if v.Items[i], ok = uriValue(s.Element, texts[i:i+1]); !ok {
				break
			}
		}
		return v, ok
	case shape.String:
		v.Bytes, ok = []byte(text), utf8.ValidString(text)
	case shape.Integer, shape.Long:
		n, err := strconv.ParseInt(text, 10, 64)
		v.Num, ok = s.Kind.Whole(n), err == nil
	case shape.Boolean:
		if ok = text == "true" || text == "false"; text == "true" {
			v.Num = 1
		}
	}
	return v, ok && len(texts) == 1 // a signature does not cover the order of repeated parameters
}
