package client

import (
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/test/bufconn"

	"github.com/runnel-io/runnel/stream"
)

// No call is sent before HTTP/2's handshake ends, so a change has certainly not been made, and can be retried.
func TestAFailedHandshakeIsNoUnknownOutcome(t *testing.T) {
	for name, silence := range map[string]time.Duration{
		"a load balancer without a node closes the connection": time.Millisecond,
		"a stalled node does not respond in time":              4 * time.Second,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := bufconn.Listen(4096)
				defer l.Close()
				go func() {
					for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
						time.AfterFunc(silence, func() { _ = conn.Close() })
					}
				}()
				wantCode(t, clientOf(t, l).DeleteStream(limited(t), "s"), stream.CodeUnavailable)
			})
		})
	}
}
