package nodecmd

import (
	"log/slog"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/runnel-io/runnel/internal/config"
)

func TestWarnOfMargin(t *testing.T) {
	root := fstest.MapFS{"proc/self/cgroup": {Data: []byte("0::/\n")}, "sys/fs/cgroup/memory.max": {Data: []byte("1073741824\n")}}
	var cfg config.Node
	cfg.Uploads.Enabled = true
	for mib, want := range map[int64]bool{896: false, 900: true} {
		var log strings.Builder
		warnOfMargin(slog.New(slog.NewTextHandler(&log, nil)), root, &cfg, mib<<20)
		if strings.Contains(log.String(), "lower GOMEMLIMIT") != want {
			t.Errorf("a heap of %d MiB logged %q", mib, log.String())
		}
	}
}
