package settingcheck

import (
	"context"
	"io"
	"log"
	"net"
	"net/http/httptest"
	"slices"
	"testing"

	"google.golang.org/grpc"
)

func TestDifferences(t *testing.T) {
	t.Parallel()
	var got []string
	for _, c := range differences(map[string]Values{
		"a":   {"auth": "strict", "quotas": "on", "region": "x"},
		"b":   {"auth": "form", "quotas": "off", "region": "x", "newer": "1"},
		"c":   {"auth": "form", "quotas": "off"},
		"old": nil,
	}) {
		got = append(got, c.Message)
	}
	slices.Sort(got)
	if want := []string{
		`--auth is "form" on node b, but "strict" on node a`,
		`--auth is "form" on node c, but "strict" on node a`,
		`--quotas is "on" on node a, but "off" on nodes b and c`,
	}; !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func TestSpeaksTLS(t *testing.T) {
	t.Parallel()
	secure, other := httptest.NewUnstartedServer(nil), httptest.NewServer(nil)
	secure.EnableHTTP2, secure.Config.ErrorLog = true, log.New(io.Discard, "", 0)
	secure.StartTLS()
	defer secure.Close()
	defer other.Close()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	plain := grpc.NewServer()
	go func() { _ = plain.Serve(l) }() // it ends with Stop
	defer plain.Stop()

	k := &Checker{dial: func(ctx context.Context, addr string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}}
	for server, want := range map[net.Listener][2]bool{secure.Listener: {true, true}, l: {false, true}, other.Listener: {false, false}} {
		if isSecure, known := k.speaksTLS(t.Context(), server.Addr().String()); [2]bool{isSecure, known} != want {
			t.Errorf("got secure %v and known %v, want %v", isSecure, known, want)
		}
	}
}
