//go:build faults && soak

package cluster

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/processes"
)

// A resource is something that a node uses, and of which it must not use ever more.
type resource struct {
	name string
	read func(*processes.Node) (float64, error)
	// slack is the rise between two quarters of the run that counts as noise. A quarter has more than 25 rounds, so
	// one goroutine or file that leaks in each round exceeds it. The bulk load writes 900 MiB in a quarter.
	slack float64
	// sinceStart is set if the level depends on how long the node has run, so that only the survivor's is judged.
	sinceStart bool
}

var resources = []resource{
	{name: "MiB of heap", read: liveHeapMiB, slack: 8, sinceStart: true},
	{name: "MiB resident", read: metric("process_resident_memory_bytes", 1<<20), slack: 64, sinceStart: true},
	{name: "goroutines", read: metric("go_goroutines", 1), slack: 15},
	{name: "open files", read: uncachedFiles, slack: 15},
	{name: "MiB on disk", read: diskMiB, slack: 192}, // three journal files
}

func metric(name string, unit float64) func(*processes.Node) (float64, error) {
	return func(n *processes.Node) (float64, error) {
		value, err := n.Metric(name)
		return value / unit, err
	}
}

// liveHeapMiB collects garbage first. It does so twice, because pooled buffers outlive one collection.
func liveHeapMiB(n *processes.Node) (float64, error) {
	for range 2 {
		if _, err := n.AdminPage("/debug/pprof/heap?gc=1"); err != nil {
			return 0, err
		}
	}
	return metric("go_memstats_heap_alloc_bytes", 1<<20)(n)
}

// uncachedFiles counts the node's descriptors, except one for each table and record file that still exists. Those
// are in caches of a fixed size, which the records that stay for the whole run would take hours to fill.
func uncachedFiles(n *processes.Node) (count float64, err error) {
	descriptors, err := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", n.PID()))
	cached := map[string]bool{}
	for _, descriptor := range descriptors {
		target, err := os.Readlink(descriptor) // That of a deleted file ends in " (deleted)".
		if err != nil {
			continue // The node has just closed it.
		}
		if ext := filepath.Ext(target); (ext == ".sst" || ext == ".val") && !cached[target] {
			cached[target] = true
		} else {
			count++
		}
	}
	if count == 0 && err == nil {
		err = errors.New("/proc lists no descriptors")
	}
	return count, err
}

// diskMiB returns the space that the node's data directory occupies, without relying on the node's own counts.
func diskMiB(n *processes.Node) (mib float64, err error) {
	err = walkFiles(n.Dir, func(_ string, bytes int64) { mib += float64(bytes) / (1 << 20) })
	return mib, err
}

// walkFiles calls visit with the space that each file and directory in dir occupies.
func walkFiles(dir string, visit func(path string, bytes int64)) error {
	return filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err == nil {
			visit(path, info.Sys().(*syscall.Stat_t).Blocks*512)
		} else if errors.Is(err, fs.ErrNotExist) { // The node has just removed the file.
			return nil
		}
		return err
	})
}

// usage is what the nodes use between two rounds.
type usage struct {
	at     time.Duration
	values [][founders]float64 // by the index in resources, and by node
}

func (s *soak) usage(at time.Duration) usage {
	u := usage{at: at, values: make([][founders]float64, len(resources))}
	for i, r := range resources {
		for n, node := range s.all {
			var err error
			if u.values[i][n], err = r.read(node); err != nil {
				s.t.Fatalf("%s of node %d: %v", r.name, n+1, err)
			}
		}
	}
	return u
}

// saveEvidence writes the survivor's heap profile, its metrics and the sizes of its files, so that a rise can be traced
// without another run. `go tool pprof -diff_base` compares the profiles of two rounds.
func (s *soak) saveEvidence(round int) {
	node := s.nodes[survivor]
	save := func(kind, text string, err error) {
		path := filepath.Join(s.t.ArtifactDir(), fmt.Sprintf("round-%03d.%s", round, kind))
		if err := errors.Join(err, os.WriteFile(path, []byte(text), 0o644)); err != nil {
			s.t.Fatal(err)
		}
	}
	for kind, page := range map[string]string{"pprof": "/debug/pprof/heap?gc=1", "metrics": "/metrics"} {
		text, err := node.AdminPage(page)
		save(kind, text, err)
	}
	var sizes strings.Builder
	err := walkFiles(node.Dir, func(path string, bytes int64) {
		fmt.Fprintln(&sizes, bytes, strings.TrimPrefix(path, node.Dir))
	})
	save("files", sizes.String(), err)
}

func (u usage) String() string {
	var parts []string
	for i, r := range resources {
		parts = append(parts, fmt.Sprintf("%.0f %s", u.values[i], r.name))
	}
	return strings.Join(parts, ", ")
}

// levels returns a resource's level on a node in each quarter of the run. The level is the lower quartile, because
// garbage collection and compaction make the values rise and fall, and a leak raises the low points too.
func levels(history []usage, resource, node int) (byQuarter [4]float64) {
	var values [4][]float64
	length := history[len(history)-1].at
	for _, u := range history {
		quarter := min(3, 4*u.at/length)
		values[quarter] = append(values[quarter], u.values[resource][node])
	}
	for quarter, v := range values {
		slices.Sort(v)
		byQuarter[quarter] = v[len(v)/4]
	}
	return byQuarter
}

// rising returns a line for each resource whose level on a node still rises in the last quarter of the run.
func rising(history []usage) (found []string) {
	for i, r := range resources {
		for n := range founders {
			if l := levels(history, i, n); l[3] > l[2]+r.slack && (n+1 == survivor || !r.sinceStart) {
				found = append(found, fmt.Sprintf("node %d went from %.0f to %.0f %s", n+1, l[2], l[3], r.name))
			}
		}
	}
	return found
}

func checkLevels(t *testing.T, history []usage) {
	for i, r := range resources {
		for n := range founders {
			t.Logf("MEASURED node %d in the four quarters: %.0f %s", n+1, levels(history, i, n), r.name)
		}
	}
	for _, line := range rising(history) {
		t.Errorf("between the last two quarters, %s", line)
	}
}

func TestSoakLevelsFindALeak(t *testing.T) {
	const rounds, goroutines = 100, 2
	var history []usage
	for round := 1; round <= rounds; round++ {
		u := usage{at: time.Duration(round) * fullSoak / rounds, values: make([][founders]float64, len(resources))}
		u.values[goroutines] = [founders]float64{
			float64(300 + round),                // one leaks in each round
			float64(300 + 10*min(round, 50)),    // a cache that is full after half of the run
			float64(300 + 100*((round+50)%4/3)), // peaks
		}
		history = append(history, u)
	}
	if got, want := rising(history), []string{"node 1 went from 356 to 381 goroutines"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
