//go:build faults

package cluster

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/kinesis"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// TestBackupThroughRelays breaks one link of every node, so that no leader can be called by both others. A
// stream of a second region is then written, backed up and restored.
func TestBackupThroughRelays(t *testing.T) {
	const region, records = "eu-west-1", 60
	s := foundSecured(t, nil)
	before := s.awaitHealth()
	var lifts []func()
	for from := 1; from <= founders; from++ {
		lifts = append(lifts, s.firewall(from, "output", "ip daddr "+host(from%founders+1)+" tcp dport 7072 drop"))
	}
	for from := 1; from <= founders; from++ {
		s.awaitAlarm(1, fmt.Sprintf("ode %s cannot reach node %s", before.id(from), before.id(from%founders+1)), "its calls go through")
	}
	testenv.EventuallyNoError(t, "every node is ready", func() error {
		for n := 1; n <= founders; n++ {
			if err := s.nodes[n].Ready(); err != nil {
				return err
			}
		}
		return nil
	})

	s.run(1, "stream", "create", "remote", "--shards", fmt.Sprint(shards), "--region", region)
	var want []string
	for i := range records {
		want = append(want, fmt.Sprint("record-", i))
		in := &kinesis.PutRecordInput{StreamName: new("remote"), PartitionKey: &want[i], Data: []byte(want[i])}
		if _, err := s.kinesis(balancerAddr).PutRecord(s.bounded(), in, func(o *kinesis.Options) { o.Region = region }); err != nil {
			t.Fatal(err)
		}
	}
	backup := t.TempDir()
	s.run(2, "backup", backup)

	for _, lift := range lifts {
		lift()
	}
	s.restoreAsNode1(backup)
	got := strings.Fields(s.run(1, "tail", "remote", "--region", region, "--from", "horizon", "--no-follow"))
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("the restored stream has %q", got)
	}
}

// restoreAsNode1 replaces the cluster with a single node. A backup holds no access keys, so it gets a new one.
func (s *secured) restoreAsNode1(backup string) {
	s.t.Helper()
	for n := 1; n <= founders; n++ {
		s.nodes[n].Kill()
	}
	s.dirs[1] = filepath.Join(s.t.TempDir(), "restored")
	s.net.inside(1, program(s.t)).MustRun(s.t, "restore", backup, "--data-dir", s.dirs[1])
	s.relaunch(1, "--bootstrap-expect", "1")
	s.ready(1)
	s.createKey()
}
