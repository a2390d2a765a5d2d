package mirrorcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

func newReverse(c *command) *cobra.Command {
	cmd := &cobra.Command{
		Use: "reverse NAME --from SOURCE --stream STREAM", Short: "Make the old primary follow the cluster that replaced it",
		Long: `Run this on the old primary, with the promoted cluster as --from. It stops writes to the streams, and creates the mirror NAME.

After a planned promotion, each stream keeps its records and becomes a copy, and only later records are copied. What
reads the stream becomes a standby.

A stream that has records which the promoted cluster lacks, as after a forced promotion, is replaced: the command exports
those records, verifies the export and deletes the stream, and the mirror copies it again from its oldest record.
After an upgrade, all streams are replaced until "runnel cluster finalize".

The source must have a promoted copy of each stream. If the command is interrupted, repeat it.`,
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
		c.warnOfClearText(req.Spec.From)
		if !*yes {
			warning := fmt.Sprintf("The streams %s at %s will become copies of those at %s. "+
				"Any that has diverged will be deleted and copied again, and so will all of them if this cluster has not been finalized since an upgrade.",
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
	exports, err := receive(c, call.Recv, func(done int) string { return "prepared " + cli.Plural(done, "stream") })
	var warnings []string
	for _, e := range exports {
		if why := e.GetReplacedBecause(); why != "" {
			warnings = append(warnings, fmt.Sprintf("stream %s was deleted, because %s; the new primary has the only complete copy until this mirror has caught up", e.GetStream(), why))
		}
		warnings = append(warnings, e.GetWarnings()...)
	}
	exports = slices.DeleteFunc(exports, func(e *runnelv1.ReverseMirrorResponse) bool { return e.GetStream() == "" })
	// Even after a failure, the operator must learn where the records of the deleted streams are.
	if len(exports) > 0 || err == nil {
		err = cmp.Or(err, c.printExports(exports))
	}
	c.warn(warnings)
	return c.Done(err, `mirror %s created. Follow it with "runnel mirror status %[1]s".`, c.name)
}

func (c *command) printExports(exports []*runnelv1.ReverseMirrorResponse) error {
	if c.JSON() {
		return cli.PrintJSON(c.Out, remote.Views(exports, view))
	}
	s := newSection("STREAM", "EXPORTED RECORDS", "SIZE", "LOCATION", "KEPT")
	for _, e := range exports {
		kept := "no"
		if e.GetKept() {
			kept = "yes"
		}
		s.add(e.GetStream(), cli.Number(e.GetRecords()), cli.Size(int64(e.GetBytes())), cli.Dash(e.GetLocation()), kept)
	}
	return printSections(c.Out, s)
}
