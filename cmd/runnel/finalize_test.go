package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
)

func TestFinalizeOnAStandaloneNode(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	testcluster.Start(t, broker.Config{Supports: metadata.VersionDense}, func(cfg *node.Config) { cfg.DataDir, cfg.FS = dir, nil }).Stop()
	startDev(t, dir, "--quotas", "off", "--log-level", "error")
	hasJournal := func() bool {
		files, _ := filepath.Glob(filepath.Join(node.StoreDir(dir), "*journal*"))
		return len(files) > 0
	}
	must(t, "", "stream", "create", "s", "--shards", "1")
	must(t, "before\n", "put", "s", "--random-key")
	if o := call(t, "", "cluster", "finalize", "--format-version", "99"); o.code == cli.ExitOK || !strings.Contains(o.err, "supports only") || hasJournal() {
		t.Fatalf("an unknown version: %+v; journal: %t", o, hasJournal())
	}
	must(t, "", "cluster", "finalize")
	must(t, "after\n", "put", "s", "--random-key")
	if _, texts := sequences(t, "s"); strings.Join(texts, " ") != "before after" || !hasJournal() {
		t.Errorf("records %q; journal: %t", texts, hasJournal())
	}
}
