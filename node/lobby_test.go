package node

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"fmt"
	"testing"

	"google.golang.org/grpc/credentials"
	grpcpeer "google.golang.org/grpc/peer"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	nodev1 "github.com/runnel-io/runnel/proto/node/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// withCertificate is a call that comes with a certificate for a name.
func withCertificate(ctx context.Context, name string) context.Context {
	state := tls.ConnectionState{PeerCertificates: []*x509.Certificate{{Subject: pkix.Name{CommonName: name}}}}
	return grpcpeer.NewContext(ctx, &grpcpeer.Peer{AuthInfo: credentials.TLSInfo{State: state}})
}

// Who has a certificate of the cluster's authority can not take the place of a member
// that has another, whatever it says.
func TestCertificateIsOfItsNode(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startTrio(t, func(i int, cfg *Config) { cfg.Broker.CertName = fmt.Sprint("name", i) })
		member := c.nodes[1].asMember()
		member.Start += 1 << 32
		member.Peer = "elsewhere:1"
		claim, err := json.Marshal(member)
		if err != nil {
			t.Fatal(err)
		}
		door := lobby{n: c.nodes[0]}
		calls := map[string]func(context.Context) error{
			"hello": func(ctx context.Context) error {
				_, err := door.Hello(ctx, &nodev1.HelloRequest{From: &nodev1.Greeting{
					Node: member.ID, Start: member.Start, Cluster: c.nodes[0].known().cluster, Address: member.Peer,
				}})
				return err
			},
			"join": func(ctx context.Context) error {
				_, err := door.Join(ctx, &nodev1.JoinRequest{Node: claim})
				return err
			},
		}
		for name, call := range calls {
			if err := wire.FromStatus(call(withCertificate(t.Context(), "name2"))); stream.CodeOf(err) != stream.CodeAccessDenied {
				t.Errorf("%s: %v", name, err)
			}
		}
		if at := c.nodes[0].whereIs(member.ID); at != c.addrs[1] {
			t.Errorf("the member is looked for at %s", at)
		}

		// A new node is known by the certificate that it comes with.
		fresh := member
		fresh.ID, fresh.CertName = "00000000000000ff", "name0"
		if claim, err = json.Marshal(fresh); err != nil {
			t.Fatal(err)
		}
		if err := calls["join"](withCertificate(testTime(t), "name3")); err != nil {
			t.Fatal(err)
		}
		testenv.Eventually(t, "it is known by the name in its certificate", func() bool {
			n, _ := c.nodes[0].nodeOf(fresh.ID)
			return n.CertName == "name3"
		})
	})
}
