package deliverycmd

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/stream"
)

// deliveryStatusView is how a delivery stream does, as --output json shows it.
type deliveryStatusView struct {
	Name   string              `json:"name"`
	Status string              `json:"status"`
	Paused string              `json:"paused,omitempty"` // the reason
	Shards []deliveryShardView `json:"shards"`
	Node   *deliveryNodeView   `json:"node,omitempty"` // that was asked
	// DeadLetters is set if the cluster has dead letters, or gets the new ones.
	DeadLetters *clusterLettersView `json:"deadLetters,omitempty"`
}

type clusterLettersView struct {
	Records         uint64 `json:"records"`
	Bytes           int64  `json:"bytes"`
	CapBytes        int64  `json:"capBytes"`
	AccountBytes    int64  `json:"accountBytes"`
	AccountCapBytes int64  `json:"accountCapBytes"`
	Problem         string `json:"problem,omitempty"` // the cap that has been reached, and the remedy
}

// clusterLetters returns nil if a delivery stream has no dead letters in the cluster, and sends none there.
func clusterLetters(ctx context.Context, c *client.Client, name string) (*clusterLettersView, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second) // the rest of the status must not wait for the key-value store
	defer cancel()
	u, err := c.DeadLetterUsage(ctx, name)
	switch {
	case err != nil && stream.CodeOf(err) != stream.CodeInternal: // an older node lacks the service, which gives CodeInternal
		return nil, err
	case !u.InCluster && u.Records == 0:
		return nil, nil
	}
	return &clusterLettersView{u.Records, u.Bytes, u.CapBytes, u.AccountBytes, u.AccountCapBytes, u.Problem}, nil
}

func (v *clusterLettersView) show(r *remote.Remote) {
	if v == nil {
		return
	}
	r.Say("dead letters in the cluster: %s, %s of %s", cli.Plural(v.Records, "record"), cli.Size(v.Bytes), cli.Size(v.CapBytes))
	if v.Problem != "" {
		r.Say("delivery waits at the next record that fails, because %s", v.Problem)
	}
}

type deliveryShardView struct {
	ID         string `json:"id"`
	Node       string `json:"node,omitempty"`
	LagRecords uint64 `json:"lagRecords"`
	LagMs      int64  `json:"lagMs"`
	Finished   bool   `json:"finished"`
}

type deliveryNodeView struct {
	Records     uint64 `json:"records"`
	Bytes       uint64 `json:"bytes"`
	Objects     uint64 `json:"objects"`
	Attempts    uint64 `json:"attempts"`
	LastSuccess string `json:"lastSuccess,omitempty"`
	LastFailure string `json:"lastFailure,omitempty"`
	LastError   string `json:"lastError,omitempty"`

	SetAside map[string]uint64     `json:"setAside,omitempty"` // records, by the code of the error
	Failures []deliveryFailureView `json:"failures,omitempty"`
}

type deliveryFailureView struct {
	At      string `json:"at"`
	Record  string `json:"record"`
	Code    string `json:"code"`
	Message string `json:"message"`
	Data    []byte `json:"data"` // how it begins
}

func newDeliveryStatus(std cli.Stdio) *cobra.Command {
	r := remote.New(std, deliveries, "table", "json")
	cmd := &cobra.Command{
		Use: "status NAME", Short: "Show the backlog and recent errors of a delivery stream",
		Long: `Show the number and age of the undelivered records in each shard, across all nodes, and the dead letters that the
cluster keeps. For the node at --endpoint, also show what it has delivered since it started, how many records it sent
to the error output and why, and the first 100 bytes of the latest failed records.`,
		Example: "  runnel delivery status clicks", Args: deliveryName,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		d, err := c.DescribeDelivery(ctx, args[0])
		if err != nil {
			return err
		}
		v := statusOfDelivery(&d)
		if v.DeadLetters, err = clusterLetters(ctx, c, args[0]); err != nil {
			fmt.Fprintf(r.Err, "cannot count the dead letters in the cluster: %v\n", err)
		}
		if r.JSON() {
			return cli.PrintJSON(r.Out, v)
		}
		r.Say("%s is %s", v.Name, v.Status)
		if v.Paused != "" {
			r.Say("delivery is paused: %s", v.Paused)
		}
		t := cli.NewTable(r.Out, "SHARD", "NODE", "WAITING", "OLDEST")
		for i, s := range v.Shards {
			if !s.Finished {
				t.Row(s.ID, s.Node, cli.Number(s.LagRecords), cli.Took(d.Shards[i].Lag))
			}
		}
		if err := t.Flush(); err != nil {
			return err
		}
		if note := backlogNote(&d); note != "" && (v.DeadLetters == nil || v.DeadLetters.Problem == "") { // the cap explains more
			r.Say("%s", note)
		}
		if v.DeadLetters.show(r); v.Node == nil {
			return nil
		}
		if v.Node.Objects == 0 {
			r.Say("this node: no deliveries so far (each node counts only the shards that it delivers, since it started)")
		} else {
			r.Say("this node: %s in %s, %s, last at %s", cli.Plural(v.Node.Records, "record"), cli.Plural(v.Node.Objects, "object"), cli.Size(int64(v.Node.Bytes)), v.Node.LastSuccess)
		}
		if v.Node.LastError != "" {
			r.Say("last error, at %s: %s", v.Node.LastFailure, v.Node.LastError)
		}
		return v.Node.failures(r)
	})
}

// overdueAfter is how long past its buffer interval a record may wait in a healthy cluster: it covers
// the 30 seconds in which the shards of a lost node move, and the write itself.
const overdueAfter = time.Minute

// backlogNote explains the WAITING column, or returns "" if the status or a pause already does.
func backlogNote(d *client.DeliveryInfo) string {
	if d.Status != client.StatusActive || d.Paused != "" || len(d.Shards) == 0 {
		return ""
	}
	var oldest *client.DeliveryShard
	for i := range d.Shards {
		if s := &d.Shards[i]; !s.Finished && s.LagRecords > 0 && (oldest == nil || s.Lag > oldest.Lag) {
			oldest = s
		}
	}
	interval, limit, known := bufferingOf(d.Destination)
	switch {
	case oldest == nil:
		return "no records are waiting"
	case !known || d.Node != nil && d.Node.LastFailure.After(d.Node.LastSuccess): // the last error follows
		return ""
	case oldest.Lag <= interval+overdueAfter:
		return fmt.Sprintf("records are being buffered: each shard delivers after %s or at %s, whichever comes first", interval, cli.Size(limit))
	}
	return fmt.Sprintf("delivery is behind its buffer interval of %s; only the node that delivers a shard shows its errors, so pass that node as --endpoint", interval)
}

// bufferingOf returns the BufferingHints of a destination's description.
func bufferingOf(destination string) (interval time.Duration, bytes int64, ok bool) {
	type hints struct{ SizeInMBs, IntervalInSeconds int64 }
	var described map[string]struct {
		BufferingHints           *hints
		S3DestinationDescription struct{ BufferingHints *hints } // Redshift has no others
	}
	if json.Unmarshal([]byte(destination), &described) != nil {
		return 0, 0, false
	}
	for _, d := range described {
		if h := cmp.Or(d.BufferingHints, d.S3DestinationDescription.BufferingHints); h != nil {
			return time.Duration(h.IntervalInSeconds) * time.Second, h.SizeInMBs << 20, true
		}
	}
	return 0, 0, false
}

// failures shows what was set aside.
func (v *deliveryNodeView) failures(r *remote.Remote) error {
	if len(v.SetAside) == 0 {
		return nil
	}
	codes := cli.NewTable(r.Out, "ERROR CODE", "RECORDS")
	for _, code := range slices.Sorted(maps.Keys(v.SetAside)) {
		codes.Row(code, cli.Number(v.SetAside[code]))
	}
	if err := codes.Flush(); err != nil {
		return err
	}
	last := cli.NewTable(r.Out, "AT", "RECORD", "CODE", "MESSAGE", "DATA")
	for _, f := range v.Failures {
		last.Row(f.At, f.Record, f.Code, strconv.Quote(f.Message), strconv.Quote(string(f.Data)))
	}
	return last.Flush()
}

func statusOfDelivery(d *client.DeliveryInfo) deliveryStatusView {
	v := deliveryStatusView{Name: d.Name, Status: string(d.Status), Paused: d.Paused, Shards: []deliveryShardView{}}
	for _, s := range d.Shards {
		v.Shards = append(v.Shards, deliveryShardView{ID: s.ID, Node: s.Node, LagRecords: s.LagRecords, LagMs: s.Lag.Milliseconds(), Finished: s.Finished})
	}
	if n := d.Node; n != nil {
		v.Node = &deliveryNodeView{
			Records: n.Records, Bytes: n.Bytes, Objects: n.Objects, Attempts: n.Attempts,
			LastSuccess: cli.Moment(n.LastSuccess), LastFailure: cli.Moment(n.LastFailure), LastError: n.LastError,
			SetAside: n.Failed,
		}
		for _, f := range n.Failures {
			v.Node.Failures = append(v.Node.Failures, deliveryFailureView{At: cli.Moment(f.At), Record: f.Record, Code: f.Code, Message: f.Message, Data: f.Data})
		}
	}
	return v
}
