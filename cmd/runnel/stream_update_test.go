package main

import (
	"encoding/json"
	"testing"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/streamcmd"
)

func TestStreamSettings(t *testing.T) {
	t.Parallel()
	startDev(t, t.TempDir(), "--quotas", "off", "--log-level", "error")
	see := func(args ...string) (v streamcmd.StreamView) {
		t.Helper()
		if err := json.Unmarshal([]byte(must(t, "", append(args, "--output", "json")...)), &v); err != nil {
			t.Fatal(err)
		}
		return v
	}
	v := see("stream", "create", "clicks", "--mode", "on-demand", "--max-record-size", "10MiB", "--distribution", "auto")
	if v.Mode != "ON_DEMAND" || v.OpenShards != 4 || v.MaxRecordBytes != 10<<20 || v.Distribution != "auto" {
		t.Errorf("created %+v", v)
	}
	if v := see("stream", "create", "orders"); v.Mode != "PROVISIONED" || v.OpenShards != 1 || v.MaxRecordBytes != 1<<20 || v.Distribution != "partition-key" {
		t.Errorf("created %+v", v)
	}
	v = see("stream", "update", "orders", "--mode", "on-demand", "--max-record-size", "1536KiB", "--retention", "48h", "--distribution", "auto")
	if v.Mode != "ON_DEMAND" || v.OpenShards != 1 || v.MaxRecordBytes != 1536<<10 || v.RetentionHours != 48 || v.Distribution != "auto" {
		t.Errorf("updated %+v", v)
	}
	for _, args := range [][]string{
		{"stream", "update", "orders"},
		{"stream", "update", "orders", "--max-record-size", "11MiB"},
		{"stream", "update", "orders", "--max-record-size", "2"},
		{"stream", "create", "other", "--mode", "on-demand", "--shards", "2"},
		{"stream", "create", "other", "--distribution", "auto"},
		{"stream", "create", "other", "--warm-throughput", "1"},
	} {
		if o := call(t, "", args...); o.code != cli.ExitUsage {
			t.Errorf("%v: code %d %s", args, o.code, o.err)
		}
	}
}
