package sigv4

import (
	"maps"
	"net/http"
	"slices"
	"strings"
)

// usualValues has what clients send in the headers that describe one connection instead of the request.
//
// HTTP/2 forbids most of these headers and proxies remove them, yet some clients sign them: AWS's C producer
// signs Connection and Transfer-Encoding before libcurl chooses the protocol. If such a header does not arrive,
// the verifier tries these values in its place. That weakens nothing, because the signature must still match
// all else, and no operation depends on these headers. A header that one depends on must never be added here.
var usualValues = map[string][]string{
	"connection":        {"keep-alive", "Keep-Alive", "close"},
	"expect":            {"100-continue", "100-Continue"},
	"proxy-connection":  {"keep-alive"},
	"te":                {"trailers"},
	"transfer-encoding": {"chunked"},
}

// guesses returns each combination of values that the signed hop-by-hop headers of r may have had before
// they were removed or replaced. There are at most eight, and usually one that is nil.
func (s *Signature) guesses(r *http.Request) []map[string]string {
	all := []map[string]string{nil}
	for name := range strings.SplitSeq(s.headers, ";") {
		values := usualValues[name]
		if values == nil {
			continue
		}
		arrived := len(headerValues(r, name)) > 0
		var next []map[string]string
		if arrived {
			if name != "connection" { // the only one that a proxy replaces with its own
				continue
			}
			next = slices.Clone(all)
		}
		for _, guess := range all {
			for _, value := range values {
				extended := map[string]string{name: value}
				maps.Copy(extended, guess)
				next = append(next, extended)
			}
		}
		all = next
	}
	return all
}

// headerValues returns the values of a header, whose name is in lower case.
func headerValues(r *http.Request, name string) []string {
	if name == "transfer-encoding" { // net/http takes it out of the headers
		return r.TransferEncoding
	}
	return r.Header.Values(name)
}

// mismatch returns the error for a signature that does not match. It names a signed header that did not arrive,
// because the secret is then probably right.
func (s *Signature) mismatch(r *http.Request, length int) *Error {
	for name := range strings.SplitSeq(s.headers, ";") {
		if usualValues[name] == nil && s.appendHeader([]byte{}, r, name, length) == nil {
			return invalid(messageWrong + " The signed header '" + name + "' did not arrive. If HTTP/2 or a proxy removes it, do not sign it.")
		}
	}
	return invalid(messageWrong)
}
