package setup

import (
	"os"
	"path/filepath"

	"github.com/runnel-io/runnel/internal/config"
)

// exposedSetting returns a flag whose files would be objects if every subdirectory of dir were served as
// a bucket, or "". Clients could then read the node's keys, or replace the programs that it runs.
func exposedSetting(cfg *config.Node, dir string) string {
	top, err := os.Stat(dir)
	if err != nil {
		return ""
	}
	// A file directly in dir is in no bucket, so the least depth that is exposed depends on the setting.
	const tree, flatDirectory, file = 0, 1, 2
	for _, s := range []struct {
		flag, path string
		depth      int
	}{
		{"--data-dir", cfg.DataDir, tree},
		{"--functions", cfg.Functions, tree},
		{"--delivery-secrets", cfg.DeliverySecrets, flatDirectory},
		{"--keyring", cfg.Keyring, file},
		{"--audit-log", cfg.AuditLog, file},
		{"--http-tls-key", cfg.HTTPKey, file},
		{"--grpc-tls-key", cfg.GRPCKey, file},
	} {
		if s.path != "" && depthBelow(top, s.path) >= s.depth {
			return s.flag
		}
	}
	return ""
}

// depthBelow returns how many levels below top a path is, or -1. The path need not exist yet.
func depthBelow(top os.FileInfo, path string) int {
	path, _ = filepath.Abs(path) // without a working directory, the node cannot open the path either
	for depth := 0; ; depth, path = depth+1, filepath.Dir(path) {
		if resolved, err := filepath.EvalSymlinks(path); err == nil {
			path = resolved
		}
		if info, err := os.Stat(path); err == nil && os.SameFile(info, top) {
			return depth
		}
		if path == filepath.Dir(path) {
			return -1
		}
	}
}
