package sandbox

import (
	"maps"
	"os"
	"slices"
	"testing"
	"testing/fstest"
)

func TestLayersLeaveGrantedPathsInOpt(t *testing.T) {
	dir, m := t.TempDir(), newMountPlan()
	if err := os.CopyFS(dir, fstest.MapFS{"java/lib/a.jar": {}, "bin/tool": {}, "link": {Mode: os.ModeSymlink, Data: []byte("bin")}}); err != nil {
		t.Fatal(err)
	}
	err := m.addBeside([]string{"/opt/java/openjdk"}, "/opt", dir)
	if got := slices.Sorted(maps.Keys(m.sources)); !slices.Equal(got, []string{"/opt/bin", "/opt/java/lib"}) || m.links["/opt/link"] != "bin" {
		t.Errorf("mounts %v and links %v: %v", got, m.links, err)
	}
	for _, granted := range []string{"/opt/bin", "/opt/link/python"} {
		if m.addBeside([]string{granted}, "/opt", dir) == nil {
			t.Errorf("a layer may cover %s", granted)
		}
	}
}
