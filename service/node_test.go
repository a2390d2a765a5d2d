package service_test

import (
	"bytes"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/service"
)

// testNode is a node that serves miniature.
type testNode struct {
	*testcluster.Node

	t          *testing.T
	url, admin string
	strict     bool
	mini       miniature
	audit      lockedBuffer
}

type lockedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *lockedBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *lockedBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

func startNode(t *testing.T, mode auth.Mode, change ...func(*node.Config)) *testNode {
	t.Helper()
	l, admin := testnet.Listen(t), testnet.Listen(t)
	n := &testNode{t: t, url: "http://" + l.Addr().String(), admin: "http://" + admin.Addr().String(), strict: mode == auth.Strict}
	n.Node = testcluster.Start(t, broker.Config{}, append(change, func(cfg *node.Config) {
		cfg.Auth, cfg.HTTP, cfg.Admin, cfg.Audit = mode, l, admin, auth.NewAudit(&n.audit, func(err error) { t.Error(err) })
		cfg.Services = append(cfg.Services, func(*service.Env) service.Service { return &n.mini })
	})...)
	return n
}

// inEachMode runs a test against a node that verifies signatures and one that does not.
func inEachMode(t *testing.T, test func(*testing.T, *testNode)) {
	t.Parallel()
	for _, mode := range []auth.Mode{auth.Form, auth.Strict} {
		t.Run(string(mode), func(t *testing.T) {
			t.Parallel()
			test(t, startNode(t, mode))
		})
	}
}

// openPolicy allows everything on resources whose name begins with "open", and a few listings.
const openPolicy = `{"Statement": [
	{"Effect": "Allow", "Action": "*", "Resource": ["arn:aws:s3:::open*", "arn:aws:*:*:*:open*", "arn:aws:*:*:*:table/open*", "arn:aws:lambda:*:*:function:open*"]},
	{"Effect": "Allow", "Action": ["sts:*", "s3:ListBuckets", "kinesis:ListStreams", "runnel:Secret"], "Resource": "*"}]}`

func (n *testNode) key(spec client.KeySpec) aws.Credentials {
	n.t.Helper()
	spec.User = "ann"
	k, err := n.Client(n.t).CreateKey(n.t.Context(), spec)
	if err != nil {
		n.t.Fatal(err)
	}
	return aws.Credentials{AccessKeyID: k.ID, SecretAccessKey: k.Secret}
}

func (n *testNode) openKey() aws.Credentials {
	return n.key(client.KeySpec{Policies: []string{openPolicy}})
}

func (n *testNode) request(method, url, body string) *http.Request {
	n.t.Helper()
	r, err := http.NewRequestWithContext(n.t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		n.t.Fatal(err)
	}
	return r
}

// expect sends r, and checks the status of the response and a part of its body.
func (n *testNode) expect(r *http.Request, status int, part string) {
	n.t.Helper()
	r.Close = true
	response, err := testnet.HTTPClient(n.t).Do(r)
	if err != nil {
		n.t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != status || !strings.Contains(string(body), part) {
		n.t.Errorf("%s %s: %d %.500s, %v; want %d with %q", r.Method, r.URL.Path, response.StatusCode, body, err, status, part)
	}
}

// serveAWS gives a node without miniature a new AWS listener, which it needs for each start.
func (n *testNode) serveAWS(cfg *node.Config) {
	cfg.HTTP, cfg.Auth = testnet.Listen(n.t), auth.Off
	n.url = "http://" + cfg.HTTP.Addr().String()
}
