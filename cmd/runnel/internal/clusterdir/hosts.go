package clusterdir

import (
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/cmd/runnel/internal/bundle"
)

var (
	hostName = regexp.MustCompile(`^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\.)*[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)
	// numericEnd matches a mistyped IPv4 address, which no DNS name resembles.
	numericEnd = regexp.MustCompile(`(^|\.)[0-9]+$`)
)

// ParseHost returns the canonical form of an IP address or a DNS name.
func ParseHost(text string) (string, error) {
	bare := text
	if strings.HasPrefix(text, "[") && strings.HasSuffix(text, "]") {
		bare = text[1 : len(text)-1]
	}
	if ip, err := netip.ParseAddr(bare); err == nil {
		if ip.Zone() != "" || ip.Unmap().IsUnspecified() || ip.IsMulticast() || ip.Is6() && ip.IsLinkLocalUnicast() {
			return "", fmt.Errorf("%q is a wildcard, multicast or link-local address; use the address at which other machines reach this one", text)
		}
		return ip.Unmap().String(), nil
	}
	if _, _, err := net.SplitHostPort(text); err == nil {
		return "", fmt.Errorf("%q must be a host without a scheme or port; to change a port, use for example --set grpc=:7000", text)
	}
	name := strings.TrimSuffix(strings.ToLower(text), ".")
	if len(name) > 253 || !hostName.MatchString(name) || numericEnd.MatchString(name) {
		return "", fmt.Errorf("%.300q is neither an IP address nor a host name of letters, digits, hyphens and dots", text)
	}
	return name, nil
}

// parseBalancer reads HOST[:PORT][,HOST...], and returns the first as HOST:PORT.
func parseBalancer(text string) (address string, others []string, err error) {
	if text == "" {
		return "", nil, nil
	}
	if strings.Contains(text, "://") {
		return "", nil, fmt.Errorf("%q is a URL; write HOST or HOST:PORT", text)
	}
	hosts := strings.Split(text, ",")
	port := defaultPorts["http"]
	if host, given, err := net.SplitHostPort(strings.TrimSpace(hosts[0])); err == nil {
		if hosts[0] = host; !validPort(given) {
			return "", nil, fmt.Errorf("%q has no port between 1 and 65535", text)
		}
		port = given
	}
	for i := range hosts {
		if hosts[i], err = ParseHost(strings.TrimSpace(hosts[i])); err != nil {
			return "", nil, err
		}
	}
	return net.JoinHostPort(hosts[0], port), hosts[1:], nil
}

func validPort(text string) bool {
	n, err := strconv.ParseUint(text, 10, 16)
	return err == nil && n > 0 && strconv.FormatUint(n, 10) == text
}

func isIP(host string) bool { return net.ParseIP(host) != nil }

func isLoopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

// listenHost returns the host that a program listens on to be reached as host. A name may resolve to a
// loopback address on its own machine, as it does on Debian, so it stands for all addresses.
func listenHost(host string) string {
	if isIP(host) || isLoopback(host) {
		return host
	}
	return ""
}

// label returns a host's name in files and certificates. It must never change, because a node's
// certificate name is part of its identity.
func label(host string) string {
	const longest = 64 // of a certificate's common name
	if len(host) > longest {
		return host[:longest-9] + "_" + bundle.Digest([]byte(host))[:8]
	}
	return strings.ReplaceAll(host, ":", "_")
}
