package streamcmd

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/stream"
)

// keptView is kept data as --output json shows it.
type keptView struct {
	Name           string `json:"name"`
	ID             uint64 `json:"id"`
	Kind           string `json:"kind"` // deleted-stream or hidden-records
	Created        string `json:"created"`
	Since          string `json:"since"`
	Until          string `json:"until"`
	OpenShards     int    `json:"openShards"`
	RetentionHours int    `json:"retentionHours"`
}

func viewOfKept(d client.KeptData) keptView {
	v := keptView{
		Name: d.Stream, ID: uint64(d.ID), Kind: "hidden-records", Created: cli.Moment(d.Created), Since: cli.Moment(d.Since), Until: cli.Moment(d.Until),
		OpenShards: d.OpenShards, RetentionHours: d.RetentionHours,
	}
	if d.Deleted {
		v.Kind = "deleted-stream"
	}
	return v
}

// newestKept returns the latest deletion or retention cut under a name. A node may be too old to know, and the caller
// may lack the right to ask, so it reports no error.
func newestKept(ctx context.Context, c *client.Client, name string, deleted bool) (client.KeptData, bool) {
	all, _ := c.ListKept(ctx, name)
	if all = slices.DeleteFunc(all, func(d client.KeptData) bool { return d.Deleted != deleted }); len(all) > 0 {
		return all[len(all)-1], true
	}
	return client.KeptData{}, false
}

func addStreamID(s *config.Settings, id *stream.StreamID, usage string) {
	s.Add(config.Setting{Name: "id", Usage: usage, FlagOnly: true, Parse: cli.OptionalValue(func(text string) error {
		n, err := strconv.ParseUint(text, 10, 64)
		if *id = stream.StreamID(n); err != nil || n == 0 {
			return fmt.Errorf(`%q is not a stream ID; see "runnel stream kept"`, text)
		}
		return nil
	})})
}

// keptStream is remote.Stream for names that need not exist.
var keptStream = func() remote.Resource {
	about := remote.Stream
	about.Explain = nil
	return about
}()

func newStreamKept(std cli.Stdio) *cobra.Command {
	r := remote.New(std, keptStream, "table", "json")
	cmd := &cobra.Command{
		Use:   "kept",
		Short: "List the deletions and retention cuts that can be undone",
		Long: `List the deleted streams, and the records behind a shorter retention, that the cluster still keeps. They are purged
at the time shown, or earlier if a disk or a cap needs their space.`,
		Example: "  runnel stream kept\n  runnel stream kept --output json",
		Args:    cobra.NoArgs,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, _ []string) error {
		prefix, err := r.NamePrefix(ctx, c)
		if err != nil {
			return err
		}
		all, err := c.ListKept(ctx, "")
		if err != nil {
			return err
		}
		all = slices.DeleteFunc(all, func(d client.KeptData) bool { return !strings.HasPrefix(d.Stream, prefix) })
		header := []string{"NAME", "ID", "KIND", "SINCE", "UNTIL", "OPEN SHARDS", "RETENTION"}
		return remote.List(r, remote.Views(all, viewOfKept), "Nothing is kept.", header, func(t *cli.Table, v keptView) {
			t.Row(v.Name, v.ID, v.Kind, v.Since, v.Until, v.OpenShards, cli.Hours(v.RetentionHours))
		})
	})
}

type undeletedView struct {
	Name       string       `json:"name"`
	Readers    []readerView `json:"readers"`
	Incomplete string       `json:"incomplete,omitempty"`
}

type readerView struct {
	Name   string `json:"name"`
	Remedy string `json:"remedy,omitempty"`
}

func newStreamUndelete(std cli.Stdio) *cobra.Command {
	r := remote.New(std, keptStream, "table", "json")
	var opts client.UndeleteOptions
	addStreamID(r.Settings, &opts.ID, "`ID` of the stream, if several deleted streams had the name")
	r.Settings.Add(config.Setting{Name: "as", Usage: "give the stream this `NAME` instead; requires operator access", FlagOnly: true, Parse: cli.AnyText(&opts.NewName)})
	cmd := &cobra.Command{
		Use:   "undelete NAME",
		Short: "Bring a deleted stream back",
		Long: `Bring a deleted stream back with its shards, records, sequence numbers, settings, policy, registered consumers and
checkpoints. The command lists the delivery streams and triggers that read it, and what each needs to resume.

If another stream has taken the name, delete that one first, or choose a new name with --as. A resource policy that
names the stream's ARN does not apply under a new name.`,
		Example: "  runnel stream undelete orders\n  runnel stream undelete orders --id 17 --as orders-old",
		Args:    remote.StreamName,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		view := undeletedView{Name: args[0], Readers: []readerView{}}
		if opts.NewName != "" && !strings.Contains(opts.NewName, "/") {
			opts.NewName = strings.TrimSuffix(args[0], remote.PlainName(args[0])) + opts.NewName
		}
		result, err := c.UndeleteStream(ctx, args[0], opts)
		if err != nil {
			return err
		}
		if view.Incomplete = result.Incomplete; opts.NewName != "" {
			view.Name = opts.NewName
		}
		var lines strings.Builder
		for _, reader := range result.Readers {
			view.Readers = append(view.Readers, readerView(reader))
			if reader.Remedy == "" {
				fmt.Fprintf(&lines, "\n  %s continues by itself, unless it is paused or disabled", reader.Name)
			} else {
				fmt.Fprintf(&lines, "\n  %s must be resumed: %s", reader.Name, reader.Remedy)
			}
		}
		if view.Incomplete != "" {
			fmt.Fprintf(&lines, "\n  other readers could not be listed: %s", view.Incomplete)
		}
		return r.Result(view, "stream %s undeleted%s", view.Name, lines.String())
	})
}

func newStreamRestoreRetention(std cli.Stdio) *cobra.Command {
	r := remote.New(std, remote.Stream)
	cmd := &cobra.Command{
		Use:   "restore-retention NAME",
		Short: "Undo a retention cut, and bring back the records that it has hidden",
		Long: `Give a stream the retention that it had before its recent cuts, and bring back the records that they have hidden.
Raising the retention with "runnel stream update" does not bring them back.

Readers that have skipped the records do not return to them; use "runnel group reset". A standby keeps its own
hidden records, so run the command there too.`,
		Example: "  runnel stream restore-retention orders",
		Args:    remote.StreamName,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		hours, err := c.RestoreRetention(ctx, args[0])
		return r.Done(err, "stream %s has its records back, and a retention of %s", args[0], cli.Hours(hours))
	})
}

func newStreamPurge(std cli.Stdio) *cobra.Command {
	r := remote.New(std, keptStream)
	var id stream.StreamID
	addStreamID(r.Settings, &id, "purge only what the stream with this `ID` keeps")
	cmd := &cobra.Command{
		Use:   "purge NAME",
		Short: "Give up what is kept to undo a deletion or a retention cut",
		Long: `Give up the deleted streams that had a name, and the records that a retention cut has hidden in the stream that has it
now. This cannot be undone. It changes no record that can be read.`,
		Example: "  runnel stream purge orders\n  runnel stream purge orders --id 17",
		Args:    remote.StreamName,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		purged, err := c.PurgeKept(ctx, args[0], id)
		for _, d := range purged {
			if d.Deleted {
				r.Say("purged deleted stream %s with ID %d", d.Stream, d.ID)
			} else {
				r.Say("purged the hidden records of stream %s", d.Stream)
			}
		}
		return err
	})
}

func newStreamProtect(std cli.Stdio) *cobra.Command {
	r := remote.New(std, remote.Stream)
	cmd := &cobra.Command{
		Use:   "protect NAME",
		Short: "Make deleting a stream and shortening its retention fail",
		Long: `Make deleting a stream and shortening its retention fail, through every API, stacks and "runnel mirror reverse".
A cap that would expire its records early throttles its puts instead. Records still expire with their retention.`,
		Example: "  runnel stream protect orders",
		Args:    remote.StreamName,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		return r.Done(c.SetProtected(ctx, args[0], true), "stream %s is protected", args[0])
	})
}

func newStreamUnprotect(std cli.Stdio) *cobra.Command {
	r := remote.New(std, remote.Stream)
	cmd := &cobra.Command{
		Use:     "unprotect NAME",
		Short:   "Remove the protection of a stream",
		Example: "  runnel stream unprotect orders",
		Args:    remote.StreamName,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		return r.Done(c.SetProtected(ctx, args[0], false), "stream %s is not protected", args[0])
	})
}
