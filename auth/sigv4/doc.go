// Package sigv4 verifies requests that are signed by AWS's Signature Version 4,
// in a header or in the query. It computes what the signer computed and compares
// that in constant time; it signs nothing and knows no keys.
//
// It is stricter than the scheme where that keeps a signature from standing for two
// requests: host and every X-Amz- header that is sent must be signed, signed headers are
// named once, in order and in lower case, and a query that cannot be read is refused.
// Signatures for S3 follow its rules: the path is not normalized, and presigned URLs may
// also use Signature Version 2.
//
// As on AWS, Content-Type need not be signed, so a server must not let an unsigned one change
// what a request means. Signed hop-by-hop headers such as Connection need not arrive.
package sigv4

// Error is why a request is refused, in the words that SDKs and people know.
type Error struct {
	Code    string
	Message string
}

func (e *Error) Error() string { return e.Code + ": " + e.Message }

// Codes of errors.
const (
	CodeMissing    = "MissingAuthenticationTokenException" // not signed at all
	CodeIncomplete = "IncompleteSignatureException"        // cannot be read
	CodeInvalid    = "InvalidSignatureException"           // is wrong, or not of now
)

func incomplete(message string) *Error { return &Error{CodeIncomplete, message} }
func invalid(message string) *Error    { return &Error{CodeInvalid, message} }

const (
	messageMissing = "Missing Authentication Token"
	messageTwo     = "Found both 'X-Amz-Algorithm' as a query-string param and 'Authorization' as HTTP header."
	messageWrong   = "The request signature we calculated does not match the signature you provided. " +
		"Check your AWS Secret Access Key and signing method. Consult the service documentation for details."
)
