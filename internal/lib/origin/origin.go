// Package origin decides which web pages may call a node from a browser.
//
// A node on loopback is reachable by every page that its user opens, either across origins or,
// after DNS rebinding, under the page's own host name. Pages served from loopback are allowed;
// the operator lists any others. MayBeRebound, CheckHost and CheckForeignHost also apply to clients that
// are not browsers, because a page can pose as one.
package origin

import (
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// Any is the entry that allows every origin.
const Any = "*"

// Check returns an error if entry is neither Any nor an origin such as https://app.example.com.
func Check(entry string) error {
	if _, ok := parse(entry); !ok && entry != Any {
		return fmt.Errorf("%q is not an origin: use SCHEME://HOST[:PORT] without a path or wildcard, such as https://app.example.com, or * for all", entry)
	}
	return nil
}

// site is an origin in canonical form: lower case, without its scheme's default port.
type site struct{ scheme, host, port string }

func parse(text string) (site, bool) {
	u, err := url.Parse(strings.TrimSuffix(strings.ToLower(text), "/"))
	if err != nil || u.Scheme == "" || u.Hostname() == "" || u.User != nil || u.Path != "" || strings.ContainsAny(text, "*?#,") {
		return site{}, false
	}
	s := site{u.Scheme, u.Hostname(), u.Port()}
	if s.scheme == "http" && s.port == "80" || s.scheme == "https" && s.port == "443" {
		s.port = ""
	}
	return s, true
}

// Policy is a set of allowed origins. The zero value allows loopback origins only. It is safe
// for concurrent use.
type Policy struct {
	all    bool
	listed []site
}

// NewPolicy returns a Policy that allows loopback origins and the entries. An entry that fails
// Check allows nothing.
func NewPolicy(entries []string) Policy {
	p := Policy{all: slices.Contains(entries, Any)}
	for _, entry := range entries {
		if s, ok := parse(entry); ok {
			p.listed = append(p.listed, s)
		}
	}
	return p
}

// CheckOrigin returns an error if r has an Origin header that is not allowed. Browsers send the
// header with every request except GET and HEAD, including same-origin requests and those that
// need no preflight. This check therefore protects a server on which GET does nothing.
func (p Policy) CheckOrigin(r *http.Request) error {
	text := r.Header.Get("Origin")
	if text == "" || p.all {
		return nil
	}
	// "null" does not parse. Any page can send it from a sandboxed frame.
	if s, ok := parse(text); ok && (loopback(s.host) || slices.Contains(p.listed, s)) {
		return nil
	}
	return fmt.Errorf("browser requests from origin %.200q are not allowed: start the node with --cors-origin to allow that origin", text)
}

// CheckRead is CheckOrigin for a server that responds to GET, which browsers may send without
// an Origin header.
func (p Policy) CheckRead(r *http.Request) error {
	if p.all || r.Header.Get("Origin") != "" || !fromBrowser(r) {
		return p.CheckOrigin(r)
	}
	if r.Header.Get("Sec-Fetch-Site") == "cross-site" && r.Header.Get("Sec-Fetch-Dest") != "document" {
		return fmt.Errorf("a page of another site may not embed %.200q: open the address directly", r.URL.Path)
	}
	return p.CheckHost(r)
}

// CheckHost returns an error if r may come from a page that has rebound its DNS name to this node.
// Such a page sends that name as Host. An IP address cannot be rebound.
func (p Policy) CheckHost(r *http.Request) error {
	host := hostOf(r)
	if _, err := netip.ParseAddr(host); err == nil || p.all || loopback(host) || slices.ContainsFunc(p.listed, func(s site) bool { return s.host == host }) {
		return nil
	}
	return fmt.Errorf("browser requests for host %.200q are not allowed: use the node's IP address, or add the host's origin to --cors-origin", r.Host)
}

// fromBrowser reports whether a browser sent r. Sec-Fetch-Mode is no evidence, because Node's
// fetch sends it. Sec-Fetch-Site is not enough, because browsers omit it for plain HTTP to a
// host other than loopback. "Mozilla/" would match PowerShell and many monitors.
func fromBrowser(r *http.Request) bool {
	agent := r.UserAgent()
	return r.Header.Get("Sec-Fetch-Site") != "" || strings.Contains(agent, "AppleWebKit/") || strings.Contains(agent, "Gecko/")
}

// loopback reports whether host names this machine. Browsers resolve *.localhost without DNS.
func loopback(host string) bool {
	if addr, err := netip.ParseAddr(host); err == nil {
		return addr.Unmap().IsLoopback()
	}
	return host == "localhost" || strings.HasSuffix(host, ".localhost")
}
