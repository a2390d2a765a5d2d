package setup

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/runnel-io/runnel/internal/config"
)

// Levels below the delivery directory. A file at bucketLevel is in no bucket.
const topLevel, bucketLevel, objectLevel = 0, 1, 2

// exposedSetting returns a flag whose files would be objects if every subdirectory of dir were served as
// a bucket, or "". Clients could then read the node's keys, or replace the programs that it runs.
func exposedSetting(cfg *config.Node, dir string) string {
	if Exposes(dir, cfg.DataDir) { // with "dev --nodes", a subdirectory of the flag's value
		return "--data-dir"
	}
	if Exposes(dir, cfg.Tier.Dir()) {
		return "--tier-to"
	}
	for _, p := range cfg.Paths {
		level := objectLevel
		if p.Dir {
			level = topLevel
		}
		if reaches(dir, p.Name, level) {
			return "--" + p.Setting
		}
	}
	return ""
}

// Exposes reports whether the S3 API, serving the directory buckets, gives access to the directory tree.
func Exposes(buckets, tree string) bool { return reaches(buckets, tree, topLevel) }

// reaches reports whether path ends at least level levels below dir, or leads through a symbolic link in
// a bucket, which an upload could replace. The path need not exist yet.
func reaches(dir, path string, level int) bool {
	top, err := os.Stat(dir)
	if err != nil || path == "" {
		return false
	}
	if !filepath.IsAbs(path) {
		wd, _ := os.Getwd() // without a working directory, the node cannot open the path either
		path = wd + "/" + path
	}
	const maxLinks = 255 // more than any kernel follows
	at := "/"
	for links := 0; path != "" && links < maxLinks; {
		var name string
		name, path, _ = strings.Cut(path, "/")
		at = filepath.Join(at, name)
		target, err := os.Readlink(at)
		if err != nil {
			continue
		}
		if depthBelow(top, filepath.Dir(at)) >= bucketLevel {
			return true
		}
		at, path, links = filepath.Dir(at), target+"/"+path, links+1
		if filepath.IsAbs(target) {
			at = "/"
		}
	}
	return depthBelow(top, at) >= level
}

// depthBelow returns how many levels below top an absolute path without links is, or -1.
func depthBelow(top os.FileInfo, path string) int {
	for depth := 0; ; depth, path = depth+1, filepath.Dir(path) {
		if info, err := os.Stat(path); err == nil && os.SameFile(info, top) {
			return depth
		}
		if path == filepath.Dir(path) {
			return -1
		}
	}
}
