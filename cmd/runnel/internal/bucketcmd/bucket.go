// Package bucketcmd holds the "runnel bucket" commands.
package bucketcmd

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

var buckets = remote.Resource{ListHint: `Run "runnel bucket list" to list the buckets, or "runnel bucket ls BUCKET" to list objects.`}

// New returns "runnel bucket".
func New(std cli.Stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "bucket",
		Short:   "List buckets and read their objects",
		GroupID: "use",
		Long: `List and read the buckets that nodes serve through the S3 API, including what delivery streams have written. To create
a bucket or write objects, use the AWS CLI or an AWS SDK.

Paths are BUCKET/KEY or s3://BUCKET/KEY. All regions share the bucket names, so --region is needed only to filter
"runnel bucket list", or if a policy has a condition on the region.`,
		Example: `  runnel bucket list
  runnel bucket ls lake/clicks/
  runnel bucket stat lake/notes/README.md
  runnel bucket cat lake/notes/README.md`,
	}
	cmd.AddCommand(newBucketList(std), newBucketLs(std), newBucketStat(std), newBucketCat(std))
	return cmd
}

func bucketService(c *client.Client) runnelv1.BucketServiceClient {
	return runnelv1.NewBucketServiceClient(c.ReadConn())
}

// bucketView is a bucket as --output json shows it.
type bucketView struct {
	Name    string `json:"name"`
	Account string `json:"account"`
	Region  string `json:"region"`
	Created string `json:"created"`
}

func newBucketList(std cli.Stdio) *cobra.Command {
	r := remote.New(std, buckets, "table", "json")
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List all buckets",
		Long: `List the buckets in all regions. Use --region to list only one region.

If the cluster runs with --auth strict, the command lists only the buckets of your access key's account.`,
		Example: "  runnel bucket list\n  runnel bucket list --region eu-west-1 --output json",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return cli.Usage(`this command takes no arguments; to list objects, run "runnel bucket ls %s"`, args[0])
			}
			return nil
		},
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, _ []string) error {
		resp, err := bucketService(c).ListBuckets(ctx, &runnelv1.ListBucketsRequest{Region: r.Region})
		if err != nil {
			return err
		}
		views := []bucketView{}
		for _, b := range resp.GetBuckets() {
			if r.Region == "" || r.Region == b.GetRegion() {
				views = append(views, bucketView{b.GetName(), b.GetAccount(), b.GetRegion(), cli.Moment(time.UnixMilli(b.GetCreatedMs()))})
			}
		}
		none := `There are no buckets. Create one with "aws s3 mb s3://NAME".`
		return remote.List(r, views, none, []string{"NAME", "ACCOUNT", "REGION", "CREATED"}, func(t *cli.Table, v bucketView) {
			t.Row(v.Name, v.Account, v.Region, v.Created)
		})
	})
}
