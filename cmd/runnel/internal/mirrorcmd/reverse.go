package mirrorcmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

func newReverse(c *command) *cobra.Command {
	cmd := &cobra.Command{
		Use: "reverse NAME --from SOURCE --stream STREAM", Short: "Make the old primary follow the cluster that replaced it",
		Long: `Run this on the old primary, with the promoted cluster as --from. For each stream it stops writes, exports the records
that only this cluster has, verifies the export, and deletes the local stream. Then it creates the mirror NAME, which
copies the streams back from their oldest records.

A stream is replaced only if the source has a promoted copy of it. If the command is interrupted, repeat it.`,
		Example: "  runnel mirror reverse standby --from grpcs://west.example.com:7070 --stream orders --secret west --export /mnt/exports",
	}
	req := &runnelv1.ReverseMirrorRequest{Spec: sourceFlags(cmd)}
	cmd.Flags().StringVar(&req.Export, "export", "", "`PLACE` for the records that only this cluster has, required if there are any: an absolute directory on the node, or s3://BUCKET/PREFIX")
	cmd.Flags().BoolVar(&req.ExportClearText, "export-clear-text", false, "allow exporting the records of an encrypted stream, which writes them unencrypted")
	cmd.Flags().StringSliceVar(&req.Spec.LeaseTables, "lease-table", nil,
		"comma-separated `NAMES` of KCL lease tables that follow the source's from now on, as TABLE or TABLE=STREAM; stop their workers in this cluster first")
	cmd.Flags().StringVar(&req.Spec.LeaseEndpoint, "lease-endpoint", "", "`URL` of the source's AWS API, which has the lease tables; required unless --from is that URL")
	yes := cmd.Flags().Bool("yes", false, "skip the confirmation prompt")
	return c.bindNew(cmd, func(ctx context.Context) error {
		req.Name = c.name
		if err := cmp.Or(c.completeSpec(cmd, req.Spec), cli.CheckUTF8(req.Export)); err != nil {
			return err
		}
		if !*yes {
			warning := fmt.Sprintf("The streams %s at %s will be deleted, and copied again from %s.",
				strings.Join(req.Spec.Streams, ", "), c.Config.Endpoint, req.Spec.From)
			if err := cli.Confirm(ctx, c.In, c.Err, warning, c.name); err != nil {
				return err
			}
		}
		return c.reverse(ctx, req)
	})
}

func (c *command) reverse(ctx context.Context, req *runnelv1.ReverseMirrorRequest) error {
	call, err := c.api.ReverseMirror(ctx, req)
	if err != nil {
		return err
	}
	exports, err := receive(c, call.Recv, func(done int) string { return "replaced " + cli.Plural(done, "stream") })
	// Even after a failure, the operator must learn where the records of the deleted streams are.
	if len(exports) > 0 || err == nil {
		err = cmp.Or(err, c.printExports(exports))
	}
	return c.Done(err, `mirror %s created. Follow it with "runnel mirror status %[1]s".`, c.name)
}

func (c *command) printExports(exports []*runnelv1.ReverseMirrorResponse) error {
	if c.JSON() {
		return cli.PrintJSON(c.Out, remote.Views(exports, view))
	}
	s := newSection("STREAM", "EXPORTED RECORDS", "SIZE", "LOCATION")
	for _, e := range exports {
		s.add(e.GetStream(), cli.Number(e.GetRecords()), cli.Size(int64(e.GetBytes())), cli.Dash(e.GetLocation()))
	}
	return printSections(c.Out, s)
}
