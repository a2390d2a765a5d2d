//go:build faults

package tier

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/kinesis/types"

	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// failsWith repeats f until its error contains text. f must never succeed.
func failsWith(t *testing.T, what, text string, f func() error) {
	t.Helper()
	testenv.Within(t, timeout, what+" reports "+text, func() error {
		err := f()
		if err == nil {
			t.Fatalf("%s succeeded", what)
		}
		if !strings.Contains(err.Error(), text) {
			return err
		}
		t.Log(err)
		return nil
	})
}

func (s *scenario) waitDoctor(t *testing.T, text string) {
	t.Helper()
	testenv.Within(t, timeout, "doctor reports "+text, func() error {
		out, err := s.run(t, "doctor", "--look", "cluster")
		return expect(strings.Contains(out, text), "%v\n%s", err, out)
	})
}

func (s *scenario) damage(t *testing.T) {
	s.waitEvicted(t)
	var name string
	var good []byte
	first := s.fragile.payload(0)
	for candidate := range s.store.objects(t, s.id) {
		if data := s.store.get(t, candidate); bytes.Contains(data, first) {
			name, good = candidate, data
		}
	}
	if name == "" {
		t.Fatal("no object holds the stream's first record")
	}
	flipped := bytes.Clone(good)
	flipped[bytes.Index(good, first)+100] ^= 1
	backups := t.TempDir()
	for _, bad := range [][]byte{nil, good[:len(good)/2], flipped} {
		s.store.set(t, name, bad)
		failsWith(t, "GetRecords", name, func() error {
			_, err := s.tryRead(t.Context(), s.fragile, 0, horizon)
			return err
		})
		failsWith(t, "a backup", name, func() error {
			_, err := s.run(t, "backup", backups)
			check(t, expect(err == nil || !strings.Contains(err.Error(), "repairs what it can"), "the hint blames the node: %v", err))
			return err
		})
	}
	s.waitDoctor(t, "missing or corrupt")
	if metric(t, "runnel_tier_damaged_reads_total", s.nodes...) < 3 || metric(t, "runnel_group_quarantined", s.nodes...) > 0 {
		t.Error("the damage was not counted, or a replica was quarantined for it")
	}
	s.store.set(t, name, good)
	s.verify(t, s.fragile)
}

func (s *scenario) outage(t *testing.T) {
	s.store.down.Store(true)
	defer s.store.down.Store(false)
	before := len(s.unread.acked)
	s.put(t, s.unread, 2)
	testenv.Within(t, timeout, "the condition of RunnelTierFailing holds", func() error {
		return expect(metric(t, "runnel_tier_failing_seconds", s.nodes...) > 0, "no node reports a failure")
	})
	s.waitDoctor(t, "cannot use tiered storage")
	s.put(t, s.unread, 2)
	for sequence, n := range s.unread.acked {
		if n == before {
			local := s.read(t, s.unread, 0, types.StartingPosition{Type: types.ShardIteratorTypeAtSequenceNumber, SequenceNumber: &sequence})
			check(t, expect(len(local) >= len(s.unread.acked)-before, "only %d local records were read", len(local)))
		}
	}
	failsWith(t, "a read of evicted records", s.id, func() error {
		_, err := s.tryRead(t.Context(), s.unread, 0, horizon)
		return err
	})
	s.store.down.Store(false)
	s.waitEvicted(t)
	s.verify(t, s.unread)
	testenv.Within(t, timeout, "the alert ends", func() error {
		return expect(metric(t, "runnel_tier_failing_seconds", s.nodes...) == 0, "a node still reports a failure")
	})
}

func (s *scenario) kills(t *testing.T) {
	for round := range testenv.Size(2, 6) {
		// The store has the object, and its leader has not heard so.
		stored, release := s.store.holdUploads(t)
		s.put(t, s.orders, 2)
		testenv.Within(t, timeout, "an upload arrives", func() error { return expect(stored(), "none has") })
		victims := s.nodes
		if round%2 == 1 {
			victims = s.nodes[round%3:][:1]
		}
		victims.Kill()
		release()
		victims.Start()
	}
	s.waitEvicted(t)
	s.verify(t, s.orders)
}

func (s *scenario) restore(t *testing.T) {
	backups := t.TempDir()
	s.must(t, "backup", backups)
	s.put(t, s.orders, 1)
	var second struct{ Bytes, Written int }
	check(t, json.Unmarshal([]byte(s.must(t, "backup", backups, "--output", "json")), &second))
	if second.Written == 0 || second.Written > second.Bytes/5 {
		t.Errorf("the second backup wrote %d of %d bytes", second.Written, second.Bytes)
	}
	s.must(t, "backup", "prune", backups, "--keep", "1")
	s.must(t, "backup", "verify", backups)
	s.waitEvicted(t)
	original := s.store.objects(t, s.id)

	n := processes.NewNode(t, s.runnel, append([]string{"server", "--bootstrap-expect", "1"}, s.flags...)...)
	failsWith(t, "a restore without a store", "--tier-to", func() error {
		return s.runnel.Run(t, "restore", backups, "--data-dir", n.Dir).Err()
	})
	s.runnel.MustRun(t, "restore", backups, "--data-dir", n.Dir, "--tier-to", s.store.location)
	s.checkMostlyRemote(t, n)
	n.Start()
	restored := connect(t, processes.Cluster{n})
	restored.verify(t, s.orders)
	restored.verify(t, s.secrets)
	restored.delete(t, s.orders, s.secrets, s.fragile, s.unread)
	s.waitEmpty(t, restored.id)
	after := s.store.objects(t, s.id)
	for name, size := range original {
		check(t, expect(after[name] == size, "the original's object %s changed", name))
	}
}

// checkMostlyRemote checks that a node's files hold few of the records.
func (s *scenario) checkMostlyRemote(t *testing.T, n *processes.Node) {
	t.Helper()
	var files []byte
	testenv.Within(t, timeout, "the data directory is read", func() (err error) {
		files, err = readTree(n.Dir)
		return err
	})
	local := bytes.Count(files, s.orders.marker())
	t.Logf("the data directory has %d bytes, and %d of %d records", len(files), local, len(s.orders.acked))
	check(t, expect(local < len(s.orders.acked)/4, "too many records are local"))
}

func (s *scenario) newReplica(t *testing.T) {
	s.spare.Start()
	ids := map[string]string{}
	st := s.status(t)
	for _, n := range st.Nodes {
		ids[n.Peer] = n.ID
	}
	s.must(t, "cluster", "drain", ids[s.nodes[2].Peer])
	s.nodes[2] = s.spare
	for _, g := range st.Groups {
		if g.Shards > 0 {
			s.must(t, "cluster", "transfer", strconv.Itoa(g.ID), ids[s.spare.Peer])
		}
	}
	s.checkMostlyRemote(t, s.spare)
	if read := metric(t, "runnel_tier_read_bytes_total", s.spare); read > 1<<20 {
		t.Errorf("the new node downloaded %.0f bytes before any read", read)
	}
	s.verify(t, s.orders)
}
