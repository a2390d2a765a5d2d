package nodecmd

import (
	"io/fs"
	"log/slog"
	"runtime"

	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/lake/duckdbcli"
)

// hasChildren reports whether the node can start child processes.
func hasChildren(cfg *config.Node) bool {
	return duckdbcli.Exists(cfg.Query.DuckDB) || cfg.Uploads.Enabled || cfg.Functions != ""
}

// warnOfMargin warns if a full heap alone would use the memory that the watchdog of child processes keeps free.
func warnOfMargin(log *slog.Logger, root fs.FS, cfg *config.Node, heap int64) {
	container := memory.FindContainer(root, runtime.NumCPU())
	if container == nil || !hasChildren(cfg) {
		return
	}
	if h := container.Headroom(); heap > h.LimitBytes-h.MarginBytes {
		log.Warn("the heap limit leaves no room for queries, functions and jobs, so they may be killed; lower GOMEMLIMIT, or raise the container's limit",
			"heap_mib", heap>>20, "limit_mib", h.LimitBytes>>20, "margin_mib", h.MarginBytes>>20)
	}
}
