//go:build faults

package mirror

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/kinesis"

	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// timeout only ends a test that has already gone wrong.
const timeout = 2 * time.Minute

type accessKey struct{ ID, Secret string }

// anyKey is for servers that verify no signature.
var anyKey = accessKey{"test", "test"}

func (k accessKey) env() []string {
	return []string{"AWS_ACCESS_KEY_ID=" + k.ID, "AWS_SECRET_ACCESS_KEY=" + k.Secret}
}

// site is a cluster whose mirrors may connect to this machine. The nodes' AWS chain finds anyKey.
type site struct {
	processes.Cluster
	t       testing.TB
	secrets string
	// The key and the region of the site's clients.
	key    accessKey
	region string
	https  *http.Client // nil unless the AWS port has TLS
}

// newSite returns a site that has not started.
func newSite(t testing.TB, nodes int, flags ...string) *site {
	t.Helper()
	s := &site{t: t, secrets: t.TempDir(), key: anyKey, region: "us-east-1"}
	runnel := processes.Runnel(t, anyKey.env()...)
	var peers []string
	for range nodes {
		n := processes.NewNode(t, runnel)
		s.Cluster, peers = append(s.Cluster, n), append(peers, n.Peer)
	}
	for _, n := range s.Cluster {
		n.Args = slices.Concat([]string{
			"server", "--join", strings.Join(peers, ","), "--bootstrap-expect", strconv.Itoa(nodes),
			"--delivery-local", "--delivery-secrets", s.secrets,
		}, flags)
	}
	return s
}

func startSite(t testing.TB, nodes int, flags ...string) *site {
	t.Helper()
	s := newSite(t, nodes, flags...)
	s.Start()
	return s
}

// cli returns the command line of the site's clients.
func (s *site) cli() processes.Program {
	return s.CLI().With(s.key.env()...).With("RUNNEL_REGION=" + s.region)
}

// run runs a command that must succeed, and returns its output. Spaces separate the arguments.
func (s *site) run(line string) string {
	s.t.Helper()
	return s.cli().MustRun(s.t, strings.Fields(line)...)
}

// createKey creates an access key as a local operator.
func (s *site) createKey(flags ...string) (key accessKey) {
	s.t.Helper()
	out := s.CLI().With(accessKey{}.env()...).MustRun(s.t, append([]string{"key", "create", "--output", "json"}, flags...)...)
	must(s.t, json.Unmarshal([]byte(out), &key))
	return key
}

// writeSecret gives all nodes a secret file.
func (s *site) writeSecret(name string, value any) {
	s.t.Helper()
	text, err := json.Marshal(value)
	must(s.t, err)
	must(s.t, os.WriteFile(filepath.Join(s.secrets, name), text, 0o600))
}

func (s *site) kinesis() *kinesis.Client { return s.kinesisAt(s.Cluster[0]) }

func (s *site) kinesisAt(n *processes.Node) *kinesis.Client {
	c := kinesisClient(n.URL(), s.region, s.key)
	if s.https == nil {
		return c
	}
	return kinesis.New(c.Options(), func(o *kinesis.Options) {
		o.BaseEndpoint, o.HTTPClient = new("https://"+n.HTTP), testenv.SDKClient{Client: s.https}
	})
}

// kinesisClient returns a client that tries each call once, so that each put has one outcome.
func kinesisClient(url, region string, key accessKey) *kinesis.Client {
	return kinesis.New(kinesis.Options{
		BaseEndpoint: &url, Region: region, Retryer: aws.NopRetryer{},
		Credentials: credentials.NewStaticCredentialsProvider(key.ID, key.Secret, ""),
		HTTPClient:  testenv.SDKClient{Client: &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}},
	})
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
