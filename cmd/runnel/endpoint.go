package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/progress"
	"github.com/runnel-io/runnel/internal/domain/config"
	"github.com/runnel-io/runnel/stream"
)

// remote is what commands that use a node share: their settings and the client.
type remote struct {
	std      stdio
	cfg      config.Client
	settings *config.Settings

	retries *progress.RetryNotice // nil if the command does not report that calls keep failing

	region string // "" for the cluster's own
	// The realm of plain names and that of --region; both are zero until findRegion needs them.
	home, realm stream.Realm
}

func newRemote(std stdio, outputs ...string) *remote {
	r := &remote{std: std}
	r.settings = r.cfg.Settings(outputs...)
	r.settings.Add(config.Setting{
		Name: "region", Usage: "`NAME` of the region of streams, queues, tables and other resources (default: the cluster's region)", Parse: regionName(&r.region),
	})
	return r
}

func (r *remote) json() bool { return r.cfg.Output == "json" }

// connect returns a client for the loaded settings.
func (r *remote) connect(ctx context.Context, more ...client.Option) (*client.Client, error) {
	opts, err := credentialsOf(&r.cfg)
	if err != nil {
		return nil, err
	}
	if dial := cli.NetworkOf(ctx).Dial; dial != nil {
		opts = append(opts, client.WithDialOptions(grpc.WithContextDialer(dial)))
	}
	c, err := client.New(r.cfg.Endpoint, append(opts, more...)...)
	if err != nil {
		return nil, usage("endpoint: %w", err)
	}
	return c, nil
}

// bind gives cmd the flags and runs do with a connected client.
func (r *remote) bind(cmd *cobra.Command, do func(ctx context.Context, c *client.Client, args []string) error) *cobra.Command {
	r.settings.Bind(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := r.settings.Load(sources(cmd), config.Known()...); err != nil {
			return err
		}
		var opts []client.Option
		if r.retries != nil {
			defer r.retries.Stop()
			opts = append(opts, client.WithHooks(r.retries))
		}
		c, err := r.connect(cmd.Context(), opts...)
		if err != nil {
			return err
		}
		err = r.inRegion(cmd, c, args, do)
		if cerr := c.Close(); err == nil && cerr != nil {
			err = fmt.Errorf("close the connection: %w", cerr)
		}
		var told *failure // which says more than that there was a signal
		if err != nil && cmd.Context().Err() != nil && !errors.As(err, &told) {
			return context.Cause(cmd.Context())
		}
		return err
	}
	return cmd
}

// say tells a person what happened. With --output json standard output holds
// the JSON alone, so it goes to standard error.
func (r *remote) say(format string, args ...any) {
	w := r.std.out
	if r.json() {
		w = r.std.err
	}
	fmt.Fprintf(w, format+"\n", args...)
}
