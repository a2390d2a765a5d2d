package origin

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// privateDomains are those in which nobody can register a public name.
var privateDomains = []string{"localhost", "localdomain", "local", "internal", "svc", "home.arpa"}

// loopbackDomains are public, but their owners point every name in them at 127.0.0.1. The
// instructions of AWS emulators use them as endpoints.
var loopbackDomains = []string{"localhost.localstack.cloud", "localhost.floci.io", "localtest.me", "lvh.me"}

// MayBeRebound reports whether r came without TLS for an unlisted name that a stranger could register.
// That excludes the names of services in Docker and Kubernetes.
func (p Policy) MayBeRebound(r *http.Request) bool {
	if r.TLS != nil || p.CheckHost(r) == nil {
		return false
	}
	host := strings.TrimSuffix(hostOf(r), ".")
	under := func(domain string) bool { return host == domain || strings.HasSuffix(host, "."+domain) }
	return strings.Contains(host, ".") && !slices.ContainsFunc(privateDomains, under) && !slices.ContainsFunc(loopbackDomains, under)
}

func hostOf(r *http.Request) string { return strings.ToLower((&url.URL{Host: r.Host}).Hostname()) }

type onLoopbackKey struct{}

// BaseContext is the http.Server.BaseContext of a server that does not authenticate its callers. It
// turns on CheckForeignHost if the server listens on loopback. Any other server may have public
// names, which the node does not know.
func BaseContext(l net.Listener) context.Context {
	addr, ok := l.Addr().(*net.TCPAddr)
	return context.WithValue(context.Background(), onLoopbackKey{}, ok && addr.IP.IsLoopback())
}

// CheckForeignHost returns an error if r reached a server on loopback under a name that may have
// been rebound. A page can choose its User-Agent, so the check applies to every client.
func (p Policy) CheckForeignHost(r *http.Request) error {
	if onLoopback, _ := r.Context().Value(onLoopbackKey{}).(bool); !onLoopback || !p.MayBeRebound(r) {
		return nil
	}
	return fmt.Errorf("this address is on loopback and does not serve the host name %.200q, which a web page could have pointed at it: "+
		"use localhost or the IP address, or add the URL to the node's --cors-origin", r.Host)
}
