//go:build faults

package tier

import (
	"os"
	"syscall"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/kinesis"

	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// fullDisk lets an outage last until a node's disk is full. It mounts a tmpfs, so it needs root.
func (s *scenario) fullDisk(t *testing.T) {
	n := processes.NewNode(t, s.runnel, "server", "--auth", "strict", "--bootstrap-expect", "1", "--tier-to", s.store.location, "--tier-local-size", "32MiB")
	check(t, os.Mkdir(n.Dir, 0o700))
	check(t, syscall.Mount("tmpfs", n.Dir, "tmpfs", 0, "size=512m"))
	t.Cleanup(func() { check(t, syscall.Unmount(n.Dir, syscall.MNT_DETACH)) })
	n.Start()
	c := connect(t, processes.Cluster{n})
	h := c.create(t, "filling", "us-east-1", 2)

	s.store.down.Store(true)
	defer s.store.down.Store(false)
	c.put(t, h, 120) // beyond --tier-local-size
	api, filler := c.kinesis(h.region), &kinesis.PutRecordInput{StreamName: &h.name, PartitionKey: new("k"), Data: testenv.Noise("", 1e6)}
	accepted := len(h.acked)
	failsWith(t, "a put", "disk", func() error {
		for range 1000 {
			if _, err := api.PutRecord(t.Context(), filler); err != nil {
				return err
			}
			accepted++
		}
		return nil
	})
	s.store.down.Store(false)
	c.put(t, h, 1) // waits until eviction has made room
	if got := c.verify(t, h); got < accepted+100 {
		t.Errorf("the stream has %d of %d records", got, accepted+100)
	}
}
