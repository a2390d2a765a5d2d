package duckdb

import (
	"testing"
	"testing/fstest"

	"github.com/runnel-io/runnel/internal/host/memory"
)

func TestQueriesFitTheContainer(t *testing.T) {
	available, limited := memory.ForChildren(fstest.MapFS{
		"proc/self/cgroup":         {Data: []byte("0::/\n")},
		"sys/fs/cgroup/memory.max": {Data: []byte("2147483648\n")},
	})
	if each := memoryWithin(available / 2); !limited || each < 512<<20 || 2*residentLimit(each)+400<<20 > 2<<30 {
		t.Errorf("each of two queries gets %d MiB of 2 GiB", each>>20)
	}
	if _, limited := memory.ForChildren(fstest.MapFS{}); limited {
		t.Error("memory is limited outside a container")
	}
}

func TestQueriesAndFunctionsShareTheContainer(t *testing.T) {
	container := func(limit string) fstest.MapFS {
		return fstest.MapFS{"proc/self/cgroup": {Data: []byte("0::/\n")}, "sys/fs/cgroup/memory.max": {Data: []byte(limit)}}
	}
	root := container("2147483648")
	functions := memory.ForFunctions(root, 4<<30, true)
	each := Config{ReservedBytes: functions}.sessionMemory(root)
	if functions < 512<<20 || functions+2*residentLimit(each)+400<<20 > 2<<30 {
		t.Errorf("of 2 GiB, functions get %d MiB and each of two queries %d", functions>>20, each>>20)
	}
	if alone := memory.ForFunctions(root, 4<<30, false); alone != 2*functions {
		t.Errorf("without queries, functions get %d MiB", alone>>20)
	}
	if least := memory.ForFunctions(container("268435456"), 4<<30, false); least != 128<<20 {
		t.Errorf("functions get %d MiB of 256", least>>20)
	}
}
