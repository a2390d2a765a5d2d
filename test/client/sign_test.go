package client_test

import (
	"context"
	"net"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/stream"
)

// TestSignaturesStaySecret has a client call a node in the clear, by its own machine's
// address and by that of another one.
func TestSignaturesStaySecret(t *testing.T) {
	n := testcluster.Start(t, broker.Config{}, func(cfg *node.Config) { cfg.Auth = auth.Strict })
	k, err := n.Client(t).CreateKey(t.Context(), client.KeySpec{Policies: []string{`{"Statement":{"Effect":"Allow","Action":"*","Resource":"*"}}`}, Session: true})
	if err != nil {
		t.Fatal(err)
	}
	key := client.WithKey(k.ID, k.Secret, k.SessionToken)
	if _, _, err := n.Client(t, key).ListStreams(t.Context(), "", 0); err != nil {
		t.Error(err)
	}
	far, err := client.New("passthrough:///10.1.2.3:7070", key, client.WithDialOptions(grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "tcp", n.Addr())
	})))
	if err != nil {
		t.Fatal(err)
	}
	defer far.Close()
	if _, _, err := far.ListStreams(t.Context(), "", 0); stream.CodeOf(err) != stream.CodeAccessDenied || !strings.Contains(err.Error(), "not signed") {
		t.Errorf("%v: the call was signed for everybody on the way to read", err)
	}
}
