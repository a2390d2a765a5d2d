package service_test

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// textRecordBytes is the size of a record of putText, with its key.
const textRecordBytes = 64 << 10

// putText stores up to n compressible records, each in a block of its own, and returns how many no quota throttled.
func (u *capUser) putText(name string, n int) int {
	u.t.Helper()
	var text []byte
	for i := 0; len(text) < textRecordBytes; i++ {
		text = fmt.Appendf(text, `{"event":"checkout","currency":"EUR","order":%d}`, i*i)
	}
	for i := range n {
		results, err := u.node.Broker().Put(u.t.Context(), name, []broker.PutRecord{{PartitionKey: fmt.Sprintf("%04d", i), Data: text[:textRecordBytes-4]}})
		u.must(nil, err)
		if err = results[0].Err; err != nil && stream.CodeOf(err) == stream.CodeThroughputExceeded {
			return i
		}
		u.must(nil, err)
	}
	return n
}

func (u *capUser) sizes(name string) (stored, uncompressed int64) {
	u.t.Helper()
	resp, err := u.c.Caps().GetStreamSize(u.t.Context(), &runnelv1.GetStreamSizeRequest{Stream: name})
	u.must(nil, err)
	return resp.GetSize().GetBytes(), resp.GetSize().GetUncompressedBytes()
}

func (u *capUser) wantSizes(name string, stored, uncompressed int64) {
	u.t.Helper()
	if gotStored, got := u.sizes(name); gotStored != stored || got != uncompressed {
		u.t.Errorf("%s stores %d bytes for %d, want %d for %d", name, gotStored, got, stored, uncompressed)
	}
}

func (u *capUser) wantCompression(name string, want client.CompressionInfo) {
	u.t.Helper()
	if got, err := u.c.Compression(u.t.Context(), name); err != nil || got != want {
		u.t.Errorf("compression of %s = %+v, %v; want %+v", name, got, err, want)
	}
}

// A stream without compression gets the same records, and shows what the uncompressed size must be.
func TestCompressionRatioIsTheSameAtEveryNode(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		nodes := testcluster.StartCluster(t, 3)
		u := newCapUser(t, nodes[0])
		const west = homeAccount + "/eu-west-1/s"
		for name, setting := range map[string]client.Compression{"plain": client.CompressionNone, "s": "", west: client.CompressionSmall} {
			u.must(nil, u.c.CreateStream(t.Context(), name, client.StreamSpec{Shards: 4, Compression: setting}))
			u.must(u.c.WaitActive(t.Context(), name))
			u.putText(name, 12)
		}
		plain, _ := u.sizes("plain")
		fast, _ := u.sizes("s")
		small, _ := u.sizes(west)
		if plain < 12*textRecordBytes || fast > plain/3 || small >= fast {
			t.Fatalf("none stores %d bytes, fast %d and small %d", plain, fast, small)
		}
		u.wantSizes("plain", plain, plain)
		u.must(nil, u.c.SetCompression(t.Context(), "s", client.CompressionNone))
		for i, n := range nodes {
			n.Stop()
			time.Sleep(5 * time.Second)
			u = newCapUser(t, nodes[(i+1)%3])
			u.wantCompression("s", client.CompressionInfo{Setting: client.CompressionNone, Effective: client.CompressionNone})
			u.wantCompression(west, client.CompressionInfo{Setting: client.CompressionSmall, Effective: client.CompressionSmall})
			u.putText("s", 12)
			u.putText(west, 12)
			rounds := int64(i + 2)
			u.wantSizes("s", fast+(rounds-1)*plain, rounds*plain)
			u.wantSizes(west, rounds*small, rounds*plain)
			n.Restart()
			time.Sleep(5 * time.Second)
		}
		var led broker.LedSize
		for _, n := range nodes {
			for _, part := range n.Broker().Caps().LedSizes(t.Context()) {
				if part.Stream == west {
					led.Size = led.Plus(part.Size)
				}
			}
		}
		u.wantSizes(west, led.Bytes, led.Bytes+led.SavedBytes)

		nodes[1].Stop()
		nodes[2].Stop()
		time.Sleep(10 * time.Second)
		u.wantCompression("s", client.CompressionInfo{Setting: client.CompressionNone, Effective: client.CompressionNone, Stale: true})
	})
}

func TestCompressionRatioOmitsExpiredRecords(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		var ahead atomic.Int64
		began := time.Now()
		elapsed := func() time.Duration { return time.Since(began) + time.Duration(ahead.Load()) }
		u := newCapUser(t, testcluster.Start(t, broker.Config{}.WithClock(func() time.Time { return began.Add(elapsed()) }, elapsed)))
		testcluster.Create(t, u.c, "s", 1)
		u.putText("s", 4)
		stored, uncompressed := u.sizes("s")
		ahead.Add(int64(13 * time.Hour))
		u.putText("s", 4)
		for left := int64(2); left >= 0; left-- {
			time.Sleep(3 * time.Second)
			u.wantSizes("s", left*stored, left*uncompressed)
			ahead.Add(int64(13 * time.Hour))
		}
	})
}

func TestCompressionWaitsForFinalize(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		nodes := testcluster.StartCluster(t, 3, func(cfg *node.Config) { cfg.Broker.Supports = metadata.VersionJournal })
		for _, n := range nodes {
			n.Stop()
			n.Restart(func(cfg *node.Config) { cfg.Broker.Supports = metadata.VersionRepair })
			time.Sleep(5 * time.Second)
		}
		u := newCapUser(t, nodes[0])
		testcluster.Create(t, u.c, "s", 1)
		for _, err := range []error{
			u.c.SetCompression(t.Context(), "s", client.CompressionSmall),
			u.c.CreateStream(t.Context(), "new", client.StreamSpec{Compression: client.CompressionSmall}),
		} {
			if err == nil || !strings.Contains(err.Error(), "runnel cluster finalize") {
				t.Errorf("got %v, want an error that names the remedy", err)
			}
		}
		u.must(nil, u.c.SetCompression(t.Context(), "s", client.CompressionDefault))
		u.wantCompression("s", client.CompressionInfo{Setting: client.CompressionDefault, Effective: client.CompressionNone, NeedsFinalize: true})
		u.putText("s", 4)
		plain, _ := u.sizes("s")
		u.wantSizes("s", plain, plain)

		u.must(nil, u.c.Finalize(t.Context(), metadata.VersionRepair))
		time.Sleep(time.Second)
		u.wantCompression("s", client.CompressionInfo{Setting: client.CompressionDefault, Effective: client.CompressionFast})
		u.putText("s", 4)
		if stored, uncompressed := u.sizes("s"); uncompressed != 2*plain || stored > plain*4/3 {
			t.Errorf("%d bytes are stored for %d; %d were written before finalize", stored, uncompressed, plain)
		}
	})
}

func TestCompressionRequestsAreCheckedAndAudited(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n, ctx := startNode(t, auth.Strict), t.Context()
		const west = homeAccount + "/eu-west-1/s"
		all := n.key(client.KeySpec{Policies: []string{`{"Statement": [{"Effect": "Allow", "Action": "kinesis:*", "Resource": "*"}]}`}})
		owner := n.Client(t, client.WithKey(all.AccessKeyID, all.SecretAccessKey, ""))
		for _, name := range []string{"s", west, "secret"} {
			testcluster.Create(t, owner, name, 1)
		}
		want := func(code stream.Code, err error) {
			t.Helper()
			if err == nil || stream.CodeOf(err) != code {
				t.Errorf("got %v, want %v", err, code)
			}
		}
		want(stream.CodeValidation, owner.SetCompression(ctx, "s", "gzip"))
		want(stream.CodeValidation, owner.CreateStream(ctx, "new", client.StreamSpec{Compression: "gzip"}))
		want(stream.CodeNotFound, owner.SetCompression(ctx, "missing", client.CompressionNone))
		_, err := owner.Compression(ctx, "missing")
		want(stream.CodeNotFound, err)

		key := n.key(client.KeySpec{Policies: []string{`{"Statement": [
			{"Effect": "Allow", "Action": "kinesis:DescribeStream", "Resource": "arn:aws:kinesis:*:*:stream/s"},
			{"Effect": "Allow", "Action": "kinesis:UpdateStreamCompression", "Resource": "arn:aws:kinesis:eu-west-1:*:stream/s"}]}`}})
		u := &capUser{t: t, c: n.Client(t, client.WithKey(key.AccessKeyID, key.SecretAccessKey, ""))}
		u.must(nil, u.c.SetCompression(ctx, west, client.CompressionSmall))
		want(stream.CodeAccessDenied, u.c.SetCompression(ctx, "s", client.CompressionSmall))
		_, err = u.c.Compression(ctx, "secret")
		want(stream.CodeAccessDenied, err)
		u.wantCompression("s", client.CompressionInfo{Setting: client.CompressionDefault, Effective: client.CompressionFast})
		if line := "eu-west-1:" + homeAccount + ":stream/s compression=small"; !strings.Contains(n.audit.String(), line) {
			t.Errorf("the audit log lacks %q:\n%s", line, n.audit.String())
		}
	})
}

// Traffic rates, CloudWatch and on-demand scaling use the same counters as the shards' metrics.
func TestCompressionChangesNeitherQuotasNorTraffic(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n := startNode(t, auth.Form, func(cfg *node.Config) { cfg.Broker.Quotas = true })
		u := newCapUser(t, n.Node)
		testcluster.Create(t, u.c, "s", 1)
		testcluster.Create(t, u.c, "plain", 1)
		u.must(nil, u.c.SetCompression(t.Context(), "plain", client.CompressionNone))
		accepted := u.putText("s", 100)
		if plain := u.putText("plain", 100); accepted != plain || accepted == 100 {
			t.Errorf("the quota admits %d records with compression, and %d without", accepted, plain)
		}
		u.numbers("s")
		stored, uncompressed := u.sizes("s")
		if stored > uncompressed/3 {
			t.Errorf("%d bytes are stored for %d", stored, uncompressed)
		}
		const shard = `{shard="shardId-000000000000",stream="s"}`
		for series, value := range map[string]int64{
			"runnel_shard_in_bytes_total" + shard:          int64(accepted) * textRecordBytes,
			"runnel_shard_out_bytes_total" + shard:         int64(accepted) * textRecordBytes,
			`runnel_stream_stored_bytes{stream="s"}`:       stored,
			`runnel_stream_uncompressed_bytes{stream="s"}`: uncompressed,
		} {
			n.expect(n.request("GET", n.admin+"/metrics", ""), http.StatusOK, series+" "+strconv.FormatFloat(float64(value), 'g', -1, 64)+"\n")
		}
	})
}
