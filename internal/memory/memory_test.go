package memory

import (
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
		"plenty":                   {map[string]string{"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "8589934592\n"}, 1, Plenty},
		"three nodes":              {nil, 3, 3 * Plenty},
		"three nodes in 512 MiB":   {map[string]string{"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "536870912\n"}, 3, 512 * mib / 5 * 4},
		"files nobody understands": {map[string]string{"proc/self/cgroup": "\n::\n0::/../..\nmemory", "sys/fs/cgroup/memory.max": "-5\n"}, 1, Plenty},
	} {
		root := fstest.MapFS{}
		for path, text := range c.files {
			root[path] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := Heap(root, c.nodes); got != c.want {
			t.Errorf("%s: %d MiB, want %d", name, got/mib, c.want/mib)
		}
	}
}

func TestDivide(t *testing.T) {
	const delivery = 256 * mib
	plenty := Divide(Plenty, delivery)
	if want := (Budgets{36 * mib, 32 * mib, 64 * mib, 64 * mib, 64 * mib, delivery, 16 * mib}); plenty != want {
		t.Errorf("with plenty: %+v", plenty)
	}
	if half := Divide(Plenty/2, delivery); half != (Budgets{18 * mib, 16 * mib, 32 * mib, 32 * mib, 32 * mib, delivery / 2, 8 * mib}) {
		t.Errorf("with half: %+v", half)
	}
	more := plenty
	more.BlockCache, more.TailCache = 4*plenty.BlockCache, 4*plenty.TailCache
	if got := Divide(4*Plenty, delivery); got != more {
		t.Errorf("with more, caches grow: %+v", got)
	}
	if least := Divide(1, delivery); least.InFlight < 16*mib || least.Bodies < 16*mib {
		t.Errorf("a record of 10 MiB does not fit: %+v", least)
	}
}
