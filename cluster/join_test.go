package cluster

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/storage"
)

// Until the metadata has a node's start, the cluster would accept an older copy of its data directory.
func TestNodeIsNotReadyBeforeItsStartIsRecorded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		files := storage.NewCrashableMem()
		start := func(count uint64, certName string) (recorded bool, err error) {
			self := metadata.Node{Start: count << 32, CertName: certName}
			n := mustOpen(t, files, Config{Self: self, Bootstrap: true, Replication: 1}, answers{})
			defer n.stop()
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			if count == 1 {
				n.must(&metadata.Complete{Group: 1, Voters: []string{here}}, &metadata.Formed{}) // the controller's part
			}
			err = n.Ready(ctx)
			known, _ := n.Topology().Node(here)
			return known.Start == self.Start, err
		}
		for count := uint64(1); count <= 2; count++ {
			if recorded, err := start(count, "a"); err != nil || !recorded {
				t.Fatalf("start %d: recorded = %v, %v", count, recorded, err)
			}
		}
		if recorded, err := start(3, ""); err != nil || !recorded {
			t.Errorf("a start without certificates: recorded = %v, %v", recorded, err)
		}
		if recorded, err := start(4, "b"); recorded || err == nil || !strings.Contains(err.Error(), "certificate") {
			t.Errorf("a start that the cluster rejects: recorded = %v, Ready = %v", recorded, err)
		}
	})
}
