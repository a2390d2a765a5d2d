//go:build faults

package tier

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/kinesis"

	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

const timeout = 2 * time.Minute

// nodeEnv gives a process the bucket's key, and the heap of a 256 MiB container.
var nodeEnv = []string{
	"AWS_ACCESS_KEY_ID=" + deliverytest.BucketKey, "AWS_SECRET_ACCESS_KEY=" + deliverytest.BucketSecret, "GOMEMLIMIT=204MiB",
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expect(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}

// cluster is a set of nodes with strict authentication, and an operator's key.
type cluster struct {
	id            string
	nodes         processes.Cluster
	keyID, secret string
	toEvict       float64 // a lower bound for runnel_tier_evicted_bytes once all puts so far are evicted
}

func connect(t *testing.T, nodes processes.Cluster) *cluster {
	c := &cluster{nodes: nodes}
	env := c.must(t, "key", "create", "--operator", "--output", "env")
	value := func(name string) string { return regexp.MustCompile(name + `='?([^'\s]+)`).FindStringSubmatch(env)[1] }
	c.keyID, c.secret = value("AWS_ACCESS_KEY_ID"), value("AWS_SECRET_ACCESS_KEY")
	c.id = c.status(t).Cluster
	return c
}

// run runs a command as the operator, and returns its standard output.
func (c *cluster) run(t *testing.T, args ...string) (string, error) {
	t.Helper()
	r := c.nodes.CLI().With("AWS_ACCESS_KEY_ID="+c.keyID, "AWS_SECRET_ACCESS_KEY="+c.secret).Run(t, args...)
	return r.Stdout, r.Err()
}

func (c *cluster) must(t *testing.T, args ...string) (out string) {
	t.Helper()
	testenv.Within(t, timeout, "the command succeeds", func() (err error) {
		out, err = c.run(t, args...)
		return err
	})
	return out
}

// change repeats a command until it succeeds, or its error says that an earlier attempt did.
func (c *cluster) change(t *testing.T, done string, args ...string) {
	t.Helper()
	testenv.Within(t, timeout, "the change succeeds", func() error {
		if _, err := c.run(t, args...); err != nil && !strings.Contains(err.Error(), done) {
			return err
		}
		return nil
	})
}

type status struct {
	Cluster string
	Nodes   []struct{ ID, Peer string }
	Groups  []struct{ ID, Shards int }
	Tier    struct {
		EvictedBytes int64
	}
}

func (c *cluster) status(t *testing.T) (s status) {
	t.Helper()
	check(t, json.Unmarshal([]byte(c.must(t, "cluster", "status", "--output", "json")), &s))
	return s
}

func (c *cluster) kinesis(region string) *kinesis.Client {
	return kinesis.New(kinesis.Options{
		Region: region, BaseEndpoint: new(c.nodes[0].URL()), Retryer: aws.NopRetryer{},
		Credentials: credentials.NewStaticCredentialsProvider(c.keyID, c.secret, ""),
	}, func(o *kinesis.Options) { o.HTTPClient = testenv.SDKClient{Client: o.HTTPClient} })
}

// metric returns the sum of a metric's series on the nodes.
func metric(t *testing.T, name string, nodes ...*processes.Node) (sum float64) {
	t.Helper()
	for _, n := range nodes {
		value, err := n.Metric(name)
		check(t, err)
		sum += value
	}
	return sum
}

// waitEvicted waits until no replica has a record on its disk.
func (c *cluster) waitEvicted(t *testing.T) {
	t.Helper()
	testenv.Within(t, timeout, "all records are evicted", func() error {
		// The metrics lag, so no local bytes could also mean that the last put is not counted yet.
		evicted, local := metric(t, "runnel_tier_evicted_bytes", c.nodes...), metric(t, "runnel_tier_local_bytes", c.nodes...)
		c.toEvict = max(c.toEvict, evicted)
		return expect(local == 0 && evicted == c.toEvict, "%.0f bytes are local, and %.0f of %.0f are evicted", local, evicted, c.toEvict)
	})
}

// procValue returns a number from a file in the node's /proc directory.
func procValue(t *testing.T, n *processes.Node, file, name string) int {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", n.PID(), file))
	check(t, err)
	v, err := strconv.Atoi(string(regexp.MustCompile(name + `:\s+(\d+)`).FindSubmatch(text)[1]))
	check(t, err)
	return v
}
