package mapping

import (
	"testing"

	"github.com/runnel-io/runnel/kv"
)

// A change of tags saves the mapping, and must keep the reason for which it is disabled.
func TestSavingKeepsARestoresPause(t *testing.T) {
	for _, enabled := range []bool{false, true} {
		m := &Mapping{Cluster: "original"}
		m.Enabled = enabled
		for range 2 {
			var err error
			if m, err = decode(kv.Item{Revision: 1, Value: m.encode()}, "copy"); err != nil || m.Enabled || m.restored != enabled {
				t.Fatalf("a mapping with Enabled = %v became %+v, %v", enabled, m, err)
			}
		}
	}
}
