package backupcmd

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/streamrestore"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// readersTimeout bounds the search for a stream's readers. A dry run must work without a cluster.
const readersTimeout = 5 * time.Second

// warnings lists the reasons why a restore may not do what the operator wants.
func (r *streamRestore) warnings(ctx context.Context, c *client.Client, name string, src *streamrestore.Source) (all []string) {
	if r.backupID == "" {
		if p, found := src.Predecessor(ctx); found {
			all = append(all, fmt.Sprintf("This is the stream %s that was created at %s. To restore the earlier stream of that name, created at %s, add --backup %s.",
				src.Stream.Name, cli.Moment(time.UnixMilli(src.Stream.CreatedMs)), cli.Moment(time.UnixMilli(p.CreatedMs)), p.Backup))
		}
	}
	if src.TimesAreEncrypted() {
		all = append(all, "The arrival times of records that a mirror copied are encrypted. Those that had expired at the backup, or precede --since, "+
			"may be restored too, and the summary has their stored sizes and the times of copying. To prevent that, add --keyring with the nodes' key ring.")
	}
	if readers := readersOf(ctx, c, name); len(readers) > 0 {
		all = append(all, fmt.Sprintf("Restored records will be processed again by %s. To prevent that, stop the applications and delete "+
			"the delivery streams first, or choose another name with --as.", strings.Join(readers, ", ")))
	}
	return all
}

// confirm prints the warnings. It asks only on a terminal, because scripts rely on the command to proceed.
func (r *streamRestore) confirm(ctx context.Context, name string, warnings []string) error {
	if len(warnings) == 0 {
		return nil
	}
	text := "warning: " + strings.Join(warnings, "\nwarning: ")
	if r.dryRun || r.yes || !cli.Terminal(r.In) || !cli.Terminal(r.Err) {
		fmt.Fprintln(r.Err, text)
		return nil
	}
	return cli.Confirm(ctx, r.In, r.Err, text, name)
}

// readersOf names the running SQL applications and the delivery streams that wait for a stream of that name.
// It omits those that the caller may not list; the summary therefore always mentions such readers.
func readersOf(ctx context.Context, c *client.Client, name string) (readers []string) {
	ctx, cancel := context.WithTimeout(ctx, readersTimeout)
	defer cancel()
	if s, err := c.DescribeStream(ctx, name); err == nil && s.Status != client.StatusCreating && s.Status != client.StatusDeleting {
		return nil // the name is taken, so nothing will be restored
	}
	var through []string
	deliveries, _ := c.Deliveries(ctx)
	for _, d := range deliveries {
		if d.Source == name {
			readers, through = append(readers, "delivery stream "+d.Name), append(through, d.Name)
		}
	}
	for req := (&runnelv1.ListApplicationsRequest{}); ; {
		page, _ := c.SQL().ListApplications(ctx, req)
		for _, a := range page.GetApplications() {
			source := a.GetDefinition().GetInput().GetSource()
			if a.GetStatus() != "READY" && (source.GetStream() == name || slices.Contains(through, source.GetDeliveryStream())) {
				readers = append(readers, "SQL application "+a.GetName())
			}
		}
		if req.After = page.GetNext(); req.After == "" {
			return readers
		}
	}
}
