package definition

import (
	"regexp"
	"strings"

	"github.com/runnel-io/runnel/internal/aws/tags"
)

var tagPattern = regexp.MustCompile(`^[\p{L}\p{Z}\p{N}_.:/=+\-@%]*$`)

// CheckTag tells whether a delivery stream may have the tag.
func CheckTag(key, value string) error {
	switch {
	case !tags.Fits(key, "") || strings.HasPrefix(key, "aws:") || !tagPattern.MatchString(key):
		return invalid("a tag key must have 1 to %d letters, digits, spaces or any of _.:/=+-@%%, and must not begin with aws:; got %.200q", tags.MaxKeyLength, key)
	case !tags.Fits(key, value) || !tagPattern.MatchString(value):
		return invalid("a tag value can have up to %d letters, digits, spaces or any of _.:/=+-@%%; got %.300q", tags.MaxValueLength, value)
	}
	return nil
}
