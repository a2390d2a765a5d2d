package attr

import (
	"fmt"
	"strings"
)

// InvalidParameter begins many of DynamoDB's validation messages.
const InvalidParameter = "One or more parameter values were invalid: "

// maxMessageBytes limits how much of a client's input an error repeats.
const maxMessageBytes = 8 << 10

// Error is a mistake in a client's request.
type Error struct {
	Message   string
	Malformed bool // report a SerializationException rather than a ValidationException
}

func (e *Error) Error() string { return e.Message }

// Invalidf returns an *Error that is reported as a ValidationException.
func Invalidf(format string, args ...any) error {
	message := fmt.Sprintf(format, args...)
	if len(message) > maxMessageBytes {
		message = strings.ToValidUTF8(message[:maxMessageBytes], "") + "..."
	}
	return &Error{Message: message}
}

func malformed(message string) error { return &Error{Message: message, Malformed: true} }
