package node

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/kinesis"
	"github.com/aws/smithy-go"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node/internal/access"
)

// signedBy is an SDK's client of a node. It does not try again.
func signedBy(t *testing.T, n *Node, k client.NewKey) *kinesis.Client {
	return kinesis.New(kinesis.Options{
		Region: "us-east-1", BaseEndpoint: aws.String("http://" + n.Addr().HTTP), Retryer: aws.NopRetryer{},
		Credentials: credentials.NewStaticCredentialsProvider(k.ID, k.Secret, k.SessionToken),
		HTTPClient:  testenv.SDKClient{Client: testnet.HTTPClient(t)},
	})
}

func codeOf(err error) string {
	var e smithy.APIError
	if errors.As(err, &e) {
		return e.ErrorCode()
	}
	return ""
}

// written is a log that several nodes write.
type written struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (w *written) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.buf.Write(p)
}

func (w *written) String() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.buf.String()
}

const (
	mayAll  = `{"Statement":{"Effect":"Allow","Action":"*","Resource":"*"}}`
	mayList = `{"Statement":{"Effect":"Allow","Action":"kinesis:List*","Resource":"*"}}`
)

// TestStrictCluster makes keys at one node and uses them at another.
func TestStrictCluster(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		log := &written{}
		c := startTrio(t, func(_ int, cfg *Config) {
			cfg.Auth, cfg.Audit = auth.Strict, auth.NewAudit(log, func(err error) { t.Error(err) })
			cfg.HTTP, cfg.GRPC = testnet.Listen(t), testnet.Listen(t)
		})
		ctx, cancel := context.WithTimeout(t.Context(), clusterPatience)
		defer cancel()
		admin := c.client(c.nodes[0].Addr().GRPC)
		list := func(k client.NewKey) string {
			_, err := signedBy(t, c.nodes[2], k).ListStreams(ctx, &kinesis.ListStreamsInput{})
			return codeOf(err)
		}
		if got := list(client.NewKey{AccessKey: client.AccessKey{ID: "test"}, Secret: "test"}); got != auth.CodeUnrecognized {
			t.Errorf("a stranger gets %q", got)
		}
		ann, err := admin.CreateKey(ctx, client.KeySpec{User: "ann", Policies: []string{mayAll}, Session: true, ExpiresAfter: time.Hour})
		if err != nil {
			t.Fatal(err)
		}
		bob, err := admin.CreateKey(ctx, client.KeySpec{User: "bob", Policies: []string{mayList}})
		if err != nil {
			t.Fatal(err)
		}
		testenv.Eventually(t, "keys are known everywhere", func() bool { return list(ann) == "" && list(bob) == "" })
		create := &kinesis.CreateStreamInput{StreamName: aws.String("orders"), ShardCount: aws.Int32(1)}
		if _, err := signedBy(t, c.nodes[2], bob).CreateStream(ctx, create); codeOf(err) != "AccessDeniedException" || !strings.Contains(err.Error(), "user/bob is not authorized") {
			t.Errorf("bob creates a stream: %v", err)
		}
		if _, err := signedBy(t, c.nodes[2], ann).CreateStream(ctx, create); err != nil {
			t.Errorf("ann creates no stream: %v", err)
		}
		if err := admin.SetKeyDisabled(ctx, ann.ID, true); err != nil {
			t.Fatal(err)
		}
		// How soon a node hears of it, TestLockedOutKeysAreKnownInTime in broker says. From then on the key is good for nothing.
		if _, err := c.nodes[2].Broker().Latest(ctx, "orders"); err != nil {
			t.Fatal(err)
		}
		if got := list(ann); got != auth.CodeUnrecognized {
			t.Errorf("at a node that has heard that the key is disabled it gets %q", got)
		}
		for _, want := range []string{
			`"msg":"kinesis:CreateStream","resource":"*","outcome":"AccessDeniedException","key":"` + bob.ID, `"msg":"runnel:DisableKey","resource":"key/` + ann.ID,
		} {
			if !strings.Contains(strings.ReplaceAll(log.String(), `arn:aws:kinesis:us-east-1:000000000000:stream/orders`, "*"), want) {
				t.Errorf("%s is missing in\n%s", want, log.String())
			}
		}
	})
}

func TestResourcePolicies(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startTrio(t, nil)
		ctx, cancel := context.WithTimeout(t.Context(), clusterPatience)
		defer cancel()
		c.create(ctx, "orders", 1)
		b := c.nodes[0].Broker()
		known := access.NewView(b, c.nodes[0].home(), c.nodes[0].queues)
		arn := b.StreamARN("orders")
		consumer, err := b.RegisterConsumer(ctx, "orders", "billing", nil)
		if err != nil {
			t.Fatal(err)
		}
		testenv.Eventually(t, "the consumer is active", func() bool {
			info, err := b.DescribeConsumer(ctx, broker.Resource{Stream: "orders", Consumer: "billing"})
			return err == nil && info.Status == "ACTIVE"
		})
		for r, text := range map[broker.Resource]string{{Stream: "orders"}: "{1}", {Stream: "orders", Consumer: "billing"}: "{2}"} {
			if err := b.SetPolicy(ctx, r, text); err != nil {
				t.Fatal(err)
			}
		}
		testenv.Eventually(t, "the policies are known", func() bool {
			return known.ResourcePolicy(arn) == "{1}" && known.ResourcePolicy(consumer.ARN) == "{2}"
		})
		for _, other := range []string{"*", "", arn + "s", strings.Replace(arn, "us-east-1", "eu-west-1", 1), strings.Replace(arn, "stream/", "channel/", 1), consumer.ARN + "0"} {
			if text := known.ResourcePolicy(other); text != "" {
				t.Errorf("%s has the policy %s", other, text)
			}
		}
	})
}
