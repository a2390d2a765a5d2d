package sandbox

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Without returns paths that cover the given ones, except for the hidden paths inside them. A Policy
// can only grant access, so a directory that contains a hidden path is replaced by its other entries.
func Without(paths, hidden []string) []string { return without(resolve(paths), resolve(hidden)) }

func without(paths, hidden []string) (kept []string) {
	for _, path := range paths {
		inside := func(h string) bool { return strings.HasPrefix(h, strings.TrimSuffix(path, "/")+"/") }
		switch {
		case slices.Contains(hidden, path):
		case slices.ContainsFunc(hidden, inside):
			entries, _ := os.ReadDir(path)
			for _, entry := range entries {
				if entry.Type()&os.ModeSymlink == 0 { // a rule for a link would grant its target
					kept = append(kept, without([]string{filepath.Join(path, entry.Name())}, hidden)...)
				}
			}
		default:
			kept = append(kept, path)
		}
	}
	return kept
}

// resolve returns absolute paths without symbolic links. A path need not exist yet.
func resolve(paths []string) (resolved []string) {
	for _, path := range paths {
		if absolute, err := filepath.Abs(path); err == nil && path != "" {
			resolved = append(resolved, followLinks(absolute))
		}
	}
	return resolved
}

func followLinks(path string) string {
	if target, err := filepath.EvalSymlinks(path); err == nil || path == "/" {
		return target
	}
	return filepath.Join(followLinks(filepath.Dir(path)), filepath.Base(path))
}
