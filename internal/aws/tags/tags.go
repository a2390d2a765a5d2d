// Package tags holds the rules for the tags of resources. AWS's services share limits and a reserved
// prefix, and differ in the characters that they allow and in their errors. A service declares its
// differences once:
//
//	var tagRules = tags.Rules{Check: tags.NoControlCharacters}
//
//	r.Tags, err = tagRules.Apply(r.Tags, set, remove)
//
// System tags, whose keys begin with "aws:", are set by one service on the resources of another.
// Callers of the APIs cannot set them, and they do not count toward the limit.
package tags

import (
	"maps"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/runnel-io/runnel/stream"
)

// Limits of all services. Lengths are in characters.
const (
	MaxCount       = 50
	MaxKeyLength   = 128
	MaxValueLength = 256
)

// ErrReserved rejects a system tag from a caller of an API.
var ErrReserved error = stream.Errorf(stream.CodeInvalidArgument, "Tag keys that begin with aws: are reserved.")

// IsSystem reports whether key has the reserved prefix, in any case.
func IsSystem(key string) bool { return len(key) >= 4 && strings.EqualFold(key[:4], "aws:") }

// Fits reports whether a tag has a key, and is within the limits of length.
func Fits(key, value string) bool {
	return key != "" && utf8.RuneCountInString(key) <= MaxKeyLength && utf8.RuneCountInString(value) <= MaxValueLength
}

// Rules are the ways in which a service's tags differ from the common rules. The zero value has none.
type Rules struct {
	// Check rejects a tag that is being set. It runs before the common checks, so its errors replace theirs.
	Check func(key, value string) error
	// TooMany returns the error for a resource that would have n tags.
	TooMany func(n int) error
}

// Apply returns a copy of old, never nil, without the keys in remove and with the tags in set.
// Only the tags in set are checked: those that an earlier release accepted stay, and can be removed.
func (r Rules) Apply(old, set map[string]string, remove []string) (map[string]string, error) {
	tags := make(map[string]string, len(old)+len(set))
	maps.Copy(tags, old)
	for _, key := range remove {
		delete(tags, key)
	}
	for _, key := range slices.Sorted(maps.Keys(set)) { // so that the same request gets the same error
		if err := r.checkTag(key, set[key]); err != nil {
			return nil, err
		}
		tags[key] = set[key]
	}
	return tags, r.CheckCount(tags)
}

func (r Rules) checkTag(key, value string) error {
	if r.Check != nil {
		if err := r.Check(key, value); err != nil {
			return err
		}
	}
	switch {
	case !Fits(key, value):
		return stream.Errorf(stream.CodeInvalidArgument, "Invalid tag %.128q: a key has 1 to %d characters, and a value has at most %d.", key, MaxKeyLength, MaxValueLength)
	case IsSystem(key):
		return ErrReserved
	}
	return nil
}

// CheckCount returns an error if there are more than [MaxCount] tags besides the system tags.
func (r Rules) CheckCount(tags map[string]string) error {
	n := 0
	for key := range tags {
		if !IsSystem(key) {
			n++
		}
	}
	switch {
	case n <= MaxCount:
		return nil
	case r.TooMany != nil:
		return r.TooMany(n)
	}
	return stream.Errorf(stream.CodeInvalidArgument, "The resource would have %d tags; the limit is %d.", n, MaxCount)
}

// NoControlCharacters is a [Rules.Check] for services that allow every other character.
func NoControlCharacters(key, value string) error {
	if strings.ContainsFunc(key+value, unicode.IsControl) {
		return stream.Errorf(stream.CodeInvalidArgument, "Tag %.200q has a control character in its key or value; remove it.", key)
	}
	return nil
}
