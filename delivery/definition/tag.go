package definition

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

var tagPattern = regexp.MustCompile(`^[\p{L}\p{Z}\p{N}_.:/=+\-@%]*$`)

// CheckTag tells whether a delivery stream may have the tag.
func CheckTag(key, value string) error {
	const longestKey, longestValue = 128, 256
	switch {
	case key == "" || utf8.RuneCountInString(key) > longestKey || strings.HasPrefix(key, "aws:") || !tagPattern.MatchString(key):
		return invalid("a tag key must have 1 to %d letters, digits, spaces or any of _.:/=+-@%%, and must not begin with aws:; got %.200q", longestKey, key)
	case utf8.RuneCountInString(value) > longestValue || !tagPattern.MatchString(value):
		return invalid("a tag value can have up to %d letters, digits, spaces or any of _.:/=+-@%%; got %.300q", longestValue, value)
	}
	return nil
}
