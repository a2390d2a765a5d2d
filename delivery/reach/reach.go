// Package reach keeps delivery streams from where their operator does not want them. Who
// creates one says where records go, and the node carries them there from inside the
// network: without a check it would also speak to the node's own ports for him, or to the
// service that hands the machine its credentials.
package reach

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"syscall"
	"time"
)

// Policy says where delivery streams may connect to: anywhere, but not to this machine or to
// addresses that are not routed, unless that is allowed.
type Policy struct {
	Local bool // allow those, too
	// Roots are the certificate authorities that destinations are verified with; nil means the system's.
	Roots *x509.CertPool
}

// TLS returns a new configuration for connections to destinations.
func (p Policy) TLS() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: p.Roots}
}

// Dialer makes connections that the policy allows. The address is checked after names are
// resolved, so that no name leads around it.
func (p Policy) Dialer() *net.Dialer {
	return &net.Dialer{Timeout: 10 * time.Second, KeepAlive: 30 * time.Second, ControlContext: p.control}
}

func (p Policy) control(_ context.Context, _, address string, _ syscall.RawConn) error {
	if p.Local {
		return nil
	}
	at, err := netip.ParseAddrPort(address)
	if err != nil {
		return fmt.Errorf("connect to %s: %w", address, err)
	}
	a := at.Addr().Unmap().WithZone("")
	mine, err := own(a)
	if err != nil {
		return err
	}
	if mine || !routed(a) {
		return fmt.Errorf("delivery streams and mirrors may not connect to %s: it is this machine or a local address; --delivery-local allows it", a)
	}
	return nil
}

// translated are addresses that stand for those of IPv4, whose last 32 bits they have.
var translated = netip.MustParsePrefix("64:ff9b::/96")

func routed(a netip.Addr) bool {
	if translated.Contains(a) {
		b := a.As16()
		a = netip.AddrFrom4([4]byte(b[12:]))
	}
	return !a.IsLoopback() && !a.IsLinkLocalUnicast() && !a.IsUnspecified() && !a.IsMulticast() && !thisNetwork.Contains(a) &&
		!slices.Contains(informers, a)
}

// informers tell a machine of a cloud what it may know alone. Others have link-local addresses.
var informers = []netip.Addr{
	netip.MustParseAddr("fd00:ec2::254"), netip.MustParseAddr("168.63.129.16"), netip.MustParseAddr("100.100.100.200"), netip.MustParseAddr("192.0.0.192"),
}

// own tells whether an address is one of this machine.
func own(a netip.Addr) (bool, error) {
	all, err := net.InterfaceAddrs()
	if err != nil {
		return false, listingError(err)
	}
	return slices.ContainsFunc(all, func(one net.Addr) bool {
		p, err := netip.ParsePrefix(one.String())
		return err == nil && p.Addr().Unmap() == a
	}), nil
}

// listingError explains why the machine's addresses cannot be listed. Linux lists them through a netlink
// socket, which systemd denies with EAFNOSUPPORT unless the unit allows that address family.
func listingError(err error) error {
	if errors.Is(err, syscall.EAFNOSUPPORT) {
		err = fmt.Errorf("%w; add AF_NETLINK to RestrictAddressFamilies in the node's systemd unit, and restart the node", err)
	}
	return fmt.Errorf("list the addresses of this machine: %w", err)
}

// thisNetwork are addresses that some systems take for the machine itself.
var thisNetwork = netip.MustParsePrefix("0.0.0.0/8")

// Unsent tells whether a request failed because there was no connection to send it by.
func Unsent(err error) bool {
	var broken *net.OpError
	return errors.As(err, &broken) && broken.Op == "dial"
}

// HTTP is a client that keeps to the policy. It follows no redirects, which would take what
// is delivered elsewhere, and uses no proxy, which would connect for it.
func (p Policy) HTTP() *http.Client {
	return &http.Client{
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			DialContext: p.Dialer().DialContext, TLSClientConfig: p.TLS(), ForceAttemptHTTP2: true, TLSHandshakeTimeout: 10 * time.Second,
			MaxIdleConnsPerHost: 8, IdleConnTimeout: time.Minute, MaxResponseHeaderBytes: 64 << 10,
		},
	}
}
