package s3

import (
	"errors"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/delivery/objectname"
)

var errClimbs = errors.New(`the name has ".." beside a backslash`)

// climbs reports whether a name would leave its folder, or even its bucket, in a store that reads a backslash
// as a slash and resolves "..", as SeaweedFS does.
func climbs(name string) bool {
	return strings.Contains(name, `\`) && slices.Contains(strings.Split(strings.ReplaceAll(name, `\`, "/"), "/"), "..")
}

// checkName returns an error unless an object with that name may be read or removed.
func checkName(name string) error {
	if climbs(name) {
		return errClimbs
	}
	return objectname.Check(name)
}
