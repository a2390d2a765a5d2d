package processing

import (
	"context"
	"regexp"
)

// Functions run functions that speak the protocol of AWS Lambda. What functions there are is for the
// operator to say: a delivery stream only names one.
type Functions interface {
	// Has tells whether there may be such a function.
	Has(f Function) bool
	// Invoke calls it with a JSON event, and returns its JSON answer. Errors that Firehose has
	// a code for are a FunctionError.
	Invoke(ctx context.Context, f Function, event []byte) ([]byte, error)
	// Close ends what runs.
	Close() error
}

// Function names a function.
type Function struct {
	ARN       string
	Name      string // letters, digits, - and _
	Qualifier string // a version or an alias; "" for none
}

// FunctionError is why a function has given no answer.
type FunctionError struct {
	Code string
	Err  error
}

func (e *FunctionError) Error() string { return e.Err.Error() }

// Unwrap gives the reason.
func (e *FunctionError) Unwrap() error { return e.Err }

// Codes of FunctionErrors, as Firehose tells them.
const (
	CodeNoFunction  = "Lambda.ResourceNotFound"
	CodeDenied      = "Lambda.InvokeAccessDenied"
	CodeThrottled   = "Lambda.InvokeLimitExceeded"
	CodeTimedOut    = "Lambda.FunctionTimedOut"
	CodeFailed      = "Lambda.FunctionError"
	codeUnreadable  = "Lambda.JsonProcessingException"
	codeMissing     = "Lambda.MissingRecordId"
	codeDuplicated  = "Lambda.DuplicatedRecordId"
	codeRefused     = "Lambda.ProcessingFailedStatus"
	codeWrongResult = "Lambda.InvalidReturnFormat"
)

// MostBytes is how large an event and an answer may be.
const MostBytes = 6 << 20

var functionARN = regexp.MustCompile(`^arn:[a-z-]+:lambda:[a-z0-9-]+:\d{12}:function:([a-zA-Z0-9_-]{1,64})(?::([a-zA-Z0-9$_-]{1,128}|\$LATEST\.PUBLISHED))?$`)

func parseFunction(arn string) (Function, error) {
	m := functionARN.FindStringSubmatch(arn)
	if m == nil {
		return Function{}, invalid("LambdaArn: %.200q is not a function ARN", arn)
	}
	return Function{ARN: arn, Name: m[1], Qualifier: m[2]}, nil
}
