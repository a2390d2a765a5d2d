package nodecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/host/peer"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/observe"
)

// Server returns "runnel server".
func Server(std cli.Stdio, version string) *cobra.Command {
	cfg := &config.Server{}
	settings := cfg.Settings()
	cmd := &cobra.Command{
		Use:     "server",
		Short:   "Run a node of a cluster",
		GroupID: "node",
		Long: `Run one node of a cluster. A record is acknowledged after a quorum of its replicas (two of three by default) has
synced it to disk. Any node serves any request.

To bootstrap a cluster, start --bootstrap-expect nodes with the same --join and --bootstrap-expect. The cluster
accepts records once all of them are running. Start additional nodes with --join only. A member rejoins its cluster
after a restart regardless of these flags, even at a new address. A node with an empty data directory joins an
existing cluster if it finds one, instead of bootstrapping another.

All four listeners (--http, --grpc, --admin and --peer) default to loopback. Set them to reachable addresses, or to
distinct ports for several nodes on one machine. To survive the loss of any node, list all gRPC addresses in the
CLI's --endpoint, and put a load balancer in front of the AWS API. Buckets need a --delivery-to that all nodes share.

Set --peer-ca, --peer-cert and --peer-key unless the network between the nodes is private. The common name of a
node's certificate becomes part of its identity.

SIGTERM transfers the node's leaderships and shuts it down cleanly. The exit codes are those of "runnel dev".`,
		Example: `  runnel server --data-dir /var/lib/runnel --peer 10.0.0.1:7072 --join 10.0.0.1:7072,10.0.0.2:7072,10.0.0.3:7072 --bootstrap-expect 3
  runnel server --config /etc/runnel/runnel.conf
  runnel server --data-dir /var/lib/runnel --peer 10.0.0.4:7072 --join 10.0.0.1:7072   # a fourth node

  # Three nodes on one machine:
  for n in 1 2 3; do
    runnel server --data-dir node$n --delivery-to buckets --bootstrap-expect 3 \
      --http 127.0.0.1:460$n --grpc 127.0.0.1:710$n --peer 127.0.0.1:720$n --admin 127.0.0.1:730$n \
      --join 127.0.0.1:7201,127.0.0.1:7202,127.0.0.1:7203 &
  done
  export RUNNEL_ENDPOINT=127.0.0.1:7101,127.0.0.1:7102,127.0.0.1:7103`,
		Args: cobra.NoArgs,
	}
	return cli.Bind(cmd, settings, func(ctx context.Context, _ []string) error {
		return server(ctx, process{Stdio: std, version: version}, cfg)
	})
}

func server(ctx context.Context, std process, cfg *config.Server) error {
	heap := limitMemory(&cfg.Node, 1)
	defer shrinkWhenQuiet()()
	begun := time.Now()
	logger := observe.NewLogger(std.Err, cfg.LogFormat, cfg.LogLevel)
	warnOfMargin(logger, os.DirFS("/"), &cfg.Node, heap)
	keys, err := openKeyring(&cfg.Node, logger)
	if err != nil {
		return err
	}
	groups := cmp.Or(cfg.GroupsPerNode, broker.DefaultGroupsPerNode())
	nc := node.Config{
		Logger: logger, Keys: keys, Heap: heap, Join: cfg.Join, Expect: cfg.Expect, SnapshotBytesPerSecond: cfg.SnapshotRate << 20,
		AllowDifferent: cfg.AllowDifferent, RequireStrictAuth: cfg.RequireStrictAuth,
		Broker: broker.Config{
			Zone: cfg.Zone, Replication: cfg.Replication, ReplaceAfter: cfg.ReplaceAfter, DataGroups: groups * cfg.Expect, GroupsPerNode: groups,
			Advertised: broker.Addresses{Peer: cfg.AdvertisePeer, HTTP: cfg.AdvertiseHTTP, GRPC: cfg.AdvertiseGRPC, Admin: cfg.AdvertiseAdmin},
		},
	}
	if cfg.PeerCA != "" {
		nc.PeerTLS = &peer.TLS{CAFile: cfg.PeerCA, CertFile: cfg.PeerCert, KeyFile: cfg.PeerKey}
		name, err := nc.PeerTLS.Name()
		if err != nil {
			return cli.Usage("%w", err)
		}
		nc.Broker.CertName = name
	}
	listener := listening{flag: "peer", addr: cfg.Peer, to: &nc.Peer}
	n, err := startNode(ctx, std, &cfg.Node, nc, listener)
	if err != nil {
		if ctx.Err() != nil && errors.Is(err, ctx.Err()) {
			fmt.Fprintln(std.Out, "stopped before joining a cluster")
			return nil
		}
		return NodeFailure(&cfg.Node, err)
	}
	return serve(ctx, std, &cfg.Node, n, begun, 0)
}
