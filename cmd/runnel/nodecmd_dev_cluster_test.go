package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/cmd/runnel/internal/nodecmd"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/node"
)

func TestDevNotesUnusedData(t *testing.T) {
	single, cluster := []string{"."}, []string{"node-1", "node-2", "node-3"}
	for _, c := range []struct {
		stores []string
		nodes  int
		want   string
	}{
		{nil, 1, ""},
		{nil, 3, ""},
		{single, 1, ""},
		{cluster, 3, ""},
		{cluster, 5, ""},
		{single, 3, "--nodes 3 runs a separate cluster in the subdirectories node-1 to node-3"},
		{cluster, 1, "run with --nodes 3 to use them"},
		{cluster, 2, "--nodes 2 starts only some of them"},
	} {
		cfg := &config.Dev{Nodes: c.nodes}
		cfg.DataDir = t.TempDir()
		for _, dir := range c.stores {
			if err := os.MkdirAll(node.StoreDir(filepath.Join(cfg.DataDir, dir)), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		var got strings.Builder
		nodecmd.NoteUnusedData(&got, cfg)
		if !strings.Contains(got.String(), c.want) || (got.Len() == 0) != (c.want == "") {
			t.Errorf("--nodes %d with stores in %v: %q, want %q", c.nodes, c.stores, got.String(), c.want)
		}
	}
}
