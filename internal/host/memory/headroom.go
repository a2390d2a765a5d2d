package memory

import (
	"io/fs"
	"math"
	"path"
	"strconv"
	"strings"
	"time"
)

const (
	// fillRate is about the most bytes per second that one core can allocate, which takes huge pages.
	fillRate = 8 << 30
	// marginPerCore is what a core allocates in 30 to 60 ms with ordinary pages. A busy node must get
	// to run within that time.
	marginPerCore = 64 * mib
	// maxCores bounds the estimates, because page faults stop scaling.
	maxCores = 8
)

// A Container is the control groups that limit this process's memory, with the limits that they had when
// it was found. It only reads their files. It is safe for concurrent use.
type Container struct {
	root   fs.FS
	groups []limitedGroup
	cores  int64
}

// FindContainer returns nil if memory is not limited. cores is the number on which processes can run at
// once, which a CPU quota does not lower.
func FindContainer(root fs.FS, cores int) *Container {
	groups := limitedGroups(root)
	if len(groups) == 0 {
		return nil
	}
	return &Container{root, groups, int64(min(cores, maxCores))}
}

// Headroom describes the control group that is nearest to its limit.
type Headroom struct {
	Bytes                   int64 // free beyond the margin; negative if the margin is in use
	MarginBytes, LimitBytes int64
	Lasts                   time.Duration // if all cores allocate as fast as they can
}

// Headroom returns how much more memory the container's processes may take. The page cache counts as free,
// because the kernel can drop it, but files in a tmpfs do not.
func (c *Container) Headroom() Headroom {
	least := Headroom{Bytes: math.MaxInt64}
	for _, g := range c.groups {
		margin := min(g.limit/4, max(128*mib, min(g.limit/8, c.cores*marginPerCore)))
		// The total is cheaper to read than its parts, above all for a group that holds many containers.
		bytes := g.limit - margin - c.total(g)
		if bytes < 1<<30 {
			bytes = g.limit - margin - c.unreclaimable(g)
		}
		if bytes < least.Bytes {
			least = Headroom{bytes, margin, g.limit, time.Duration(float64(bytes) / float64(c.cores*fillRate) * float64(time.Second))}
		}
	}
	return least
}

// total returns a group's memory with the page cache, or its limit if that is unknown.
func (c *Container) total(g limitedGroup) int64 {
	for _, file := range []string{"memory.current", "memory.usage_in_bytes"} {
		text, _ := fs.ReadFile(c.root, path.Join(g.dir, file))
		if bytes, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil {
			return bytes
		}
	}
	return g.limit
}

func (c *Container) unreclaimable(g limitedGroup) int64 {
	text, _ := fs.ReadFile(c.root, path.Join(g.dir, "memory.stat"))
	var version1, version2, kernel, kernelParts int64
	for line := range strings.Lines(string(text)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		bytes, _ := strconv.ParseInt(value, 10, 64)
		switch name {
		case "total_rss", "total_shmem":
			version1 += bytes
		case "anon", "shmem", "sock":
			version2 += bytes
		case "kernel": // since Linux 5.18
			kernel += bytes
		case "slab_reclaimable":
			kernel -= bytes
		case "slab_unreclaimable", "pagetables", "kernel_stack":
			kernelParts += bytes
		}
	}
	return max(version1, version2+max(kernel, kernelParts))
}
