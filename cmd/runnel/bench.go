package main

import (
	"context"
	"crypto/tls"
	"os"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/benchcmd"
	"github.com/runnel-io/runnel/internal/domain/config"
)

func newBench(std stdio) *cobra.Command {
	return benchcmd.New(benchcmd.Stdio{In: std.in, Out: std.out, Err: std.err}, func() benchcmd.Remote {
		return benchRemote{newRemote(std, "table", "json")}
	})
}

// benchRemote gives package benchcmd the settings and credentials that all client commands share.
type benchRemote struct{ *remote }

func (r benchRemote) Settings() *config.Settings { return r.settings }

func (r benchRemote) Config() *config.Client { return &r.cfg }

func (r benchRemote) Region() string { return r.region }

func (r benchRemote) Connect(ctx context.Context) (*client.Client, error) { return r.connect(ctx) }

func (r benchRemote) NamePrefix(ctx context.Context, c *client.Client) (string, error) {
	err := r.findRegion(ctx, c)
	return r.home.Full(r.realm, ""), err
}

func (r benchRemote) Credentials() ([]client.Option, error) { return credentialsOf(&r.cfg) }

func (r benchRemote) TLS() (*tls.Config, error) { return clientTLS(&r.cfg) }

func (r benchRemote) AccessKey() (id, secret, sessionToken string, err error) {
	key, err := accessKeyOf(r.cfg.AccessKey, os.Getenv)
	return key.ID, key.Secret, key.SessionToken, err
}
