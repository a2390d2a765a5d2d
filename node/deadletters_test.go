package node

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/aws/envelope"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/raftlog"
)

func rejectAll(string) bool { return true }

func TestDeadLettersInTheClusterSurviveCrashesAndTheCap(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		const capBytes = 1 << 20
		c := startLetterCluster(t, func(cfg *Config) { cfg.Applications.DeadLetters.StreamBytes = capBytes })
		c.createDelivery("d", client.DeliverySpec{Destination: toFakeEndpoint("")})
		var sent []string
		put := func(n int) {
			first := len(sent)
			for i := range n {
				sent = append(sent, fmt.Sprint(first+i))
			}
			c.put("d", 4<<10, sent[first:]...)
		}

		// The node that delivers crashes while it dead-letters, and then the leader of the dead letters does.
		c.endpoint.reject(rejectAll)
		put(10)
		c.await("the first records are dead-lettered", func() bool { return len(c.letters("d")) == len(sent) })
		for _, role := range []func() string{
			func() string {
				d, err := c.client().DescribeDelivery(c.ctx, "d")
				c.must(err)
				return d.Shards[0].Node // "" while the shard moves
			},
			func() string { return c.alive().life.node.KV().KnownLeader("delivery/dead-letters") },
		} {
			at := -1
			c.await("the node is known", func() bool {
				id := role()
				at = slices.IndexFunc(c.nodes, func(n *crashNode) bool { return n.life.node.ID() == id })
				return at >= 0
			})
			victim := c.nodes[at]
			put(30)
			time.Sleep(time.Duration(c.rng.IntN(20)) * time.Millisecond)
			c.kill(victim)
			c.await("the survivors have all dead letters", func() bool { return len(c.letters("d")) == len(sent) })
			c.again(victim)
			c.settle()
		}
		if u := c.usage("d"); int(u.Records) != len(sent) {
			t.Errorf("after the crashes, %d dead letters are counted as %+v", len(sent), u)
		}

		// At the cap, delivery waits and says why.
		for c.usage("d").Problem == "" {
			put(150)
			time.Sleep(5 * time.Second)
		}
		full := c.usage("d")
		put(20)
		c.await("an alarm names the cap and the remedy", func() bool {
			return strings.Contains(c.alarms(), "waits because its dead letters") && strings.Contains(c.alarms(), "dead-letters export d FILE --discard")
		})
		if u := c.usage("d"); u != full || u.Bytes < capBytes || u.Bytes > 2*capBytes {
			t.Fatalf("the usage was %+v at the cap, and is now %+v", full, u)
		}

		// A retry at the cap delivers one record in ten, and has to store the rest before it frees any space.
		c.endpoint.reject(func(name string) bool { return !strings.HasSuffix(name, "7") })
		kept := c.letters("d")
		c.retryAll("d")
		left := c.letters("d")
		for name := range kept {
			if _, isLeft := left[name]; isLeft == strings.HasSuffix(name, "7") || isLeft == (c.endpoint.count(name) == 1) {
				t.Fatalf("after a partial retry, record %s was delivered %d times; still a dead letter: %v", name, c.endpoint.count(name), isLeft)
			}
		}

		c.endpoint.reject(nil)
		c.retryAll("d")
		c.await("every record has arrived", func() bool {
			return !slices.ContainsFunc(sent, func(name string) bool { return c.endpoint.count(name) == 0 })
		})
		if u := c.usage("d"); u.Records != 0 || u.Bytes != 0 || u.AccountBytes != 0 || len(c.rows("part/")) > 0 {
			t.Errorf("after all retries, the usage is %+v, with %d parts", u, len(c.rows("part/")))
		}
		c.await("the alarm clears", func() bool { return !strings.Contains(c.alarms(), "delivery stream d") })
	})
}

func TestDeadLettersWhileBucketStorageComesAndFails(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startLetterCluster(t, func(*Config) {})
		for destination, use := range map[string]string{
			`{"S3DestinationConfiguration": {"RoleARN": "arn:aws:iam::000000000000:role/r", "BucketARN": "arn:aws:s3:::b"}}`: "its destination",
			toFakeEndpoint(namedErrorBucket + `"S3BackupMode": "AllData",`):                                                  "the backup of all records",
		} {
			if err := c.client().CreateDeliveryTo(c.ctx, "x", "", destination); err == nil || !strings.Contains(err.Error(), "needs a bucket for "+use) {
				t.Errorf("a delivery stream that needs a bucket for %s: %v", use, err)
			}
		}
		want := map[string]string{}
		awaitLetter := func(name, bucket string) {
			t.Helper()
			want[name] = bucket
			c.await(fmt.Sprint("the dead letters are ", want), func() bool { return maps.Equal(c.letters("d"), want) })
		}
		c.createDelivery("d", client.DeliverySpec{Destination: toFakeEndpoint(namedErrorBucket)})
		c.endpoint.reject(func(name string) bool { return strings.HasPrefix(name, "bad") })
		c.put("d", 0, "bad-without-storage")
		awaitLetter("bad-without-storage", "")

		// The bucket was never checked, so it is used only once an update names it.
		shared := t.TempDir()
		c.restartWith(func() string { return shared })
		c.put("d", 0, "bad-before-update")
		awaitLetter("bad-before-update", "")
		c.must(c.client().UpdateDeliveryTo(c.ctx, "d", 1, `{"HttpEndpointDestinationUpdate": {"S3Update": {"BucketARN": "arn:aws:s3:::failed"}}}`))
		var many []string // more than a page
		for i := range 150 {
			many = append(many, fmt.Sprint("bad-", i))
			want[many[i]] = "failed"
		}
		c.put("d", 0, many...)
		awaitLetter(many[0], "failed")
		c.createDelivery("lake", client.DeliverySpec{
			Destination: `{"S3DestinationConfiguration": {"RoleARN": "arn:aws:iam::000000000000:role/r", "BucketARN": "arn:aws:s3:::b"}}`,
		})

		// While the nodes see different buckets, only what has to be written to one waits.
		c.restartWith(t.TempDir)
		c.await("the delivery stream to a bucket is paused", func() bool { return strings.Contains(c.alarms(), "lake is paused: it needs a bucket") })
		c.put("d", 0, "good")
		c.await("a record is delivered", func() bool { return c.endpoint.count("good") > 0 })
		c.put("d", 0, "bad-while-unshared")
		c.await("a dead letter waits", func() bool { return strings.Contains(c.alarms(), "dead-letter 1 records: the nodes do not share") })
		c.restartWith(func() string { return shared })
		awaitLetter("bad-while-unshared", "failed")

		c.endpoint.reject(nil)
		c.retryAll("d")
		for name := range want {
			if n := c.endpoint.count(name); n != 1 {
				t.Errorf("the retry delivered %s %d times", name, n)
			}
		}

		// A delivery stream that has had a bucket continues without one.
		c.restartWith(func() string { return "" })
		c.endpoint.reject(rejectAll)
		c.put("d", 0, "bad-again")
		clear(want)
		awaitLetter("bad-again", "")
	})
}

func TestDeadLettersAreEncryptedCappedByAccountAndDeleted(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		ring := &keyring.Ring{}
		if _, err := ring.Create(keyring.DefaultAlias, time.Now()); err != nil {
			t.Fatal(err)
		}
		c := startLetterCluster(t, func(cfg *Config) { cfg.Keys, cfg.Applications.DeadLetters.AccountBytes = ring, 1 })
		c.endpoint.reject(rejectAll)
		c.createDelivery("secret", client.DeliverySpec{Destination: toFakeEndpoint(""), Key: keyring.DefaultAlias})
		c.createDelivery("plain", client.DeliverySpec{Destination: toFakeEndpoint("")})
		c.put("secret", 0, "one", "two")
		c.await("there are dead letters", func() bool { return len(c.letters("secret")) == 2 })
		inClear := func() bool {
			parts := c.rows("part/")
			if len(parts) != 1 {
				t.Fatalf("there are %d parts", len(parts))
			}
			return parts[0].Value[0] != envelope.Version || bytes.Contains(parts[0].Value, []byte("rawData"))
		}
		if inClear() {
			t.Error("the dead letters of an encrypted delivery stream are stored in clear text")
		}
		c.must(c.client().StopDeliveryEncryption(c.ctx, "secret"))
		c.endpoint.reject(func(name string) bool { return name != "one" })
		if c.retryAll("secret"); len(c.letters("secret")) != 1 || inClear() {
			t.Errorf("a partial retry must leave one encrypted record, but left %v", c.letters("secret"))
		}

		c.put("plain", 0, "three")
		c.await("the account's cap stops another delivery stream", func() bool {
			return strings.Contains(c.alarms(), "plain waits because the dead letters of its account")
		})
		c.must(c.client().DeleteDelivery(c.ctx, "secret"))
		c.await("the deletion frees the space", func() bool { return len(c.letters("plain")) == 1 })
		if u := c.usage("plain"); !inClear() || u.AccountBytes != u.Bytes || len(c.rows("usage/")) != 3 {
			t.Errorf("the usage is %+v, with the rows %+v", u, c.rows("usage/"))
		}
	})
}

func TestDeadLettersInTheClusterNeedFormatVersion7(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		supports := uint32(6)
		c := startLetterCluster(t, func(cfg *Config) { cfg.Broker.Supports = supports })
		supports = 0
		shared := t.TempDir()
		c.restartWith(func() string { return shared })
		rejected := func(more string) {
			t.Helper()
			if err := c.client().CreateDeliveryTo(c.ctx, "x", "", toFakeEndpoint(more)); err == nil || !strings.Contains(err.Error(), "runnel cluster finalize") {
				t.Errorf("a delivery stream that an older node could not run: %v", err)
			}
		}
		rejected("")
		c.createDelivery("d", client.DeliverySpec{Destination: toFakeEndpoint(namedErrorBucket)})

		c.restartWith(func() string { return "" })
		rejected(namedErrorBucket)
		c.endpoint.reject(rejectAll)
		c.put("d", 0, "one")
		time.Sleep(time.Minute)
		if alarms := c.alarms(); !strings.Contains(alarms, "runnel cluster finalize") || len(c.rows("")) > 0 {
			t.Errorf("before finalize, there are %d rows and the alarms %s", len(c.rows("")), alarms)
		}
		leader, _ := c.leader(raftlog.MetadataGroup)
		c.must(leader.life.node.Broker().Cluster().Finalize(c.ctx, 7))
		c.await("delivery resumes", func() bool { return len(c.letters("d")) == 1 })
	})
}
