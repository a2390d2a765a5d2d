package awsapi

import (
	"net/http"
	"strings"

	"github.com/runnel-io/runnel/auth/sigv4"
)

// A signature need not cover Content-Type, and version 2 of the JavaScript SDK never signs it. Anyone who
// holds such a request can replace the header, so this must hold:
//
//	A signed request has at most one meaning. Whatever its unsigned Content-Type says, the request
//	either runs the same operation with the same parameters, or is rejected.
//
// The signed parts of a request therefore select the protocol, and the type can only confirm it:
//
//   - JSON 1.0 and RPC v2 CBOR are selected by X-Amz-Target or the path, and each accepts one type.
//   - JSON 1.1 also accepts CBOR, and the type selects the decoder. No body is a structure for both: in JSON
//     one begins with an ASCII byte, and in CBOR with a byte above 0x7f. An empty body is rejected. The response,
//     even an event stream, has the encoding of the body.
//   - Query is selected by "POST /" and the signature's service; see isForm and router.find. A form is always
//     UTF-8, because nothing reads the parameters of a type.
//   - REST is selected by method, path and query. Handlers do not see an unsigned type; see withoutUnsignedType.
//
// S3 is the exception. As on AWS, it stores an unsigned type with the object, because that is how the SDK and
// presigned uploads set one. The type selects nothing else there.
//
// gRPC and the console's sign-in do not pass through this package. Their signatures name the method, and each
// method has one encoding.

// mediaType returns the Content-Type without parameters. AWS compares it with them; there is nothing to
// gain from that.
func mediaType(r *http.Request) string {
	media, _, _ := strings.Cut(r.Header.Get("Content-Type"), ";")
	return strings.ToLower(strings.TrimSpace(media))
}

// isForm reports whether r is encoded as the Query protocol is. A request with a target was written as JSON,
// whose strings could pass for parameters, so only a signed type makes it a form.
func isForm(r *http.Request, s *sigv4.Signature) bool {
	if r.Method == http.MethodGet {
		return r.URL.Query().Has("Action")
	}
	return r.Method == http.MethodPost && mediaType(r) == typeForm && (targetOf(r) == "" || s.Covers("content-type"))
}

// withoutUnsignedType returns the headers of r, less a Content-Type that its signature leaves out.
func withoutUnsignedType(r *http.Request) http.Header {
	if r.Header["Content-Type"] == nil {
		return r.Header
	}
	if s, err := sigv4.Read(r); err != nil || s.Covers("content-type") || s.Service() == "s3" {
		return r.Header
	}
	header := r.Header.Clone()
	delete(header, "Content-Type")
	return header
}
