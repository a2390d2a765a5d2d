package nodetest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/credentials"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/runnelsource"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// asSource connects to the site as a mirror would.
func (s *site) asSource() *runnelsource.Source {
	return s.openSource(runnelsource.Config{Dial: s.user.Dial}, runnelsource.Target{Addresses: s.addrs(grpcPort)})
}

func (w *world) openSource(cfg runnelsource.Config, target runnelsource.Target) *runnelsource.Source {
	source := runnelsource.New(cfg, target)
	w.t.Cleanup(func() { w.check(source.Close()) })
	return source
}

func TestMirrorOutlivesTheSourceNodeThatItWasGiven(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(3), w.site(1)
		given := a.servers[0]
		a.createStream("s", 3)
		a.put("s", 20)
		w.check(b.tryMirror("m", &runnelv1.MirrorSpec{From: a.httpURL(), Streams: []string{"s"}}))
		w.awaitEqual(a, b, "s")

		w.fabric.Set(given.host, b.servers[0].host, testnet.Silent)
		a.put("s", 20)
		w.awaitEqual(a, b, "s")

		b.kill()
		a.put("s", 20)
		given.kill()
		w.fabric.Heal()
		b.start()
		w.awaitEqual(a, b, "s")

		// An advertised address may lead to another cluster, which must not be taken for the source.
		stray := w.openSource(runnelsource.Config{Dial: w.user.Dial}, runnelsource.Target{
			Addresses: a.addrs(grpcPort)[:1], Cluster: runnelsource.ClusterID(a.broker()), Nodes: b.addrs(grpcPort),
		})
		w.wantError(errOf(stray.Describe(w.ctx, "s")), stream.CodeUnavailable, a.addrs(grpcPort)[0])
	})
}

func TestSourceThatWasSetBackStopsItsMirror(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		a.createStream("s", 1)
		a.put("s", 5)
		a.kill()
		earlier := a.servers[0].disk.CrashClone(storage.CrashCloneCfg{})
		a.start()
		a.client = a.connect()
		a.put("s", 5)
		b.mirror("m", a, "s")
		w.awaitEqual(a, b, "s")

		w.link(a, b, testnet.Rejecting)
		a.kill()
		a.servers[0].disk = earlier
		a.start()
		a.client = a.connect()
		a.put("s", 20) // at the positions of the lost records, and beyond
		w.fabric.Heal()
		if problem := b.awaitState("m", stateStopped).GetStreams()[0].GetProblem(); !strings.Contains(problem, "lacks the copied record") || len(b.asExported()) != 10 {
			t.Errorf("the copy has %d records, and the problem is %q", len(b.asExported()), problem)
		}
	})
}

func TestSourceDiscovery(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, cfg := w.site(1), runnelsource.Config{Dial: w.user.Dial}
		for _, from := range []string{a.httpURL(), a.grpcAddr(), "grpc://" + a.grpcAddr()} {
			if got, err := runnelsource.Discover(w.ctx, cfg, from, ""); err != nil || got.Cluster != runnelsource.ClusterID(a.broker()) {
				t.Errorf("%s: got %+v, %v", from, got, err)
			}
		}
		for _, from := range []string{"", "no-port", "unix:///socket", "grpc://user:password@" + a.grpcAddr(), a.grpcAddr() + ","} {
			w.wantError(errOf(runnelsource.Discover(w.ctx, cfg, from, "")), stream.CodeValidation, "HOST:PORT")
		}
		w.wantError(errOf(runnelsource.Discover(w.ctx, cfg, "grpcs://"+a.grpcAddr(), "")), stream.CodeUnavailable, "handshake")
		w.wantError(errOf(runnelsource.Discover(w.ctx, cfg, a.addrs(httpPort)[0], "")), stream.CodeUnavailable, "write http://")
		w.wantError(errOf(runnelsource.Discover(w.ctx, cfg, a.grpcAddr(), "a/b")), stream.CodeValidation, "not a region")

		cfg.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			if address == a.grpcAddr() {
				return nil, net.ErrClosed
			}
			return w.user.Dial(ctx, address)
		}
		if _, err := runnelsource.Discover(w.ctx, cfg, a.httpURL(), ""); !errors.Is(err, runnelsource.ErrNotRunnel) || !errors.Is(err, runnelsource.ErrNoGRPC) {
			t.Errorf("with only the AWS port open, got %v", err)
		}
	})
}

func TestSourceChecksRightsInASecondRegion(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a := w.site(1, func(c *node.Config) { c.Auth, c.Broker.Quotas, c.Broker.AwaitChanges = auth.Strict, true, true })
		const region, name = "eu-west-1", "000000000000/eu-west-1/s"
		for _, name := range []string{name, name + "2", "home"} {
			w.check(a.broker().CreateStream(w.ctx, broker.StreamSpec{Name: name, Shards: 1}))
		}
		cfg := runnelsource.Config{Dial: w.user.Dial}
		w.wantError(errOf(runnelsource.Discover(w.ctx, cfg, a.httpURL(), region)), stream.CodeAccessDenied, "not signed")
		allowed := func(action string) *runnelsource.Source {
			key, err := a.client.CreateKey(w.ctx, client.KeySpec{User: "mirror", Policies: []string{fmt.Sprintf(`{"Version": "2012-10-17", "Statement": [
				{"Effect": "Allow", "Action": "kinesis:ListStreams", "Resource": "*"},
				{"Effect": "Allow", "Action": ["kinesis:*", %q], "Resource": %q}]}`, action, a.broker().StreamARN(name))}})
			w.check(err)
			cfg.Credentials = credentials.NewStaticCredentialsProvider(key.ID, key.Secret, "")
			target, err := runnelsource.Discover(w.ctx, cfg, a.httpURL(), region)
			w.check(err)
			return w.openSource(cfg, target)
		}
		reader, stopper := allowed("runnel:MirrorStream"), allowed("runnel:SetStreamWrites")
		s, err := reader.Describe(w.ctx, "s")
		w.check(err)
		read := func(from mirror.Source) error {
			r := from.Open(s, 0, mirror.Place{}, memory.NewShare(1<<20))
			defer r.Close()
			return errOf(r.Next(w.ctx))
		}
		for range 20 { // more than the quotas allow
			w.check(read(reader))
			if names, err := reader.Streams(w.ctx); !slices.Equal(names, []string{"s", "s2"}) {
				t.Fatalf("listed %v, %v", names, err)
			}
		}
		w.wantError(errOf(reader.Describe(w.ctx, "s2")), stream.CodeAccessDenied, "kinesis:DescribeStream")
		w.wantError(read(stopper), stream.CodeAccessDenied, "runnel:MirrorStream")
		w.wantError(reader.StopWrites(w.ctx, s), stream.CodeAccessDenied, "runnel:SetStreamWrites")
		w.check(stopper.StopWrites(w.ctx, s))

		a.kill()
		a.change = append(a.change, func(c *node.Config) { c.NoLocalOperators = true })
		a.start()
		w.await("the source is back", func() error { return read(reader) })
		w.wantError(errOf(reader.Snapshot(w.ctx, s)), stream.CodeAccessDenied, "runnel:GetStandby")
		w.wantError(reader.StopStandby(w.ctx, s), stream.CodeAccessDenied, "runnel:SetStandby")
	})
}
