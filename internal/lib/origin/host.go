package origin

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
)

// privateDomains are those in which nobody can register a public name.
var privateDomains = []string{"localhost", "localdomain", "local", "internal", "svc", "home.arpa"}

// loopbackDomains are public, but their owners point every name in them at 127.0.0.1. The
// instructions of AWS emulators use them as endpoints.
var loopbackDomains = []string{"localhost.localstack.cloud", "localhost.floci.io", "localtest.me", "lvh.me"}

// accountLabel is what clients of S3 Control put before the endpoint's host, even if that is an IP
// address. Terraform reads the tags of buckets in that way.
var accountLabel = regexp.MustCompile(`^[0-9]{12}\.`)

// MayBeRebound reports whether r came without TLS for an unlisted name that a stranger could register.
// That excludes the names of services in Docker and Kubernetes, and the node's own names.
func (p Policy) MayBeRebound(r *http.Request) bool {
	if r.TLS != nil || p.CheckHost(r) == nil {
		return false
	}
	if account := accountLabel.FindString(r.Host); account != "" {
		endpoint := *r
		if endpoint.Host = r.Host[len(account):]; p.CheckHost(&endpoint) == nil {
			return false
		}
	}
	host := strings.TrimSuffix(hostOf(r), ".")
	if slices.Contains(serverOf(r).names, host) {
		return false
	}
	under := func(domain string) bool { return host == domain || strings.HasSuffix(host, "."+domain) }
	return strings.Contains(host, ".") && !slices.ContainsFunc(privateDomains, under) && !slices.ContainsFunc(loopbackDomains, under)
}

func hostOf(r *http.Request) string { return strings.ToLower((&url.URL{Host: r.Host}).Hostname()) }

// server describes the listener that a request has reached.
type server struct {
	onLoopback bool
	names      []string // in lower case, without a final dot
}

type serverKey struct{}

func serverOf(r *http.Request) server {
	s, _ := r.Context().Value(serverKey{}).(server)
	return s
}

type namedListener struct {
	net.Listener
	host string
}

// Named returns l with a record, for BaseContext, of the HOST:PORT that it was opened with.
func Named(l net.Listener, address string) net.Listener {
	host, _, _ := net.SplitHostPort(address) // an address of another form has no name
	return namedListener{l, host}
}

// hostname is replaced by tests.
var hostname = os.Hostname

// BaseContext is the http.Server.BaseContext of a server that does not authenticate its callers. It
// makes the names of the machine and of a Named listener local, and turns on CheckForeignHost if the
// server listens on loopback. Any other server may have public names, which the node does not know.
func BaseContext(l net.Listener) context.Context {
	addr, ok := l.Addr().(*net.TCPAddr)
	s := server{onLoopback: ok && addr.IP.IsLoopback()}
	machine, _ := hostname() // empty if it is unknown
	named, _ := l.(namedListener)
	for _, name := range []string{machine, named.host} {
		s.names = append(s.names, strings.TrimSuffix(strings.ToLower(name), "."))
	}
	return context.WithValue(context.Background(), serverKey{}, s)
}

// CheckForeignHost returns an error if r reached a server on loopback under a name that may have
// been rebound. A page can choose its User-Agent, so the check applies to every client.
func (p Policy) CheckForeignHost(r *http.Request) error {
	if !serverOf(r).onLoopback || !p.MayBeRebound(r) {
		return nil
	}
	return fmt.Errorf("this node listens on loopback and does not serve this request under the host name %.200q, which a web page could have pointed at it: "+
		"use localhost or the IP address, or start the node with --cors-origin %.200q", r.Host, "http://"+r.Host)
}
