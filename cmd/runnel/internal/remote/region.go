package remote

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
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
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

// Resource describes what a command works on.
type Resource struct {
	// Regional makes the first argument a name in the region of --region, and lists only that region.
	Regional bool
	// Explain, if set, may add advice to an error about the resource that the first argument names.
	Explain func(ctx context.Context, c *client.Client, name string, err error) error
	// ListHint is the advice if something is not found. The default is to list the streams.
	ListHint string
	// NoHint lists the errors whose usual advice would mislead.
	NoHint []stream.Code
	// OperatorsOnly marks a command that an operator can run without an access key. It never creates
	// the key of --operator-key, which would need a quorum and disk space.
	OperatorsOnly bool
}

var (
	// Cluster is for commands that apply to the whole cluster, or take no name.
	Cluster = Resource{}
	// Operations is like Cluster, for commands that make only operator calls.
	Operations = Resource{OperatorsOnly: true}
	// Stream is for commands whose first argument is an existing stream.
	Stream = Resource{Regional: true, Explain: ExplainStream}
	// FixedLimits is the NoHint of resources whose limits --quotas does not lift.
	FixedLimits = []stream.Code{stream.CodeLimitExceeded, stream.CodeThroughputExceeded}
)

// StreamName requires one argument, the name of a stream.
func StreamName(_ *cobra.Command, args []string) error {
	if len(args) != 1 {
		return cli.Usage("specify one stream")
	}
	return stream.CheckFullName(args[0])
}

// inRegion runs a command in the region of --region, and explains a resource that is not found.
func (r *Remote) inRegion(ctx context.Context, c *client.Client, args []string, do Action) (err error) {
	if !r.about.Regional {
		return do(ctx, c, args)
	}
	if err := r.findRegion(ctx, c); err != nil {
		return err
	}
	listing := ctx
	if r.realm != (stream.Realm{}) {
		listing = client.ListingRegion(ctx, r.realm.Region)
	}
	if len(args) > 0 {
		if args[0], err = r.FullName(ctx, c, args[0]); err != nil {
			return err
		}
	}
	err = do(listing, c, args)
	if len(args) > 0 && r.about.Explain != nil {
		return r.about.Explain(ctx, c, args[0], err)
	}
	return err
}

// findRegion sets r.home and r.realm if a region is configured. It needs the node, because names
// in the cluster's own region are plain and all others are not.
func (r *Remote) findRegion(ctx context.Context, c *client.Client) error {
	if r.Region == "" || r.realm != (stream.Realm{}) {
		return nil
	}
	regions, err := c.Regions(ctx, "", false)
	if err != nil && stream.CodeOf(err) == stream.CodeInternal { // the node lacks the service
		if !r.Settings.FromFlag("region") {
			return nil // the setting is the node's own, in a shared file or variable
		}
		return fmt.Errorf("--region: %w; upgrade the node, or write names as ACCOUNT/REGION/NAME", err)
	}
	if err == nil {
		r.home, r.realm = regions.Home, stream.Realm{Account: regions.Account, Region: r.Region}
	}
	return err
}

// FullName returns the name in the region of --region. A name that is full already is unchanged.
func (r *Remote) FullName(ctx context.Context, c *client.Client, name string) (string, error) {
	if name == "" || strings.Contains(name, "/") {
		return name, nil
	}
	err := r.findRegion(ctx, c)
	return r.home.Full(r.realm, name), err
}

// NamePrefix returns what a plain name needs in front to be in the region of --region.
func (r *Remote) NamePrefix(ctx context.Context, c *client.Client) (string, error) {
	err := r.findRegion(ctx, c)
	return r.home.Full(r.realm, ""), err
}

// UseRegionOf puts the plain names of later calls in the account and region of a full name.
func (r *Remote) UseRegionOf(ctx context.Context, c *client.Client, name string) error {
	realm, plain := r.home.Split(name)
	if plain == name {
		return nil
	}
	regions, err := c.Regions(ctx, "", false)
	if err == nil {
		r.Region, r.home, r.realm = realm.Region, regions.Home, realm
	}
	return err
}

// PlainName returns a name without its account and region.
func PlainName(full string) string { return full[strings.LastIndexByte(full, '/')+1:] }

// ExplainStream is the [Resource.Explain] of streams.
func ExplainStream(ctx context.Context, c *client.Client, name string, err error) error {
	return explainNotFound(ctx, c, streamSubject, name, err)
}

// ExplainDelivery is the [Resource.Explain] of delivery streams.
func ExplainDelivery(ctx context.Context, c *client.Client, name string, err error) error {
	return explainNotFound(ctx, c, deliverySubject, name, err)
}

const streamSubject, deliverySubject = "stream", "delivery stream"

// explainNotFound adds the region that was searched to an error about a missing stream or delivery
// stream, and where or as what the name exists. It returns every other error unchanged.
func explainNotFound(ctx context.Context, c *client.Client, about, full string, err error) error {
	var told *cli.Failure
	if err == nil || full == "" || stream.CodeOf(err) != stream.CodeNotFound || errors.As(err, &told) {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	regions, lookErr := c.Regions(ctx, PlainName(full), about == deliverySubject)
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
	list := fmt.Sprintf(`Run "runnel %s list" to list the %ss.`, strings.Fields(about)[0], about)
	return &cli.Failure{Code: cli.ExitNotFound, Err: fmt.Errorf("in region %s: %w", searched.Region, err), Hint: cmp.Or(strings.Join(hints, "\n"), list)}
}

// otherKindHint is for the name of a delivery stream given as a stream's, or the reverse.
func otherKindHint(wanted, name string) string {
	if wanted == streamSubject {
		return fmt.Sprintf(`%q is a delivery stream, not a stream. Use the "runnel delivery" commands, such as "runnel delivery put %[1]s".`, name)
	}
	return fmt.Sprintf(`%q is a stream, not a delivery stream. Write to it with "runnel put %[1]s", or deliver it with "runnel delivery create NAME --from %[1]s".`, name)
}
