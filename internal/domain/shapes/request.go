package shapes

import (
	"slices"

	"github.com/runnel-io/runnel/api/awsapi/shape"
)

// Texts copies a list of strings. It returns nil if the list is absent or empty.
func Texts(list shape.Value) (all []string) {
	for _, item := range list.Items {
		all = append(all, string(item.Bytes))
	}
	return all
}

// TextMap copies a map of strings. The result is never nil.
func TextMap(m shape.Value) map[string]string {
	all := map[string]string{}
	for entry := range slices.Chunk(m.Items, 2) {
		all[string(entry[0].Bytes)] = string(entry[1].Bytes)
	}
	return all
}

// FindUnsupported returns the names that lead to the first Unsupported member that a request has,
// in its structures and lists of structures, or nil. It ignores a value for which harmless returns
// true: deployment tools send empty values for arguments that are not set. harmless may be nil.
func FindUnsupported(in shape.Struct, harmless func(shape.Kind, shape.Value) bool) (path []string) {
	for i, m := range in.Shape.Members {
		s, values := m.Shape, []shape.Value{in.At(i)}
		switch {
		case !values[0].Set, m.Missing && harmless != nil && harmless(s.Kind, values[0]):
			continue
		case m.Missing:
			return []string{m.Name}
		case s.Kind == shape.List:
			s, values = s.Element, values[0].Items
		}
		for _, v := range values {
			if inner := FindUnsupported(shape.StructOf(s, v), harmless); inner != nil {
				return append([]string{m.Name}, inner...)
			}
		}
	}
	return nil
}
