package tags

import (
	"strings"
	"unicode"

	"github.com/runnel-io/runnel/stream"
)

var errCharacters = stream.Errorf(stream.CodeInvalidArgument, "Some tags contain invalid characters. Valid characters: "+
	"Unicode letters, digits, white space, _ . / = + - %% @.")

// CheckKinesisAdded checks the characters of tags that are being added to a Kinesis resource, with AWS's
// errors. texts holds keys and values alternately, and resource describes their resource in errors.
func CheckKinesisAdded(texts []string, resource string) error {
	for i, text := range texts {
		if i%2 == 0 && IsSystem(text) {
			return ErrReserved
		}
		// Not in check: a stored tag with a line feed or tab must stay removable.
		if strings.ContainsFunc(text, unicode.IsControl) {
			return errCharacters
		}
	}
	return check(texts, "add tags to "+resource)
}

// CheckKinesisRemoved checks the keys of tags that are being removed from a Kinesis resource.
func CheckKinesisRemoved(keys []string, resource string) error {
	return check(keys, "remove tags from "+resource)
}

// check rejects invalid characters. AWS lists % as valid, but rejects it with another message.
func check(texts []string, action string) error {
	percent := false
	for _, text := range texts {
		if strings.ContainsFunc(text, invalid) {
			return errCharacters
		}
		percent = percent || strings.Contains(text, "%")
	}
	if percent {
		return stream.Errorf(stream.CodeInvalidArgument, "Failed to %s because some tags contained illegal characters. "+
			"The allowed characters are Unicode letters, white-spaces, '_',',','/','=','+','-','@'.", action)
	}
	return nil
}

// invalid accepts the colon, which AWS's general rules for tags allow.
func invalid(c rune) bool {
	return !unicode.IsLetter(c) && !unicode.IsMark(c) && !unicode.IsDigit(c) && !unicode.IsSpace(c) && !strings.ContainsRune("_./=+-%@:", c)
}
