package node

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/stream"
)

// A record of 10 MiB passes from any node to any group and back, by every way, and one
// of a byte more by none.
func TestLargestRecords(t *testing.T) {
	testenv.IntegrationOnly(t)
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		c := startTrio(t, func(_ int, cfg *Config) { cfg.GRPC, cfg.HTTP = testnet.Listen(t), testnet.Listen(t) })
		ctx := testTime(t)
		const shards = 3 // one in each group
		err := c.nodes[0].Broker().CreateStream(ctx, broker.StreamSpec{Name: "s", Shards: shards, MaxRecordKiB: stream.MaxRecordBytes >> 10})
		if err != nil {
			t.Fatal(err)
		}
		testenv.Eventually(t, "the stream is active", func() bool {
			info, err := c.nodes[0].Broker().DescribeStream(ctx, "s")
			return err == nil && info.Status == broker.StatusActive
		})
		clients := make([]*client.Client, len(c.nodes))
		for i, n := range c.nodes {
			clients[i] = c.client(n.Addr().GRPC, client.WithRetryUnknown(), client.WithTimeout(0))
		}
		data := make([]byte, stream.MaxRecordBytes-1)
		_, _ = rand.NewChaCha8([32]byte{}).Read(data)
		for i, hash := range stream.EvenRanges(shards) {
			r := client.Record{PartitionKey: "k", ExplicitHashKey: &hash.Start, Data: data}
			if _, err := clients[i%2].Put(ctx, "s", r); err != nil {
				t.Fatal(err)
			}
			testenv.Eventually(t, "the AWS protocol stores it", func() bool {
				code, answer := putJSON(t, c.nodes[i%2], hash.Start, data)
				if code == http.StatusBadRequest {
					t.Fatal(answer)
				}
				return code == http.StatusOK
			})
		}
		larger := client.Record{PartitionKey: "kk", Data: data}
		if _, err := clients[0].PutMany(ctx, "s", []client.Record{larger}); stream.CodeOf(err) != stream.CodeValidation {
			t.Errorf("one byte more: %v", err)
		}
		code, answer := putJSON(t, c.nodes[0], stream.HashKey{}, append(data, 0))
		const want = "Value 'java.nio.HeapByteBuffer[pos=0 lim=10485760 cap=10485760]' at 'data' failed to satisfy constraint: " +
			"Member must have length less than or equal to 10485760"
		if code != http.StatusBadRequest || !strings.Contains(answer, want) {
			t.Errorf("one byte more: %d %s", code, answer)
		}
		for i := range shards {
			wantAll(t, clients[i], stream.ShardName(uint32(i)), data)
		}
		c.restart(2)
	})
}

// wantAll reads a shard, and subscribes to it with less credit than a record takes. The
// records are there twice, or more often if a put was made again.
func wantAll(t *testing.T, c *client.Client, shard string, data []byte) {
	t.Helper()
	ctx := testTime(t)
	read := 0
	for r, err := range c.ReadShard(ctx, "s", shard, client.Horizon()) {
		if err != nil || !bytes.Equal(r.Data, data) {
			t.Fatalf("record %d of %s has %d bytes: %v", read, shard, len(r.Data), err)
		}
		read++
	}
	if read < 2 {
		t.Errorf("%d records in %s", read, shard)
	}
	sub, err := c.Subscribe(ctx, "s", shard, client.Horizon())
	if err != nil {
		t.Fatal(err)
	}
	defer sub.Close()
	pushed := 0
	for pushed < read {
		b, err := sub.Next(ctx)
		if err != nil {
			t.Fatal(err)
		}
		for r := range b.Records() {
			if !bytes.Equal(r.Data, data) {
				t.Fatalf("record %d pushed of %s has %d bytes", pushed, shard, len(r.Data))
			}
			pushed++
		}
	}
}

func putJSON(t *testing.T, n *Node, hash stream.HashKey, data []byte) (code int, answer string) {
	t.Helper()
	body := fmt.Sprintf(`{"StreamName":"s","PartitionKey":"k","ExplicitHashKey":"%s","Data":"%s"}`, hash, base64.StdEncoding.EncodeToString(data))
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+n.Addr().HTTP, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/x-amz-json-1.1")
	req.Header.Set("X-Amz-Target", "Kinesis_20131202.PutRecord")
	req.Header.Set("X-Amz-Date", "20260101T000000Z")
	req.Header.Set("Authorization", "AWS4-HMAC-SHA256 Credential=key/20260101/us-east-1/kinesis/aws4_request, SignedHeaders=host;x-amz-date, Signature=0")
	resp, err := testnet.HTTPClient(t).Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(text)
}
