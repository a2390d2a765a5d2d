package deliverycmd

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
)

func newDeliveryTag(std cli.Stdio) *cobra.Command {
	r := remote.New(std, deliveries, "table", "json")
	var remove []string
	cmd := &cobra.Command{
		Use: "tag NAME [KEY=VALUE...]", Short: "Set, remove and show the tags of a delivery stream",
		Example: "  runnel delivery tag clicks\n  runnel delivery tag clicks team=web cost=7 --remove owner",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return cli.Usage("specify one delivery stream")
			}
			return checkDelivery(args[0])
		},
	}
	cmd.Flags().StringSliceVar(&remove, "remove", nil, "comma-separated `KEYS` of the tags to remove")
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		set := map[string]string{}
		for _, tag := range args[1:] {
			key, value, ok := strings.Cut(tag, "=")
			if !ok {
				return cli.Usage("invalid tag %q: use KEY=VALUE", tag)
			}
			set[key] = value
		}
		if len(remove) > 0 {
			if err := c.UntagDelivery(ctx, args[0], remove...); err != nil {
				return err
			}
		}
		if len(set) > 0 {
			if err := c.TagDelivery(ctx, args[0], set); err != nil {
				return err
			}
		}
		return showTags(ctx, r, c, args[0])
	})
}

func showTags(ctx context.Context, r *remote.Remote, c *client.Client, name string) error {
	tags, err := c.DeliveryTags(ctx, name)
	if err != nil {
		return err
	}
	if r.JSON() {
		return cli.PrintJSON(r.Out, tags)
	}
	t := cli.NewTable(r.Out, "KEY", "VALUE")
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		t.Row(key, tags[key])
	}
	return t.Flush()
}

func newDeliveryEncrypt(std cli.Stdio) *cobra.Command {
	r := remote.New(std, deliveries)
	var key string
	var off bool
	cmd := &cobra.Command{
		Use: "encrypt NAME", Short: "Turn encryption of a delivery stream's buffered records on or off",
		Example: "  runnel delivery encrypt clicks\n  runnel delivery encrypt clicks --off", Args: deliveryName,
	}
	cmd.Flags().StringVar(&key, "kms-key", "", "`ID` of the encryption key (default: alias/aws/kinesis)")
	cmd.Flags().BoolVar(&off, "off", false, "stop encrypting new records")
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		switch {
		case off && key != "":
			return cli.Usage("--off cannot be combined with --kms-key")
		case off:
			return c.StopDeliveryEncryption(ctx, args[0])
		}
		return c.StartDeliveryEncryption(ctx, args[0], key)
	})
}

func newDeliveryAssignBucket(std cli.Stdio) *cobra.Command {
	r := remote.New(std, remote.Cluster) // all regions share the bucket names
	cmd := &cobra.Command{
		Use: "assign-bucket BUCKET ACCOUNT", Short: "Make an account the owner of a bucket",
		Long: `Make an account the owner of a bucket. This requires operator access.

With --auth strict, only the owner's delivery streams write to a bucket, and those of other
accounts are paused. An account can claim an empty bucket by itself; use this command for a
bucket that already has objects.

With --serve-buckets, this also makes an existing bucket of the object store available to that account's
clients, with everything in it. Never assign a bucket that holds backups.`,
		Example: "  runnel delivery assign-bucket analytics 222222222222",
		Args:    cli.Args(2, 2, "specify a bucket and a 12-digit account ID"),
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		return r.Done(c.AssignBucket(ctx, args[0], args[1]), "bucket %s belongs to account %s", args[0], args[1])
	})
}
