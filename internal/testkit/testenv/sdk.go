package testenv

import (
	"io"
	"net/http"
)

// SDKClient wraps the HTTP client of aws-sdk-go-v2 to avoid a race in that SDK.
//
// The SDK closes a request's body when the response headers arrive, and the body's WriteTo then returns
// io.EOF as an error. If the server responds before net/http has checked for excess bytes, as it can on
// a busy machine's loopback, net/http closes the connection in the middle of the response.
type SDKClient struct {
	Client interface {
		Do(*http.Request) (*http.Response, error)
	}
}

// Do sends a request with a body that has no WriteTo method.
func (c SDKClient) Do(r *http.Request) (*http.Response, error) {
	if r.Body != nil && r.Body != http.NoBody {
		r.Body = struct{ io.ReadCloser }{r.Body}
	}
	return c.Client.Do(r)
}
