package memory

import (
	"fmt"
	"io/fs"
	"path"
	"strconv"
	"strings"
)

// limitedGroup is a control group that has a memory limit and contains this process.
type limitedGroup struct {
	dir   string
	limit int64
}

// limitedGroups returns those of versions 2 and 1, or none if the system is not Linux.
func limitedGroups(root fs.FS) (all []limitedGroup) {
	groups, _ := fs.ReadFile(root, "proc/self/cgroup")
	for line := range strings.Lines(string(groups)) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":") // number:controllers:path
		controllers, group, _ := strings.Cut(rest, ":")
		switch {
		case controllers == "":
			all = append(all, limitsAbove(root, "sys/fs/cgroup", group, "memory.max")...)
		case strings.Contains(","+controllers+",", ",memory,"):
			all = append(all, limitsAbove(root, "sys/fs/cgroup/memory", group, "memory.limit_in_bytes")...)
		}
	}
	return all
}

// containerLimit returns the lowest limit of the process's control groups, or 0 if there is none.
func containerLimit(root fs.FS) (least int64) {
	for _, g := range limitedGroups(root) {
		least = lower(lower(least, g.limit), machineMemory(root))
	}
	return least
}

// unlimited is below the number with which version 1 says that a group has no limit.
const unlimited = 1 << 62

// machineMemory returns the machine's RAM, which a container's limit may exceed, or 0 if it is unknown.
func machineMemory(root fs.FS) int64 {
	text, _ := fs.ReadFile(root, "proc/meminfo")
	var kib int64
	_, _ = fmt.Sscanf(string(text), "MemTotal: %d kB", &kib) // any failure leaves 0
	return kib << 10
}

// limitsAbove returns the limits of a group and those above it. A container may see its own group
// at mount although its path is told as the machine sees it: what is not there limits nothing.
func limitsAbove(root fs.FS, mount, group, file string) (all []limitedGroup) {
	for group = path.Clean("/" + group); ; group = path.Dir(group) {
		if text, err := fs.ReadFile(root, path.Join(mount, group, file)); err == nil {
			n, _ := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64) // "max" is no number
			if n > 0 && n < unlimited {
				all = append(all, limitedGroup{path.Join(mount, group), n})
			}
		}
		if group == "/" {
			return all
		}
	}
}

// lower is the lower of two limits, of which 0 is none.
func lower(a, b int64) int64 {
	if a <= 0 || b > 0 && b < a {
		return b
	}
	return a
}
