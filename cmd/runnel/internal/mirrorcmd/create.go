package mirrorcmd

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

func newCreate(c *command) *cobra.Command {
	cmd := &cobra.Command{
		Use: "create NAME --from SOURCE --stream STREAM", Short: "Start to copy streams",
		Long: `Copy streams from their oldest records, and follow them. The copies get the same names, in the region of --region.
A local stream is never overwritten. A pattern also matches streams that are created later.

From a Runnel cluster, the mirror also follows consumer groups, queues, triggers, delivery streams and SQL applications.

The nodes connect to the source, not this command. They use --secret or else their own AWS credentials.`,
		Example: `  runnel mirror create move --from https://kinesis.eu-west-1.amazonaws.com --stream orders --lease-table billing
  runnel mirror create standby --from grpcs://east.example.com:7070 --stream '*' --secret east`,
	}
	spec := sourceFlags(cmd)
	readShareFlag(cmd, spec)
	f := cmd.Flags()
	f.BoolVar(&spec.FanOut, "fan-out", false, "read a Kinesis source with enhanced fan-out, which takes nothing from its other readers")
	f.StringSliceVar(&spec.LeaseTables, "lease-table", nil, "comma-separated `NAMES` of KCL lease tables to copy; write TABLE=STREAM for a single-stream table if the mirror has several streams")
	f.StringVar(&spec.LeaseEndpoint, "lease-endpoint", "", "`URL` of the DynamoDB endpoint that has the lease tables (default: derived from --from)")
	return c.bindNew(cmd, func(ctx context.Context) error {
		if err := c.completeSpec(cmd, spec); err != nil {
			return err
		}
		c.warnOfClearText(spec.From)
		resp, err := c.api.CreateMirror(ctx, &runnelv1.CreateMirrorRequest{Name: c.name, Spec: spec})
		if err != nil {
			return err
		}
		c.warn(resp.GetWarnings())
		m := resp.GetMirror()
		return c.Result(view(m), `mirror %s created; it copies %s into %s. Follow it with "runnel mirror status %[1]s".`,
			c.name, cli.Plural(int(m.GetStreamCount()), "stream"), m.GetSpec().GetRegion())
	})
}

func newUpdate(c *command) *cobra.Command {
	cmd := &cobra.Command{
		Use: "update NAME", Short: "Change a mirror's credentials, key, read share or source address",
		Long:    `Change the settings whose flags are given. An empty value removes a secret or key. --from must lead to the same source.`,
		Example: "  runnel mirror update move --read-share 0.8\n  runnel mirror update move --key-id alias/orders",
	}
	spec := changeableFlags(cmd)
	readShareFlag(cmd, spec)
	return c.bind(cmd, func(ctx context.Context) error {
		req := &runnelv1.UpdateMirrorRequest{
			Name: c.name, From: ifGiven(cmd, "from", spec.From), ReadShare: ifGiven(cmd, "read-share", spec.ReadShare),
			Secret: ifGiven(cmd, "secret", spec.Secret), TlsSecret: ifGiven(cmd, "tls-secret", spec.TlsSecret),
			KeyId: ifGiven(cmd, "key-id", spec.KeyId), AllowClearText: ifGiven(cmd, "allow-clear-text", spec.AllowClearText),
		}
		if cmp.Or(req.From, req.Secret, req.TlsSecret, req.KeyId) == nil && req.ReadShare == nil && req.AllowClearText == nil {
			return cli.Usage("specify --from, --secret, --tls-secret, --key-id, --allow-clear-text or --read-share")
		}
		if err := checkSpec(cmd, spec); err != nil {
			return err
		}
		resp, err := c.api.UpdateMirror(ctx, req)
		c.warn(resp.GetWarnings())
		return c.Done(err, "mirror %s updated", c.name)
	})
}

// warnOfClearText precedes the call that makes the nodes fetch a Runnel's definitions. Only their response can say
// whether they have found TLS.
func (c *command) warnOfClearText(from string) {
	if strings.HasPrefix(from, "grpc://") || !strings.Contains(from, "://") {
		c.warn([]string{"the standby is about to receive the passwords of delivery destinations, and only a grpcs:// address guarantees TLS"})
	}
}

func ifGiven[T any](cmd *cobra.Command, flag string, value T) *T {
	if !cmd.Flags().Changed(flag) {
		return nil
	}
	return &value
}

// changeableFlags adds plain flags, not settings: neither a source nor the consent to clear text should
// come from a variable or file that other commands share.
func changeableFlags(cmd *cobra.Command) *runnelv1.MirrorSpec {
	spec, f := &runnelv1.MirrorSpec{}, cmd.Flags()
	f.StringVar(&spec.From, "from", "", "the `SOURCE`: the URL of a Kinesis endpoint, or a Runnel cluster's gRPC addresses as [grpcs://]HOST:PORT[,HOST:PORT]")
	f.StringVar(&spec.Secret, "secret", "", "`NAME` of a file in the nodes' --delivery-secrets with an access key for the source")
	f.StringVar(&spec.TlsSecret, "tls-secret", "", "`NAME` of a file in the nodes' --delivery-secrets with the source's CA or a client certificate")
	f.StringVar(&spec.KeyId, "key-id", "", "local `KEY` that encrypts the copies, e.g. alias/aws/kinesis")
	f.BoolVar(&spec.AllowClearText, "allow-clear-text", false, "without --key-id, store the records of encrypted streams unencrypted")
	explainSourceErrors(cmd)
	return spec
}

// sourceFlags adds the flags that define a new mirror.
func sourceFlags(cmd *cobra.Command) *runnelv1.MirrorSpec {
	spec, f := changeableFlags(cmd), cmd.Flags()
	f.StringSliceVar(&spec.Streams, "stream", nil, "comma-separated `NAMES` of streams at the source, in which * stands for any text; may be repeated")
	f.StringVar(&spec.SourceRegion, "source-region", "", "`NAME` of the region at the source (default: the one in an AWS host name, a Runnel's own, or else --region)")
	f.StringVar(&spec.Account, "for-account", "", "`ID` of the account that owns the copies (default: the cluster's account)")
	return spec
}

// bindNew is bind for a command that creates its mirror, so that only a source's stream can be missing.
func (c *command) bindNew(cmd *cobra.Command, run func(context.Context) error) *cobra.Command {
	cli.SetHint(c.bind(cmd, run), stream.CodeNotFound, "Check --stream and --source-region, and the account of the credentials for the source.")
	return cmd
}

func readShareFlag(cmd *cobra.Command, spec *runnelv1.MirrorSpec) {
	cmd.Flags().Float64Var(&spec.ReadShare, "read-share", 0,
		"`FRACTION` of a Kinesis shard's 5 reads and 2 MB per second to use, initially 0.5; may exceed 1 if the source has no limits")
}

func (c *command) completeSpec(cmd *cobra.Command, spec *runnelv1.MirrorSpec) error {
	if spec.From == "" || len(spec.Streams) == 0 {
		return cli.Usage("specify the source with --from, and its streams with --stream")
	}
	spec.Region = c.Region
	return checkSpec(cmd, spec)
}

// checkSpec rejects what a request cannot express. The node checks the rest.
func checkSpec(cmd *cobra.Command, s *runnelv1.MirrorSpec) error {
	if cmd.Flags().Changed("read-share") && (s.ReadShare <= 0 || math.IsNaN(s.ReadShare)) {
		return cli.Usage("--read-share must be greater than 0")
	}
	texts := []string{s.From, s.Secret, s.TlsSecret, s.KeyId, s.SourceRegion, s.Account, s.LeaseEndpoint}
	return cli.CheckUTF8(slices.Concat(texts, s.Streams, s.LeaseTables)...)
}
