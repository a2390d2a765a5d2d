//go:build release

package release

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/backup/location"
	restoring "github.com/runnel-io/runnel/backup/restore"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/keyring"
	server "github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/objectstore"
	"github.com/runnel-io/runnel/service/deliverysvc/setup"
	"github.com/runnel-io/runnel/service/functionsvc"
)

// By the machine's clock a fixture's records and keys have expired, and the binary has no setting for
// the time. The functions in this file therefore run the working tree's code in the test's process,
// with the node's clock.

// serveInProcess starts the node. The session has no valid key, and its gRPC calls are unsigned.
func (n *node) serveInProcess(mode auth.Mode) (s *session, stop func()) {
	n.t.Helper()
	listen := func(address string) net.Listener {
		l, err := net.Listen("tcp", address)
		check(n.t, err)
		return l
	}
	settings := n.parseFlags()
	logger := slog.New(slog.NewTextHandler(n.t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	keys, err := keyring.Open(n.site.keyring, logger)
	check(n.t, err)
	delivery, err := setup.Open(n.t.Context(), settings, logger)
	check(n.t, err)
	running, err := server.Start(n.t.Context(), server.Config{
		DataDir: n.Dir, HTTP: listen(n.HTTP), GRPC: listen(n.GRPC), Auth: mode, Keys: keys, Logger: logger,
		Broker: broker.Config{Now: n.now}, Delivery: delivery, TierTo: n.site.tier,
		Functions: functionsvc.Config(settings.FunctionSettings()), Applications: settings.Applications,
	})
	check(n.t, err)
	stop = sync.OnceFunc(func() {
		if err := running.Close(context.Background()); err != nil {
			n.t.Errorf("stop the node: %v", err)
		}
	})
	n.t.Cleanup(stop)
	ctx, cancel := context.WithTimeout(n.t.Context(), testenv.WaitTimeout)
	defer cancel()
	check(n.t, running.Ready(ctx))
	s = n.connect(client.NewKey{})
	s.key = anyKey
	return s, stop
}

// parseFlags returns the settings that "runnel dev" would have at the node's site.
func (n *node) parseFlags() *config.Node {
	n.t.Helper()
	var dev config.Dev
	settings, command := dev.Settings(), &cobra.Command{}
	settings.Bind(command)
	check(n.t, command.ParseFlags(append(n.site.flags(n.t), "--data-dir", n.Dir)))
	check(n.t, settings.Load(config.Sources{Lookup: func(string) (string, bool) { return "", false }}))
	return &dev.Node
}

// restoreInProcess verifies a backup, and restores it into the node's data directory and tier.
func (n *node) restoreInProcess(dir string) {
	n.t.Helper()
	n.MustRun(n.t, "backup", "verify", dir)
	ctx := n.t.Context()
	from, err := location.Open(ctx, dir)
	check(n.t, err)
	manifest, err := backup.Load(ctx, from, "")
	check(n.t, err)
	cfg := restoring.Config{From: from, Manifest: manifest, Dir: n.Dir, Random: rand.Reader, Now: n.now}
	if n.site.hasServices() {
		cfg.Tier, err = objectstore.OpenFolder(ctx, objectstore.Config{Location: n.site.tier})
		check(n.t, err)
	}
	_, err = restoring.Run(ctx, cfg)
	check(n.t, err)
}

// signWith returns the option with which a client signs its calls to the node.
func (n *node) signWith(key client.NewKey) client.Option {
	if n.clockOffset.Load() == 0 {
		return client.WithKey(key.ID, key.Secret, key.SessionToken)
	}
	return client.WithDialOptions(grpc.WithPerRPCCredentials(nodeClockSigner{n, key}))
}

// nodeClockSigner replaces the Go client's signer, which uses the machine's clock.
type nodeClockSigner struct {
	node *node
	key  client.NewKey
}

func (nodeClockSigner) RequireTransportSecurity() bool { return false }

func (s nodeClockSigner) GetRequestMetadata(ctx context.Context, _ ...string) (map[string]string, error) {
	call, _ := credentials.RequestInfoFromContext(ctx)
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+s.node.GRPC+call.Method, http.NoBody)
	if err != nil {
		return nil, err
	}
	key := aws.Credentials{AccessKeyID: s.key.ID, SecretAccessKey: s.key.Secret, SessionToken: s.key.SessionToken}
	err = v4.NewSigner().SignHTTP(ctx, key, req, fmt.Sprintf("%x", sha256.Sum256(nil)), "runnel", homeRegion, s.node.now())
	headers := map[string]string{}
	for name := range req.Header {
		headers[strings.ToLower(name)] = req.Header.Get(name)
	}
	return headers, err
}
