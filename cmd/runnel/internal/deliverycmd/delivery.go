// Package deliverycmd holds the "runnel delivery" commands.
package deliverycmd

import (
	"cmp"
	"context"
	"encoding/json"
	"strings"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/delivery/definition"
)

var deliveries = remote.Resource{Regional: true, Explain: remote.ExplainDelivery, ListHint: `Run "runnel delivery list" to list the delivery streams.`}

// New returns "runnel delivery".
func New(std cli.Stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "delivery",
		Short:   "Manage Firehose delivery streams",
		GroupID: "use",
		Long: `Manage delivery streams, which write records to buckets and other destinations, as in Amazon Data Firehose. A
delivery stream either reads from a source stream or accepts direct puts. Nodes also serve the Firehose API. The
node's --delivery-to setting selects where buckets are stored.`,
		Example: `  runnel delivery create clicks --to lake/clicks/ --compression GZIP
  runnel delivery create archive --from orders --to archive --buffer-for 60s
  tail -F app.log | runnel delivery put clicks
  runnel delivery status clicks`,
	}
	cmd.AddCommand(newDeliveryCreate(std), newDeliveryList(std), newDeliveryDescribe(std), newDeliveryStatus(std), newDeliveryPut(std), newDeliveryRetry(std), newDeadLetters(std), newDeliveryUpdate(std),
		newDeliveryPause(std), newDeliveryResume(std), newDeliveryAssignBucket(std), newDeliveryTag(std), newDeliveryEncrypt(std), newDeliveryDelete(std))
	return cmd
}

// deliveryName takes the one argument of a command, a delivery stream's name.
func deliveryName(cmd *cobra.Command, args []string) error {
	if err := cobra.ExactArgs(1)(cmd, args); err != nil {
		return cli.Usage("specify one delivery stream")
	}
	return checkDelivery(args[0])
}

func checkDelivery(full string) error {
	return definition.CheckName(remote.PlainName(full))
}

// deliveryView is a delivery stream as --output json shows it.
type deliveryView struct {
	Name        string `json:"name"`
	Status      string `json:"status"`
	Paused      string `json:"paused,omitempty"` // the reason
	Source      string `json:"source,omitempty"` // none: records are put into it
	Bucket      string `json:"bucket,omitempty"`
	Prefix      string `json:"prefix,omitempty"`
	ErrorPrefix string `json:"errorPrefix,omitempty"`
	BufferMiB   int    `json:"bufferMiB,omitempty"`
	BufferFor   string `json:"bufferFor,omitempty"`
	Compression string `json:"compression,omitempty"`
	Extension   string `json:"extension,omitempty"`
	TimeZone    string `json:"timeZone,omitempty"`
	KMSKey      string `json:"kmsKey,omitempty"`
	Version     int    `json:"version"`
	Created     string `json:"created"`
	// Destination is what DescribeDeliveryStream of Firehose tells.
	Destination json.RawMessage `json:"destination"`
}

func viewOfDelivery(d client.Delivery) deliveryView {
	b := d.Bucket
	v := deliveryView{
		Name: d.Name, Status: string(d.Status), Paused: d.Paused, Source: d.Source, Bucket: b.Name, Prefix: b.Prefix, ErrorPrefix: b.ErrorPrefix,
		BufferMiB: b.BufferMiB, BufferFor: b.BufferFor.String(), Compression: b.Compression, Extension: b.Extension, TimeZone: b.TimeZone,
		KMSKey: b.KMSKey, Version: d.Version, Created: cli.Moment(d.Created), Destination: json.RawMessage(d.Destination),
	}
	if b.Name == "" {
		v.BufferFor = ""
	}
	return v
}

// to is where records go, in few words.
func (v deliveryView) to() string {
	if v.Bucket != "" {
		return v.Bucket + "/" + v.Prefix
	}
	var described map[string]json.RawMessage
	if err := json.Unmarshal(v.Destination, &described); err != nil {
		return ""
	}
	for member := range described {
		return strings.TrimSuffix(member, "DestinationDescription")
	}
	return ""
}

func (v deliveryView) source() string { return cmp.Or(v.Source, "puts") }

func newDeliveryList(std cli.Stdio) *cobra.Command {
	r := remote.New(std, deliveries, "table", "json")
	cmd := &cobra.Command{Use: "list", Short: "List all delivery streams", Example: "  runnel delivery list", Args: cobra.NoArgs}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, _ []string) error {
		all, err := c.Deliveries(ctx)
		if err != nil {
			return err
		}
		none := "There are no delivery streams. Create one with \"runnel delivery create NAME --to BUCKET\"."
		return remote.List(r, remote.Views(all, viewOfDelivery), none, []string{"NAME", "STATUS", "FROM", "TO", "CREATED"}, func(t *cli.Table, v deliveryView) {
			status := v.Status
			if v.Paused != "" {
				status += " (paused)"
			}
			t.Row(v.Name, status, v.source(), v.to(), v.Created)
		})
	})
}

func newDeliveryDescribe(std cli.Stdio) *cobra.Command {
	r := remote.New(std, deliveries, "table", "json")
	cmd := &cobra.Command{Use: "describe NAME", Short: "Show the configuration of a delivery stream", Example: "  runnel delivery describe clicks", Args: deliveryName}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		d, err := c.DescribeDelivery(ctx, args[0])
		if err != nil {
			return err
		}
		v := viewOfDelivery(d.Delivery)
		if r.JSON() {
			return cli.PrintJSON(r.Out, v)
		}
		t := cli.NewTable(r.Out)
		t.Row("name", v.Name)
		t.Row("status", v.Status)
		t.Optional("paused", v.Paused)
		t.Row("from", v.source())
		t.Row("to", v.to())
		if v.Bucket == "" {
			t.Row("as", string(v.Destination))
		} else {
			t.Row("delivers", "after "+v.BufferFor+" or "+cli.Size(int64(v.BufferMiB)<<20))
			t.Row("compression", v.Compression)
		}
		t.Optional("error prefix", v.ErrorPrefix)
		t.Optional("extension", v.Extension)
		t.Optional("time zone", v.TimeZone)
		t.Optional("encrypted with", v.KMSKey)
		t.Optional("records encrypted with", d.Key)
		t.Row("version", v.Version)
		t.Row("created", v.Created)
		return t.Flush()
	})
}

func newDeliveryDelete(std cli.Stdio) *cobra.Command {
	r := remote.New(std, deliveries)
	cmd := &cobra.Command{
		Use: "delete NAME", Short: "Delete a delivery stream, its undelivered direct puts and its dead letters in the cluster",
		Example: "  runnel delivery delete clicks", Args: deliveryName,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		return r.Done(c.DeleteDelivery(ctx, args[0]), "delivery stream %s is being deleted", args[0])
	})
}
