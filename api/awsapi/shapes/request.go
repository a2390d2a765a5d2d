package shapes

import (
	"context"
	"slices"

	"github.com/runnel-io/runnel/api/awsapi/shape"
)

// On returns the Handle of an operation that first finds what its request is about. If find fails,
// the operation returns that error. R is *awsapi.Request, which this package's layer cannot import.
func On[R, T any](find func(R) (T, error), handle func(context.Context, R, T) (shape.Reply, error)) func(context.Context, R) (shape.Reply, error) {
	return func(ctx context.Context, r R) (shape.Reply, error) {
		subject, err := find(r)
		if err != nil {
			return nil, err
		}
		return handle(ctx, r, subject)
	}
}

// ReadText sets *to if the request has the member. An update uses it to keep what the caller left out.
func ReadText[T ~string](in shape.Struct, name string, to *T) {
	if in.Has(name) {
		*to = T(in.Text(name))
	}
}

// ReadTags copies the member Tags, a list of Key and Value. The result is never nil.
func ReadTags(in shape.Struct) map[string]string {
	tags := map[string]string{}
	for _, tag := range in.List("Tags") {
		tags[tag.Text("Key")] = tag.Text("Value")
	}
	return tags
}

// ReadBool is like ReadText for a boolean.
func ReadBool(in shape.Struct, name string, to *bool) {
	if in.Has(name) {
		*to = in.Bool(name)
	}
}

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
