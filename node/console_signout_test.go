package node_test

import (
	"bytes"
	"net/http"
	"testing"

	"google.golang.org/grpc/codes"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
)

func (u *consoleUser) signOut() *http.Response {
	return u.post("session", nil, func(r *http.Request) { r.Method = http.MethodDelete })
}

func TestSigningOutRevokesTheSessionOnEveryNode(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		addrs := map[string]string{} // of the console, by peer address
		listen := func(cfg *node.Config) {
			peer := cfg.Broker.Advertised.Peer
			if addrs[peer] == "" {
				addrs[peer] = testnet.Addr(t)
			}
			l, err := testnet.ListenAt(t, addrs[peer])
			if err != nil {
				t.Fatal(err)
			}
			cfg.Auth, cfg.HTTP = auth.Strict, l
		}
		var consoles []string
		nodes := testcluster.StartCluster(t, 3, listen, func(cfg *node.Config) { consoles = append(consoles, cfg.HTTP.Addr().String()) })
		// at returns a browser that always sends cookie to node i.
		at := func(i int, cookie string) *consoleUser {
			header := http.Header{"X-Runnel-Console": {"1"}, "Cookie": {cookie}, "Connection": {"close"}}
			return &consoleUser{t: t, node: nodes[i], http: *testnet.HTTPClient(t), url: "http://" + consoles[i] + "/_console/", header: header}
		}
		u := at(0, "")
		key := broker.AccessKey{ID: "ANN", Secret: "secret", Policies: []string{`{"Statement":{"Effect":"Allow","Action":"*","Resource":"*"}}`}}
		testenv.EventuallyNoError(t, "the cluster has formed", func() error {
			return u.node.Broker().CreateStream(t.Context(), broker.StreamSpec{Name: "orders", Shards: 1})
		})
		u.must(u.node.Broker().AddKey(t.Context(), key))
		signIn := func() string {
			resp := u.signIn(client.NewKey{AccessKey: client.AccessKey{ID: key.ID}, Secret: key.Secret}, "runnel-console")
			u.want(resp, `"signedIn":true`)
			return resp.Cookies()[0].Name + "=" + resp.Cookies()[0].Value
		}
		copied, other := signIn(), signIn() // in the same second
		expect := func(i int) {
			t.Helper()
			u.want(at(i, copied).kinesis("ListStreams", "{}"), "signed out")
			u.wantCode(at(i, copied).grpc("StreamService/ListStreams", nil), codes.Unauthenticated)
			u.want(at(i, other).kinesis("ListStreams", "{}"), "orders")
		}

		testenv.Eventually(t, "the second node knows the key", func() bool { _, ok := nodes[1].Broker().Key(key.ID); return ok })
		open := at(1, copied).preview()
		nodes[2].Stop() // and so misses the revocation
		if body := u.want(at(0, copied).signOut(), `"signedIn":false`); bytes.Contains(body, []byte("warning")) {
			t.Fatalf("signing out returned %s", body)
		}
		expect(1)
		expect(0)
		u.wantCode(open, codes.Unauthenticated)
		nodes[2].Restart(listen)
		expect(2)

		// A node on its own cannot know of revocations, and says that it could not store one.
		nodes[0].Stop()
		nodes[1].Stop()
		u.want(at(2, other).kinesis("ListStreams", "{}"), "ServiceUnavailable")
		failed := at(2, other).signOut()
		if u.want(failed, "was not revoked"); failed.Cookies()[0].MaxAge >= 0 {
			t.Error("a failed revocation has left the cookie in the browser")
		}
		nodes[0].Restart(listen)
		expect(0)
	})
}
