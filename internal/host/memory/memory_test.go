package memory

import (
	"fmt"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"
)

func TestHeapFollowsTheContainer(t *testing.T) {
	for name, c := range map[string]struct {
		files map[string]string
		nodes int
		want  int64
	}{
		"no control groups": {nil, 1, Plenty},
		"version 2, in a container": {map[string]string{
			"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "268435456\n",
		}, 1, 256 * mib / 5 * 4},
		"version 2, a service below a slice with less": {map[string]string{
			"proc/self/cgroup":                                           "0::/system.slice/runnel.service\n",
			"sys/fs/cgroup/system.slice/memory.max":                      "209715200\n",
			"sys/fs/cgroup/system.slice/runnel.service/memory.max":       "268435456\n",
			"sys/fs/cgroup/system.slice/other.service/memory.max":        "1048576\n",
			"sys/fs/cgroup/system.slice/runnel.service/memory.high":      "max\n",
			"sys/fs/cgroup/system.slice/runnel.service/below/memory.max": "1048576\n",
		}, 1, 200 * mib / 5 * 4},
		"version 2, without a limit": {map[string]string{
			"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "max\n",
		}, 1, Plenty},
		"version 1, its path as the machine sees it": {map[string]string{
			"proc/self/cgroup":                           "5:cpu,cpuacct:/docker/c0ffee\n4:memory:/docker/c0ffee\n0::/\n",
			"sys/fs/cgroup/memory/memory.limit_in_bytes": "268435456\n",
		}, 1, 256 * mib / 5 * 4},
		"version 1, without a limit": {map[string]string{
			"proc/self/cgroup":                             "4:memory:/a\n",
			"sys/fs/cgroup/memory/memory.limit_in_bytes":   "9223372036854771712\n",
			"sys/fs/cgroup/memory/a/memory.limit_in_bytes": "9223372036854771712\n",
		}, 1, Plenty},
		"plenty": {map[string]string{"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "8589934592\n"}, 1, 8 << 30 / 5 * 4},
		"a limit above the machine's memory": {map[string]string{
			"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "8589934592\n", "proc/meminfo": "MemTotal:        1048576 kB\nMemFree: 1 kB\n",
		}, 1, 1 << 30 / 5 * 4},
		"no limit on a large machine": {map[string]string{"proc/self/cgroup": "0::/\n", "proc/meminfo": "MemTotal: 67108864 kB\n"}, 1, Plenty},
		"three nodes":                 {nil, 3, 3 * Plenty},
		"three nodes in 512 MiB":      {map[string]string{"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "536870912\n"}, 3, 512 * mib / 5 * 4},
		"files nobody understands":    {map[string]string{"proc/self/cgroup": "\n::\n0::/../..\nmemory", "sys/fs/cgroup/memory.max": "-5\n"}, 1, Plenty},
	} {
		root := fstest.MapFS{}
		for path, text := range c.files {
			root[path] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := Heap(root, c.nodes, false); got != c.want {
			t.Errorf("%s: %d MiB, want %d", name, got/mib, c.want/mib)
		}
	}
}

func container(limit int64) fstest.MapFS {
	return fstest.MapFS{"proc/self/cgroup": {Data: []byte("0::/\n")}, "sys/fs/cgroup/memory.max": {Data: fmt.Append(nil, limit)}}
}

func TestChildrenGetWhatTheHeapLeaves(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	for _, c := range []struct{ limit, heap, children int64 }{{256, 204, 0}, {512, 330, 99}, {1024, 330, 611}, {2048, 516, 1402}, {8192, 1745, 6010}} {
		root := container(c.limit * mib)
		heap := Heap(root, 1, true)
		debug.SetMemoryLimit(heap)
		if children, _ := ForChildren(root); heap/mib != c.heap || children/mib != c.children {
			t.Errorf("the heap gets %d MiB and children %d, want %+v", heap/mib, children/mib, c)
		}
	}
	debug.SetMemoryLimit(1200 * mib) // as GOMEMLIMIT does
	if children, _ := ForChildren(container(2048 * mib)); children != 548*mib {
		t.Errorf("beside a heap of 1,200 MiB, children get %d of 2,048", children/mib)
	}
}

func TestHeadroom(t *testing.T) {
	for name, c := range map[string]struct {
		limit, cores int
		stat         string // in MiB
		want         int64
	}{
		"empty":                    {1024, 2, "", 896},
		"the page cache is free":   {1024, 2, "anon 300 file 700 slab_reclaimable 20 kernel 20", 596},
		"tmpfs is not":             {1024, 2, "anon 300 file 700 shmem 600", -4},
		"sockets and kernel":       {1024, 2, "anon 300 sock 10 kernel 50 slab_reclaimable 20 pagetables 5", 556},
		"before Linux 5.18":        {1024, 2, "anon 300 slab_reclaimable 20 slab_unreclaimable 1 pagetables 5 kernel_stack 2", 588},
		"version 1":                {1024, 2, "rss 1 shmem 1 total_rss 300 total_cache 700 total_shmem 100", 496},
		"a small container":        {256, 64, "anon 100", 92},
		"many cores allocate fast": {4096, 4, "", 3840},
		"the margin has a bound":   {16384, 64, "", 15872},
	} {
		root, stat := container(int64(c.limit)*mib), ""
		for pair := range slices.Chunk(strings.Fields(c.stat), 2) {
			n, _ := strconv.Atoi(pair[1])
			stat += fmt.Sprintln(pair[0], n*mib)
		}
		root["sys/fs/cgroup/memory.stat"] = &fstest.MapFile{Data: []byte(stat)}
		root["sys/fs/cgroup/memory.current"] = &fstest.MapFile{Data: fmt.Appendln(nil, c.limit*mib)}
		if got := FindContainer(root, c.cores).Headroom(); got.Bytes != c.want*mib || got.LimitBytes != int64(c.limit)*mib {
			t.Errorf("%s: got %+v, want %d MiB", name, got, c.want)
		}
	}
	if FindContainer(fstest.MapFS{}, 2) != nil {
		t.Error("found a container without a limit")
	}
}
