package objectstore

import (
	"crypto/x509"
	"net/http"

	"github.com/runnel-io/runnel/delivery/reach"
)

// idleConnections is enough for all concurrent reads of tiered storage to reuse their connections.
const idleConnections = 40

// HTTPClient returns an HTTP client for servers that the operator has configured: object
// stores, the Iceberg catalog and the Lambda endpoint. Unlike destinations that users name, these
// may be local or behind a proxy.
func HTTPClient(roots *x509.CertPool) *http.Client {
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.TLSClientConfig, t.MaxIdleConnsPerHost = reach.Policy{Roots: roots}.TLS(), idleConnections
	return &http.Client{Transport: t, CheckRedirect: keepMethod}
}

// keepMethod follows a redirect only if it keeps the method. After a 301, 302 or 303 Go repeats
// a write as a GET, whose 200 would be mistaken for a successful write.
func keepMethod(next *http.Request, via []*http.Request) error {
	const maxRedirects = 10
	if next.Method != via[0].Method || len(via) >= maxRedirects {
		return http.ErrUseLastResponse
	}
	return nil
}
