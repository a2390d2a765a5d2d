package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

// regionName parses --region.
func regionName(p *string) func(string) error {
	return func(text string) error {
		if probe := "000000000000/" + text + "/name"; text != "" && (stream.CheckFullName(probe) != nil || stream.Hidden(probe)) {
			return fmt.Errorf("invalid region %q: use a name such as eu-west-1", text)
		}
		*p = text
		return nil
	}
}

// subject is the kind of resource that a command's first argument names.
type subject string

const (
	noSubject       subject = "" // the command applies to the whole cluster, or takes no name
	streamSubject   subject = "stream"
	deliverySubject subject = "delivery stream"
	schemaSubject   subject = "database"
	tableSubject    subject = "table"
	appSubject      subject = "application"
	queueSubject    subject = "queue"
)

// subjectOf goes by the top-level command, so that new subcommands follow --region too.
func subjectOf(cmd *cobra.Command) subject {
	switch path := strings.Fields(cmd.CommandPath()); path[1] {
	case "stream", "group", "put", "tail":
		return streamSubject
	case "cap":
		if cmd.Name() == "stream" {
			return streamSubject
		}
	case "delivery":
		return deliverySubject
	case "table":
		return tableSubject
	case "queue":
		if cmd.Name() != "create" { // a new queue is in the region of its stream
			return queueSubject
		}
	case "app":
		if cmd.Name() != "discover" {
			return appSubject
		}
	case "schema":
		if cmd.Name() != "infer" {
			return schemaSubject
		}
	}
	return noSubject
}

// inRegion runs a command in the region of --region, and explains a stream that is not found.
func (r *remote) inRegion(cmd *cobra.Command, c *client.Client, args []string, do func(context.Context, *client.Client, []string) error) (err error) {
	ctx, about := cmd.Context(), subjectOf(cmd)
	if about != noSubject {
		if err := r.findRegion(ctx, c); err != nil {
			return err
		}
	}
	if r.realm != (stream.Realm{}) {
		ctx = client.ListingRegion(ctx, r.realm.Region)
	}
	if about != noSubject && len(args) > 0 {
		if args[0], err = r.fullName(ctx, c, args[0]); err != nil {
			return err
		}
	}
	err = do(ctx, c, args)
	if len(args) > 0 && about == appSubject && cmd.Name() != "create" {
		return explainMissingApp(cmd.Context(), c, args[0], err) // without the region of ctx
	}
	if len(args) > 0 && (about == streamSubject || about == deliverySubject) && cmd.Name() != "create" {
		return explainNotFound(ctx, c, about, args[0], err)
	}
	return err
}

// findRegion sets r.home and r.realm if a region is configured. It needs the node, because names
// in the cluster's own region are plain and all others are not.
func (r *remote) findRegion(ctx context.Context, c *client.Client) error {
	if r.region == "" || r.realm != (stream.Realm{}) {
		return nil
	}
	regions, err := c.Regions(ctx, "", false)
	if err != nil && stream.CodeOf(err) == stream.CodeInternal { // the node lacks the service
		if !r.settings.FromFlag("region") {
			return nil // the setting is the node's own, in a shared file or variable
		}
		return fmt.Errorf("--region: %w; upgrade the node, or write names as ACCOUNT/REGION/NAME", err)
	}
	if err == nil {
		r.home, r.realm = regions.Home, stream.Realm{Account: regions.Account, Region: r.region}
	}
	return err
}

// fullName returns the name in the region of --region. A name that is full already is unchanged.
func (r *remote) fullName(ctx context.Context, c *client.Client, name string) (string, error) {
	if name == "" || strings.Contains(name, "/") {
		return name, nil
	}
	err := r.findRegion(ctx, c)
	return r.home.Full(r.realm, name), err
}

func plainName(full string) string { return full[strings.LastIndexByte(full, '/')+1:] }

// streamOfARN returns the full name of a stream.
func streamOfARN(ctx context.Context, c *client.Client, arn string) (string, error) {
	parts := strings.SplitN(arn, ":", 6)
	if len(parts) != 6 || parts[2] != "kinesis" || !strings.HasPrefix(parts[5], "stream/") {
		return "", usage("%q is not the ARN of a stream, like arn:aws:kinesis:us-east-1:000000000000:stream/orders", arn)
	}
	regions, err := c.Regions(ctx, "", false)
	return regions.Home.Full(stream.Realm{Account: parts[4], Region: parts[3]}, strings.TrimPrefix(parts[5], "stream/")), err
}

// explainNotFound adds the region that was searched to an error about a missing stream or delivery
// stream, and where or as what the name exists. It returns every other error unchanged.
func explainNotFound(ctx context.Context, c *client.Client, about subject, full string, err error) error {
	var told *failure
	if err == nil || full == "" || stream.CodeOf(err) != stream.CodeNotFound || errors.As(err, &told) {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	regions, lookErr := c.Regions(ctx, plainName(full), about == deliverySubject)
	if lookErr != nil {
		return err
	}
	searched, name := regions.Home.Split(full)
	var hints []string
	for _, match := range regions.Matches {
		switch of, _ := regions.Home.Split(match); {
		case of == searched:
			return err // something else is missing: a shard, a group or a consumer
		case of.Account == regions.Account:
			hints = append(hints, fmt.Sprintf("A %s named %q exists in %s. Select that region with --region %[3]s.", about, name, of.Region))
		default:
			hints = append(hints, fmt.Sprintf("A %s named %q exists in %s of account %s. Select it by its full name, %s.", about, name, of.Region, of.Account, match))
		}
	}
	if other, lookErr := c.Regions(ctx, name, about != deliverySubject); lookErr == nil && slices.Contains(other.Matches, regions.Home.Full(searched, name)) {
		hints = append(hints, otherKindHint(about, full))
	}
	list := fmt.Sprintf(`Run "runnel %s list" to list the %ss.`, strings.Fields(string(about))[0], about)
	return &failure{Code: exitNotFound, Err: fmt.Errorf("in region %s: %w", searched.Region, err), Hint: cmp.Or(strings.Join(hints, "\n"), list)}
}

// otherKindHint is for the name of a delivery stream given as a stream's, or the reverse.
func otherKindHint(wanted subject, name string) string {
	if wanted == streamSubject {
		return fmt.Sprintf(`%q is a delivery stream, not a stream. Use the "runnel delivery" commands, such as "runnel delivery put %[1]s".`, name)
	}
	return fmt.Sprintf(`%q is a stream, not a delivery stream. Write to it with "runnel put %[1]s", or deliver it with "runnel delivery create NAME --from %[1]s".`, name)
}
