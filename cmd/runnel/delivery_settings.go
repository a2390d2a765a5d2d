package main

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
)

func newDeliveryTag(std stdio) *cobra.Command {
	r := newRemote(std, "table", "json")
	var remove []string
	cmd := &cobra.Command{
		Use: "tag NAME [KEY=VALUE...]", Short: "Set, remove and show the tags of a delivery stream",
		Example: "  runnel delivery tag clicks\n  runnel delivery tag clicks team=web cost=7 --remove owner",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return usage("specify one delivery stream")
			}
			return checkDelivery(args[0])
		},
	}
	cmd.Flags().StringSliceVar(&remove, "remove", nil, "comma-separated `KEYS` of the tags to remove")
	return r.bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		set := map[string]string{}
		for _, tag := range args[1:] {
			key, value, ok := strings.Cut(tag, "=")
			if !ok {
				return usage("invalid tag %q: use KEY=VALUE", tag)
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
		return r.showTags(ctx, c, args[0])
	})
}

func (r *remote) showTags(ctx context.Context, c *client.Client, name string) error {
	tags, err := c.DeliveryTags(ctx, name)
	if err != nil {
		return err
	}
	if r.json() {
		return printJSON(r.std.out, tags)
	}
	t := newTable(r.std.out, "KEY", "VALUE")
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		t.Row(key, tags[key])
	}
	return t.Flush()
}

func newDeliveryEncrypt(std stdio) *cobra.Command {
	r := newRemote(std)
	var key string
	var off bool
	cmd := &cobra.Command{
		Use: "encrypt NAME", Short: "Turn encryption of a delivery stream's buffered records on or off",
		Example: "  runnel delivery encrypt clicks\n  runnel delivery encrypt clicks --off", Args: deliveryName,
	}
	cmd.Flags().StringVar(&key, "kms-key", "", "`ID` of the encryption key (default: alias/aws/kinesis)")
	cmd.Flags().BoolVar(&off, "off", false, "stop encrypting new records")
	return r.bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		switch {
		case off && key != "":
			return usage("--off cannot be combined with --kms-key")
		case off:
			return c.StopDeliveryEncryption(ctx, args[0])
		}
		return c.StartDeliveryEncryption(ctx, args[0], key)
	})
}
