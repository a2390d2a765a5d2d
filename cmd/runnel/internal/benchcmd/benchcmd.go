// Package benchcmd holds the "runnel bench" commands: it turns their settings into a run of package
// scenario, and the run's report into files and an exit code.
package benchcmd

import (
	"context"
	"crypto/tls"
	"io"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/domain/config"
)

// Stdio is where a command reads and writes.
type Stdio struct {
	In       io.Reader
	Out, Err io.Writer
}

// Remote is what all client commands share: the settings that select a node, and the means to
// connect to it. Only Settings and Config may be called before the settings are loaded.
type Remote interface {
	// Settings returns the shared settings, to which a command adds its own.
	Settings() *config.Settings
	Config() *config.Client
	// Region returns the value of --region, or "" for the cluster's own region.
	Region() string
	Connect(ctx context.Context) (*client.Client, error)
	// NamePrefix returns what a plain name needs in front to be in the selected region.
	NamePrefix(ctx context.Context, c *client.Client) (string, error)
	// Credentials returns the options that make a gRPC client use TLS and sign its calls.
	Credentials() ([]client.Option, error)
	TLS() (*tls.Config, error)
	// AccessKey returns empty strings if no key is configured.
	AccessKey() (id, secret, sessionToken string, err error)
}

// New returns the bench command. It calls newRemote once for each subcommand that uses a node.
func New(std Stdio, newRemote func() Remote) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "bench",
		Short:   "Load-test a node or cluster and verify its guarantees",
		GroupID: "use",
		Long: `Generate load on a node or cluster and report throughput and latency. Without --stream, a run creates a temporary
stream and deletes it at the end. Ctrl-C stops the load and still prints the report.

With --threshold, a run that misses a limit on latency, rejections, rate or lag exits with code 11. --search finds the
highest rate that meets the thresholds, and the number of shards that it needs.

To generate load from several processes or machines, give them the same --stream and combine their reports with
"runnel bench merge".`,
		Example: `  runnel bench produce
  runnel bench mixed --threshold 'read.p99<500ms, put.failed<0.1%'
  runnel bench produce --search --threshold 'put.p99<20ms' --html search.html
  runnel bench verify --duration 5m
  runnel bench compare before.json after.json`,
	}
	for _, l := range loads {
		cmd.AddCommand(newLoad(std, newRemote(), l))
	}
	cmd.AddCommand(newRecords(std), newCompare(std), newMerge(std))
	return cmd
}
