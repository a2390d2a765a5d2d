package node

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/kinesis"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/directory"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/keyring"
)

const (
	ordersARN = "arn:aws:kinesis:us-east-1:000000000000:stream/orders"
	lakeARN   = "arn:aws:s3:::lake"
)

// policyTrio is a strict cluster with the stream orders and the bucket lake. Only the traffic between
// its nodes uses the fabric, so clients can reach a node that is slow or cut off.
type policyTrio struct {
	*trio
	fabric *testnet.Fabric
	hosts  [3]*testnet.Host
	admin  client.NewKey
	bob    client.NewKey // has rights only through the policy of a resource
}

func startPolicyTrio(t *testing.T) *policyTrio {
	const peerPort = 7072
	c := &policyTrio{fabric: testnet.NewFabric(time.Millisecond)}
	var join []string
	for i := range c.hosts {
		c.hosts[i] = c.fabric.AddHost()
		join = append(join, c.hosts[i].Addr(peerPort))
	}
	buckets, ring := t.TempDir(), &keyring.Ring{}
	if _, err := ring.Create(keyring.DefaultAlias, time.Now()); err != nil {
		t.Fatal(err)
	}
	objects, err := directory.Open(buckets)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = objects.Close() })
	c.trio = startTrio(t, func(i int, cfg *Config) {
		peer, err := c.hosts[i].Listen(peerPort)
		if err := errors.Join(err, cfg.Peer.Close()); err != nil {
			t.Error(err)
		}
		cfg.Peer, cfg.Dial, cfg.Join, cfg.Broker.Advertised.Peer = peer, c.hosts[i].Dial, join, join[i]
		cfg.Keys = ring
		cfg.Delivery.Buckets = func(bucket, _ string) (destination.Store, error) { return destination.Under(objects, bucket), nil }
		cfg.Auth, cfg.HTTP, cfg.GRPC, cfg.Delivery.Place.Dir = auth.Strict, testnet.Listen(t), testnet.Listen(t), buckets
	})
	t.Cleanup(c.fabric.Heal)
	operator := c.client(c.nodes[0].Addr().GRPC)
	c.admin, err = operator.CreateKey(t.Context(), client.KeySpec{Policies: []string{mayAll}})
	c.must(err)
	c.bob, err = operator.CreateKey(t.Context(), client.KeySpec{User: "bob", Policies: []string{mayList}})
	c.must(err)
	c.create(t.Context(), "orders", 1)
	_, err = c.s3(0, c.admin).CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: aws.String("lake")})
	c.must(err)
	return c
}

func (c *policyTrio) must(err error) {
	if c.t.Helper(); err != nil {
		c.t.Fatal(err)
	}
}

func (c *policyTrio) s3(node int, k client.NewKey) *s3.Client {
	return s3.New(s3.Options{
		Region: "us-east-1", BaseEndpoint: aws.String("http://" + c.nodes[node].Addr().HTTP), UsePathStyle: true, Retryer: aws.NopRetryer{},
		Credentials: credentials.NewStaticCredentialsProvider(k.ID, k.Secret, ""), HTTPClient: testenv.SDKClient{Client: testnet.HTTPClient(c.t)},
	})
}

// follower returns a node that does not lead the metadata group, and another node.
func (c *policyTrio) follower() (follower, other int) {
	if c.nodes[0].Broker().Cluster().LeadsMetadata() {
		return 1, 2
	}
	return 0, 1
}

func forBob(effect, resource string) *string {
	const format = `{"Statement":{"Effect":%q,"Principal":{"AWS":"arn:aws:iam::000000000000:user/bob"},"Action":"*","Resource":%q}}`
	return aws.String(fmt.Sprintf(format, effect, resource))
}

// setStreamPolicy gives orders a policy with an effect on bob, or deletes it if effect is "".
func (c *policyTrio) setStreamPolicy(via int, effect string) (err error) {
	api, arn := signedBy(c.t, c.nodes[via], c.admin), aws.String(ordersARN)
	if effect == "" {
		_, err = api.DeleteResourcePolicy(c.t.Context(), &kinesis.DeleteResourcePolicyInput{ResourceARN: arn})
	} else {
		_, err = api.PutResourcePolicy(c.t.Context(), &kinesis.PutResourcePolicyInput{ResourceARN: arn, Policy: forBob(effect, ordersARN)})
	}
	return err
}

func (c *policyTrio) setBucketPolicy(via int, effect string) (err error) {
	api, bucket := c.s3(via, c.admin), aws.String("lake")
	if effect == "" {
		_, err = api.DeleteBucketPolicy(c.t.Context(), &s3.DeleteBucketPolicyInput{Bucket: bucket})
	} else {
		_, err = api.PutBucketPolicy(c.t.Context(), &s3.PutBucketPolicyInput{Bucket: bucket, Policy: forBob(effect, lakeARN)})
	}
	return err
}

func (c *policyTrio) putRecord(node int) error {
	input := &kinesis.PutRecordInput{StreamName: aws.String("orders"), PartitionKey: aws.String("k"), Data: []byte("x")}
	_, err := signedBy(c.t, c.nodes[node], c.bob).PutRecord(c.t.Context(), input)
	return err
}

func (c *policyTrio) listObjects(node int) error {
	_, err := c.s3(node, c.bob).ListObjectsV2(c.t.Context(), &s3.ListObjectsV2Input{Bucket: aws.String("lake")})
	return err
}

// effectOf returns the effect of the policy that decided one of bob's calls, or "" if there was none.
func effectOf(err error) string {
	switch {
	case err == nil:
		return "Allow"
	case strings.Contains(err.Error(), "explicit deny in a resource-based policy"):
		return "Deny"
	case strings.Contains(err.Error(), "no identity-based policy allows"):
		return ""
	}
	return err.Error()
}

func TestChangedPolicyAppliesOnEveryNodeAtOnce(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startPolicyTrio(t)
		slow, via := c.follower()
		c.hosts[slow].SetDelay(30 * time.Millisecond)
		var open [3]*client.Client // each keeps its put stream open
		for i, n := range c.nodes {
			open[i] = c.client(n.Addr().GRPC, client.WithKey(c.bob.ID, c.bob.Secret, ""))
		}
		putOnOpenStream := func(node int) error {
			_, err := open[node].Put(t.Context(), "orders", client.Record{PartitionKey: "k", Data: []byte("x")})
			return err
		}
		for _, path := range []struct {
			name string
			set  func(via int, effect string) error
			call func(node int) error
		}{
			{"PutRecord", c.setStreamPolicy, c.putRecord},
			{"a put stream", c.setStreamPolicy, putOnOpenStream},
			{"ListObjectsV2", c.setBucketPolicy, c.listObjects},
		} {
			for _, effect := range []string{"Allow", "Deny", "Allow", ""} {
				time.Sleep(time.Second) // for the rate limit
				c.must(path.set(via, effect))
				for i := range c.nodes {
					node := (slow + i) % len(c.nodes)
					if got := effectOf(path.call(node)); got != effect {
						t.Errorf("%s on node %d after setting the effect %q: got %q", path.name, node, effect, got)
					}
				}
			}
		}

		c.must(c.setBucketPolicy(via, "Allow"))
		_, err := c.s3(via, c.admin).DeleteBucket(t.Context(), &s3.DeleteBucketInput{Bucket: aws.String("lake")})
		c.must(err)
		if got := effectOf(c.listObjects(slow)); got != "" {
			t.Errorf("the policy of a deleted bucket still applies: %s", got)
		}
	})
}

func TestPolicyChangesWhileANodeIsCutOff(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startPolicyTrio(t)
		cut, via := c.follower()
		c.must(c.setStreamPolicy(via, "Deny"))
		c.must(c.setBucketPolicy(via, "Allow"))
		for i, h := range c.hosts {
			if i != cut {
				c.fabric.Set(h, c.hosts[cut], testnet.Silent)
				c.fabric.Set(c.hosts[cut], h, testnet.Silent)
			}
		}
		cutAt := time.Now()
		time.Sleep(10 * time.Second) // for elections

		began := time.Now()
		c.must(c.setStreamPolicy(via, "Allow"))
		if took := time.Since(began); took > 6*time.Second {
			t.Errorf("the change took %v", took)
		}
		c.must(c.setBucketPolicy(via, "Deny"))
		for node := range c.nodes {
			if node == cut {
				continue
			}
			if put, list := effectOf(c.putRecord(node)), effectOf(c.listObjects(node)); put != "Allow" || list != "Deny" {
				t.Errorf("node %d: the put got %q, and the listing %q", node, put, list)
			}
		}
		if err := c.listObjects(cut); err == nil {
			t.Error("the node that is cut off serves the bucket under its old policy")
		}
		time.Sleep(time.Until(cutAt.Add(61 * time.Second)))
		if got := effectOf(c.putRecord(cut)); !strings.Contains(got, "unable to refresh its access keys") {
			t.Errorf("after a minute, the node that is cut off responds with %q", got)
		}

		c.fabric.Heal()
		testenv.Eventually(t, "the node serves again", func() bool {
			got := effectOf(c.putRecord(cut))
			if got == "Deny" {
				t.Fatal("the node came back with the old policy")
			}
			return got == "Allow"
		})
	})
}
