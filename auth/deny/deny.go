// Package deny checks that a right is not explicitly denied, without requiring an Allow. That suits
// what a call does indirectly, such as the objects that a delivery stream writes: a Deny holds there
// too, and keys whose policies never mention the right keep working.
package deny

import (
	"errors"
	"strings"

	"github.com/runnel-io/runnel/stream"
)

// MissingAllow is the cause of a denial that no Deny statement has caused. Its text is the reason.
type MissingAllow string

func (m MissingAllow) Error() string { return string(m) }

// Authorize returns the error of auth.Guard.Authorize for one caller. It must keep the error's cause.
type Authorize = func(action, resource string) error

// Check returns an error if a policy explicitly denies one of the actions on a resource, or if the
// caller's key is not valid. The resource may contain placeholders.
func Check(authorize Authorize, resource string, actions ...string) error {
	for _, action := range actions {
		if err := Explicit(authorize(action, resource)); err != nil {
			return err
		}
	}
	return nil
}

// Explicit returns err, or nil if its cause is only a missing Allow.
func Explicit(err error) error {
	if _, missing := errors.AsType[MissingAllow](err); missing {
		return nil
	}
	return err
}

// Placeholders make the ARN of an object or a catalog entry stand for a set of names, which is denied
// if one of them is. They are not valid UTF-8, so no real name contains them.
const (
	AnyText  = "\xff" // any text, which may be empty
	AnyDigit = "\xfe" // one decimal digit
	AnyAlnum = "\xfd" // one ASCII letter or digit
)

// IsSet reports whether a name has a placeholder.
func IsSet(name string) bool {
	return strings.Contains(name, AnyText) || strings.Contains(name, AnyDigit) || strings.Contains(name, AnyAlnum)
}

// The actions whose Deny hides an entry from the catalog's lists, in Glue, Athena and gRPC alike.
var (
	SeeDatabase = []string{"glue:GetDatabases", "glue:GetDatabase"}
	SeeTable    = []string{"glue:GetTables", "glue:GetTable"}
)

// Filter returns the items on which none of the actions is denied. It fails if the node cannot decide,
// so that a list is never silently incomplete.
func Filter[T any](authorize Authorize, items []T, arn func(*T) string, actions ...string) ([]T, error) {
	var kept []T
	for i := range items {
		switch err := Check(authorize, arn(&items[i]), actions...); {
		case err == nil:
			kept = append(kept, items[i])
		case stream.CodeOf(err) != stream.CodeAccessDenied:
			return nil, err
		}
	}
	return kept, nil
}
