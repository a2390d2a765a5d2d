//go:build faults

package cluster

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/kinesis"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// exitConfiguration is from docs/start/command-line.md.
const exitConfiguration = 2

// relaunch restarts a node with further flags, which override its usual ones for this run.
func (s *secured) relaunch(node int, flags ...string) {
	s.t.Helper()
	if s.nodes[node].Running() {
		s.nodes[node].Stop()
	}
	usual := s.settings[node]
	s.settings[node] = slices.Concat(usual, flags)
	s.launch(node)
	s.settings[node] = usual
}

// TestNodeWithoutStrictAuth restarts one node without strict auth, before and after the cluster requires it.
func TestNodeWithoutStrictAuth(t *testing.T) {
	s := foundSecured(t, nil)
	id := s.awaitHealth().id(3)
	s.relaunch(3, "--auth", "form")
	begun := time.Now()
	s.awaitAlarm(1, `--auth is "form" on node `+id)
	t.Logf("MEASURED a node without strict auth: the status had the alarm after %v", time.Since(begun).Round(100*time.Millisecond))
	s.awaitAlert(2*time.Minute, "RunnelSettingDiffers")
	if r := s.try(1, "cluster", "strict-auth", "require"); r.Code == 0 || !strings.Contains(r.Stderr, id) {
		t.Errorf("strict auth was required although a member lacks it: %+v", r)
	}

	s.relaunch(3)
	s.awaitHealth()
	s.nodes[3].Stop()
	s.run(1, "cluster", "strict-auth", "require")
	s.relaunch(3, "--auth", "form")
	if code := s.nodes[3].Wait(); code != exitConfiguration || strings.Contains(s.nodes[3].Log(), "\nready ") {
		t.Errorf("the node ended with code %d\n%s", code, s.nodes[3].LogTail())
	}
	s.relaunch(3)
	s.awaitHealth()
}

// TestUnsharedBuckets gives one node a directory of its own, while a delivery stream feeds a table.
func TestUnsharedBuckets(t *testing.T) {
	s := foundSecured(t, nil)
	s.run(1, "delivery", "create", "archive", "--from", streamName, "--to", "lake/rows/", "--buffer-for", "1s")
	s.run(1, "query", "CREATE EXTERNAL TABLE puts (line string) ROW FORMAT DELIMITED FIELDS TERMINATED BY '|' LOCATION 's3://lake/rows/'")
	load := s.startLoad()
	load.resumed(time.Now())

	s.relaunch(3, "--delivery-to", t.TempDir())
	begun := time.Now()
	s.awaitAlarm(1, "the nodes do not share --delivery-to")
	t.Logf("MEASURED an unshared bucket directory: the status had the alarm after %v", time.Since(begun).Round(100*time.Millisecond))
	s.awaitAlert(time.Minute, "RunnelBucketsUnshared")
	const count = "SELECT count(DISTINCT line) FROM puts"
	for n := 1; n <= founders; n++ {
		if r := s.try(n, "query", count); r.Code == 0 || !strings.Contains(r.Stderr, "share") {
			t.Errorf("a query through node %d should fail and say why: %+v", n, r)
		}
	}

	s.relaunch(3)
	s.awaitHealth()
	want := fmt.Sprintf("\n%d\n", load.verify())
	testenv.Within(t, 2*time.Minute, "a query counts every record", func() error {
		if r := s.try(3, "query", "--output", "csv", count); !strings.Contains(strings.ReplaceAll(r.Stdout, "\r", ""), want) {
			return fmt.Errorf("want %q: %+v", want, r)
		}
		return nil
	})
}

// TestSecuredFullFollower fills the small disk of one node, and deletes the stream that did it.
func TestSecuredFullFollower(t *testing.T) {
	disk := smallDisk(t, "384m")
	s := foundSecured(t, map[int]string{3: filepath.Join(disk, "data")})
	id := s.awaitHealth().id(3)
	s.createStream("big", shards)
	load := s.startLoad()
	k, data := s.kinesis(addr(1, awsPort)), testenv.Noise("", 500_000)
	for i := range 800 {
		testenv.EventuallyNoError(t, "the other nodes take a record", func() error {
			_, err := k.PutRecord(s.bounded(), &kinesis.PutRecordInput{StreamName: new("big"), PartitionKey: new(fmt.Sprint(i)), Data: data})
			return err
		})
	}
	s.awaitAlarm(1, id, "the disk is full, and", "cannot catch up")
	s.awaitAlert(time.Minute, "RunnelDiskFull", host(3))
	load.resumed(time.Now())

	s.nodes[3].Kill()
	s.launch(3)
	s.run(1, "stream", "delete", "big")
	s.awaitHealth()
	load.verify()
}
