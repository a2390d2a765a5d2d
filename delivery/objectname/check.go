package objectname

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Limits of names. S3 has the first, file systems the second, Firehose the third.
const (
	maxNameBytes    = 1024
	maxSegmentBytes = 255
	maxPrefixRunes  = 512
)

// Check refuses names that could mean another place than the one they are for, or that
// some destination can not hold.
func Check(name string) error {
	switch {
	case name == "":
		return errors.New("the object name is empty")
	case len(name) > maxNameBytes:
		return fmt.Errorf("the object name has %d bytes; the limit is %d", len(name), maxNameBytes)
	case !utf8.ValidString(name):
		return fmt.Errorf("the name %.100q is not UTF-8", name)
	case strings.ContainsFunc(name, func(r rune) bool { return unicode.IsControl(r) || r == '\u2028' || r == '\u2029' }):
		return fmt.Errorf("the name %.100q contains control characters", name)
	}
	for segment := range strings.SplitSeq(name, "/") {
		switch {
		case segment == "":
			return fmt.Errorf("the name %.100q begins or ends with a slash, or has two in a row", name)
		case segment == "." || segment == "..":
			return fmt.Errorf("the name %.100q contains the path segment %q", name, segment)
		case len(segment) > maxSegmentBytes:
			return fmt.Errorf("the name %.100q has a path segment longer than %d bytes", name, maxSegmentBytes)
		}
	}
	return nil
}
