package streamcmd

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/captext"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

func newStreamList(std cli.Stdio) *cobra.Command {
	r := remote.New(std, remote.Stream, "table", "json")
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List all streams",
		Long: "List the streams of all regions, or with --region those of one. Streams outside the cluster's own account and region\n" +
			"are shown as ACCOUNT/REGION/NAME. With --auth strict, an access key lists one region at a time, by default the cluster's.",
		Example: "  runnel stream list\n  runnel stream list --output json",
		Args:    cobra.NoArgs,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, _ []string) error {
		views := []StreamView{}
		for after, more := "", true; more; {
			infos, m, err := c.ListStreams(ctx, after, 1000)
			if err != nil {
				return err
			}
			sizes := storedSizes(ctx, c, infos)
			for _, info := range infos {
				view := viewOf(info)
				view.Storage = captext.StorageOf(sizes[info.Name])
				views, after = append(views, view), info.Name
			}
			more = m && len(infos) > 0
		}
		none := "There are no streams. Create one with \"runnel stream create NAME\"."
		return remote.List(r, views, none, []string{"NAME", "STATUS", "OPEN SHARDS", "RETENTION", "CREATED", "STORED", "CAP"}, func(t *cli.Table, v StreamView) {
			t.Row(v.Name, v.Status, v.OpenShards, cli.Hours(v.RetentionHours), v.Created, v.Stored(), v.Cap)
		})
	})
}

// storedSizes returns the sizes that are available. An older node has none, and the list must still work.
func storedSizes(ctx context.Context, c *client.Client, infos []client.StreamInfo) map[string]*runnelv1.StoredSize {
	req, sizes := &runnelv1.ListStreamSizesRequest{}, map[string]*runnelv1.StoredSize{}
	for _, info := range infos {
		req.Streams = append(req.Streams, info.Name)
	}
	resp, _ := c.Caps().ListStreamSizes(ctx, req)
	for _, s := range resp.GetSizes() {
		sizes[s.GetName()] = s
	}
	return sizes
}
