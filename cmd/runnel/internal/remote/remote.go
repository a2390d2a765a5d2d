// Package remote holds what the commands that call a node share: the connection flags, regions,
// waiting, and printing a result as text or JSON. A command looks like this:
//
//	r := remote.New(std, remote.Stream)
//	cmd := &cobra.Command{Use: "delete NAME", Args: remote.StreamName}
//	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
//		return r.Done(c.DeleteStream(ctx, args[0]), "stream %s is being deleted", args[0])
//	})
package remote

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/progress"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/stream"
)

// Remote is the state of one command. The command adds its own settings to Settings before Bind.
// The values of all settings are known once it runs.
type Remote struct {
	cli.Stdio
	Settings *config.Settings
	Retries  *progress.RetryNotice // nil if the command does not report that calls keep failing

	Config  config.Client
	Region  string        // "" for the cluster's own
	Wait    bool          // see AddWait
	Timeout time.Duration // see AddWait

	about       Resource
	operatorKey string // file of --operator-key
	unsigned    bool   // the environment's credentials are not for this cluster
	// The realm of plain names and that of --region; both are zero until findRegion needs them.
	home, realm stream.Realm
}

// Action is the work of a command.
type Action func(ctx context.Context, c *client.Client, args []string) error

// New returns a Remote with the connection flags. outputs are the values of --output, the default first.
func New(std cli.Stdio, about Resource, outputs ...string) *Remote {
	r := &Remote{Stdio: std, about: about}
	r.Settings = r.Config.Settings(outputs...)
	r.Settings.Add(config.Setting{
		Name: "region", Usage: "`NAME` of the region of streams, queues, tables and other resources (default: the cluster's region)", Parse: regionName(&r.Region),
	})
	r.Settings.Add(config.Setting{
		Name: "operator-key", Parse: cli.AnyText(&r.operatorKey),
		Usage: "access key `FILE` to use unless --key or $AWS_ACCESS_KEY_ID has a key of Runnel; if it is missing, an operator's key is created and saved there",
	})
	return r
}

// Prepare completes the loaded settings. Bind calls it; a command that does not use Bind must do so itself.
func (r *Remote) Prepare(ctx context.Context, cmd *cobra.Command) error {
	r.locate(cmd)
	return r.useOperatorKey(ctx)
}

// Connect returns a client for the loaded settings.
func (r *Remote) Connect(ctx context.Context, more ...client.Option) (*client.Client, error) {
	opts, err := r.Credentials()
	if err != nil {
		return nil, err
	}
	if dial := cli.NetworkOf(ctx).Dial; dial != nil {
		opts = append(opts, client.WithDialOptions(grpc.WithContextDialer(dial)))
	}
	c, err := client.New(r.Config.Endpoint, append(opts, more...)...)
	if err != nil {
		return nil, cli.Usage("endpoint: %w", err)
	}
	return c, nil
}

// Bind gives cmd the flags and runs do with a connected client.
func (r *Remote) Bind(cmd *cobra.Command, do Action) *cobra.Command {
	if r.about.ListHint != "" {
		cli.SetHint(cmd, stream.CodeNotFound, r.about.ListHint)
	}
	for _, code := range r.about.NoHint {
		cli.SetHint(cmd, code, "")
	}
	return cli.Bind(cmd, r.Settings, func(ctx context.Context, args []string) error {
		if err := r.Prepare(ctx, cmd); err != nil {
			return err
		}
		var opts []client.Option
		if r.Retries != nil {
			defer r.Retries.Stop()
			opts = append(opts, client.WithHooks(r.Retries))
		}
		c, err := r.Connect(ctx, opts...)
		if err != nil {
			return err
		}
		err = r.inRegion(ctx, c, args, do)
		if cerr := c.Close(); err == nil && cerr != nil {
			err = fmt.Errorf("close the connection: %w", cerr)
		}
		var told *cli.Failure // which says more than that there was a signal
		if err != nil && ctx.Err() != nil && !errors.As(err, &told) {
			return context.Cause(ctx)
		}
		return r.explainOperatorKey(err)
	})
}

// AddWait adds --wait and --timeout to a command that starts something which takes a while.
func (r *Remote) AddWait(until string) {
	r.Settings.Add(config.Setting{Name: "wait", Usage: "`on|off`: wait until " + until, Default: "on", Bool: true, Parse: config.Switch(&r.Wait)})
	r.Settings.Add(config.Setting{
		Name: "timeout", Usage: "maximum `DURATION` to wait for the change", Default: "5m",
		Parse: config.Duration(&r.Timeout, time.Second, 24*time.Hour),
	})
}

// TimedOut returns err or, if the deadline of ctx caused it, an error that names --timeout and what to do.
// family is the command that describes name, such as "stream".
func (r *Remote) TimedOut(ctx context.Context, err error, family, name string) error {
	if err == nil || !errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return err
	}
	return &cli.Failure{
		Code: cli.ExitUnavailable,
		Err:  stream.Errorf(stream.CodeUnavailable, "timed out waiting for %s after %s", name, r.Timeout),
		Hint: fmt.Sprintf(`The change continues in the background. Check "runnel %s describe %s", or use a longer --timeout.`, family, name),
	}
}

// FromNode reports whether err is a node's response, as opposed to a fault of the input.
func FromNode(err error) bool {
	_, ok := errors.AsType[*stream.Error](err)
	return ok
}
