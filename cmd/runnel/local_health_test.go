package main

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/local"
)

// A node binds its ports before it opens its data, which can take long.
func TestHealthOfANodeThatDoesNotRespondYet(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go func() {
		if conn, err := l.Accept(); err == nil {
			defer conn.Close()
			_, _ = conn.Read(make([]byte, 1)) // the request has been sent
			cancel()
		}
	}()
	_, err = local.AskReady(ctx, l.Addr().String())
	var f *cli.Failure
	if !errors.As(err, &f) || f.Code != cli.ExitUnavailable || !strings.Contains(err.Error(), "has not responded") || !strings.Contains(f.Hint, "still starting") {
		t.Errorf("got %v, %+v", err, f)
	}
}
