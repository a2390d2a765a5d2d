package node

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/host/cert"
	"github.com/runnel-io/runnel/internal/host/peer"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/storage"
)

// newcomers are the configurations of empty nodes that are told of each other.
func newcomers(t *testing.T, expect ...int) []Config {
	t.Helper()
	configs, addrs := make([]Config, len(expect)), make([]string, len(expect))
	for i := range configs {
		l := testnet.Listen(t)
		addrs[i] = l.Addr().String()
		configs[i] = peerConfig(t, storage.NewCrashableMem(), l)
		configs[i].Join, configs[i].Expect, configs[i].Broker.DataGroups = addrs, expect[i], 2
	}
	return configs
}

// Nodes that do not agree on how many found a cluster, or are too many, found none.
func TestFoundersThatDoNotFit(t *testing.T) {
	t.Parallel()
	for says, expect := range map[string][]int{"the same --bootstrap-expect": {3, 3, 5}, "found 3 nodes trying to bootstrap a cluster of 2": {2, 2, 2}} {
		t.Run(says, func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				ctx, cancel := context.WithCancel(testTime(t))
				defer cancel()
				configs := newcomers(t, expect...)
				errs := make([]error, len(configs))
				var all sync.WaitGroup
				for i, cfg := range slices.Backward(configs) {
					log := &lines{}
					if i > 0 { // only the first hears of the others, and when both answer
						cfg.Join, cfg.Logger = nil, slog.New(slog.NewTextHandler(log, nil))
					}
					all.Go(func() {
						defer cancel()
						if _, errs[i] = Start(ctx, cfg); errs[i] == nil {
							t.Error("a cluster was founded")
						}
					})
					testenv.Eventually(t, "it waits", func() bool { return i == 0 || log.have("waiting for") })
				}
				all.Wait()
				if !strings.Contains(errs[0].Error(), says) {
					t.Error(errs[0])
				}
			})
		})
	}
}

// Five replicas go on without any two of them.
func TestFiveReplicas(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		ctx := testTime(t)
		nodes := make([]*Node, 5)
		var all sync.WaitGroup
		for i, cfg := range newcomers(t, 5, 5, 5, 5, 5) {
			cfg.Broker.Replication = 5
			all.Go(func() {
				n, err := Start(ctx, cfg)
				if err == nil {
					nodes[i], err = n, n.Ready(ctx)
					t.Cleanup(func() { _ = n.Close(context.WithoutCancel(ctx)) })
				}
				if err != nil {
					t.Error(err)
				}
			})
		}
		if all.Wait(); t.Failed() {
			return
		}
		c, l := &trio{t: t, nodes: [3]*Node(nodes)}, newLedger()
		c.create(ctx, "s", 2)
		c.putNoted(ctx, l, 20, "")
		testenv.Eventually(t, "every group has five voters", func() bool {
			voters, groups := 0, c.status(ctx).Groups
			for _, g := range groups {
				for _, m := range g.Members {
					if m.Voter {
						voters++
					}
				}
			}
			return voters == 5*len(groups)
		})
		for _, n := range nodes[3:] {
			if err := n.Close(ctx); err != nil {
				t.Fatal(err)
			}
		}
		c.putNoted(ctx, l, 20, "")
		testenv.Eventually(t, "everything is served", func() bool { return l.check(ctx, nodes[1].Broker(), "s") == nil })
	})
}

// A node whose certificate is of another authority does not get in, and both sides say why.
func TestForeignCertificateDoesNotJoin(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		ours, theirs := t.TempDir(), t.TempDir()
		if err := errors.Join(cert.MakeAuthorities(ours, time.Hour, time.Now()), cert.MakeAuthorities(theirs, time.Hour, time.Now())); err != nil {
			t.Fatal(err)
		}
		var logs [2]lines
		configs := newcomers(t, 1, 0)
		for i, dir := range []string{ours, theirs} {
			files, err := cert.Make(dir, dir, cert.Spec{Kind: cert.Node, Name: "one", Life: time.Hour}, time.Now())
			if err != nil {
				t.Fatal(err)
			}
			configs[i].PeerTLS = &peer.TLS{CertFile: files.Cert, KeyFile: files.Key, CAFile: ours + "/node-ca.crt"}
			configs[i].Logger = slog.New(slog.NewTextHandler(&logs[i], nil))
		}
		ctx := testTime(t)
		configs[0].Join, configs[0].Broker.Replication = nil, 1
		member, err := Start(ctx, configs[0])
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = member.Close(ctx) }()
		trying, giveUp := context.WithCancel(ctx)
		var stranger sync.WaitGroup
		stranger.Go(func() {
			if _, err := Start(trying, configs[1]); err == nil {
				t.Error("it has joined")
			}
		})
		testenv.Eventually(t, "both tell", func() bool {
			return logs[0].have("unknown authority") && logs[1].have("waiting for a cluster") && logs[1].have("bad certificate")
		})
		giveUp()
		stranger.Wait()
		if nodes := member.Broker().Topology().Nodes; len(nodes) != 1 {
			t.Errorf("members are %+v", nodes)
		}
	})
}
