package main

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/cmd/runnel/internal/streamcmd"
)

// A group with a member is listed, described, sent back to a record, and deleted.
func TestGroupCommands(t *testing.T) {
	t.Parallel()
	dev := startDev(t, filepath.Join(t.TempDir(), "data"))
	must(t, "", "stream", "create", "orders")
	must(t, "a\nb\nc\nd\n", "put", "orders", "--partition-key", "k")
	if out := must(t, "", "group", "list", "orders"); !strings.Contains(out, "has no consumer groups") {
		t.Errorf("before there is one:\n%s", out)
	}
	joinBilling(t, dev.addr)
	if out := must(t, "", "group", "list", "orders"); !strings.Contains(out, "billing") {
		t.Errorf("listed:\n%s", out)
	}
	if out := must(t, "", "group", "describe", "orders", "billing"); !strings.Contains(out, "till/1") || !strings.Contains(out, "4 records") {
		t.Errorf("described:\n%s", out)
	}

	sequence := sequenceOf(t, "c")
	if o := call(t, "", "group", "reset", "orders", "billing", "--to", sequence, "--shard", "shardId-000000000001"); o.code != cli.ExitUsage {
		t.Errorf("a sequence number of another shard: %+v", o)
	}
	must(t, "", "group", "reset", "orders", "billing", "--to", sequence)
	var group streamcmd.GroupView
	out := must(t, "", "group", "describe", "orders", "billing", "--output", "json")
	if err := json.Unmarshal([]byte(out), &group); err != nil || len(group.Shards) != 1 || group.Shards[0].LagRecords != 2 {
		t.Errorf("after the reset c and d are to come, not %v\n%s", err, out)
	}

	if o := call(t, "", "group", "delete", "orders", "billing"); o.code != cli.ExitInUse {
		t.Errorf("a group with a member is deleted: %+v", o)
	}
	must(t, "", "group", "delete", "orders", "billing", "--force")
	if o := call(t, "", "group", "describe", "orders", "billing"); o.code != cli.ExitNotFound {
		t.Errorf("a group that was deleted: %+v", o)
	}
}

// joinBilling makes the group by its first member.
func joinBilling(t *testing.T, addr string) {
	t.Helper()
	c, err := client.New(addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Heartbeat(t.Context(), "orders", client.Heartbeat{Group: "billing", Member: "m", Label: "till/1"}); err != nil {
		t.Fatal(err)
	}
}

// sequenceOf is the sequence number of the record with that data.
func sequenceOf(t *testing.T, data string) string {
	t.Helper()
	for _, line := range strings.Split(must(t, "", "tail", "orders", "--no-follow", "--output", "json"), "\n") {
		var r remote.RecordView
		if json.Unmarshal([]byte(line), &r) == nil && r.Data != nil && *r.Data == data {
			return r.Sequence
		}
	}
	t.Fatalf("there is no record %s", data)
	return ""
}
