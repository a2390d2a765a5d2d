package reach

import (
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strings"
	"syscall"
	"testing"
)

func TestRouted(t *testing.T) {
	for text, want := range map[string]bool{
		"127.0.0.1": false, "127.9.9.9": false, "::1": false, "169.254.169.254": false, "fe80::1": false, "0.0.0.0": false, "0.1.2.3": false, "::": false,
		"224.0.0.1": false, "ff02::1": false, "64:ff9b::7f00:1": false, "64:ff9b::a9fe:a9fe": false, "fd00:ec2::254": false, "168.63.129.16": false,
		"10.0.0.1": true, "192.168.1.1": true, "93.184.216.34": true, "2001:db8::1": true, "64:ff9b::5db8:d822": true,
	} {
		if got := routed(netip.MustParseAddr(text)); got != want {
			t.Errorf("%s may be reached: %v", text, got)
		}
	}
}

// An address of this machine is refused, whatever network it is of.
func TestOwnAddress(t *testing.T) {
	for _, text := range []string{"127.0.0.1", "203.0.113.7"} {
		if mine, err := own(netip.MustParseAddr(text)); err != nil || mine != (text == "127.0.0.1") {
			t.Errorf("%s is of this machine: %v, %v", text, mine, err)
		}
	}
}

func TestDeniedNetlinkNamesTheRemedy(t *testing.T) {
	for errno, want := range map[syscall.Errno]bool{syscall.EAFNOSUPPORT: true, syscall.EMFILE: false} {
		err := listingError(&net.OpError{Op: "route", Net: "ip+net", Err: os.NewSyscallError("netlinkrib", errno)})
		if !errors.Is(err, errno) || strings.Contains(err.Error(), "AF_NETLINK") != want {
			t.Errorf("got %q; want the remedy: %v", err, want)
		}
	}
}

func TestLocalServer(t *testing.T) {
	s := httptest.NewServer(http.RedirectHandler("http://example.com/", http.StatusFound))
	defer s.Close()
	_, port, _ := strings.Cut(strings.TrimPrefix(s.URL, "http://"), ":")
	for _, host := range []string{"127.0.0.1", "localhost", "[::ffff:127.0.0.1]"} {
		r, err := (Policy{}).HTTP().Get("http://" + host + ":" + port)
		if err == nil {
			r.Body.Close()
		}
		if err == nil || !strings.Contains(err.Error(), "--delivery-local") {
			t.Errorf("%s was reached: %v", host, err)
		}
	}
	r, err := (Policy{Local: true}).HTTP().Get(s.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	if r.StatusCode != http.StatusFound {
		t.Errorf("a redirect was followed to a %d", r.StatusCode)
	}
}
