package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
)

func newDeliveryAssignBucket(std stdio) *cobra.Command {
	r := newRemote(std)
	cmd := &cobra.Command{
		Use: "assign-bucket BUCKET ACCOUNT", Short: "Make an account the owner of a bucket",
		Long: `Make an account the owner of a bucket. This requires operator access.

With --auth strict, only the owner's delivery streams write to a bucket, and those of other
accounts are paused. An account can claim an empty bucket by itself; use this command for a
bucket that already has objects.`,
		Example: "  runnel delivery assign-bucket analytics 222222222222",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 2 {
				return usage("specify a bucket and a 12-digit account ID")
			}
			return nil
		},
	}
	return r.bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		if err := c.AssignBucket(ctx, args[0], args[1]); err != nil {
			return err
		}
		r.say("bucket %s belongs to account %s", args[0], args[1])
		return nil
	})
}
