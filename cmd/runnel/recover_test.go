package main

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/clustercmd"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/stream"
)

// startServers founds a cluster of three `runnel server`, and makes the first the
// endpoint of all other commands.
func startServers(t *testing.T) (nodes []*running, peers []string) {
	t.Helper()
	for range 3 {
		peers = append(peers, testnet.Addr(t))
	}
	dir := t.TempDir()
	for i, p := range peers {
		nodes = append(nodes, serverOf(t, filepath.Join(dir, string(rune('a'+i))), p, peers...))
	}
	for _, n := range nodes {
		if n.addr = <-n.ready; n.addr == "" {
			t.Fatalf("a node did not get ready: %+v", n.stop())
		}
	}
	setenv(t, "RUNNEL_ENDPOINT", nodes[0].addr)
	return nodes, peers
}

func serverOf(t *testing.T, dir, peer string, join ...string) *running {
	t.Helper()
	return runNodeCommand(t, dir, "server", "--quotas", "off", "--log-level", "error", "--peer", peer,
		"--join", strings.Join(join, ","), "--bootstrap-expect", "3")
}

// sequences are the sequence numbers and the texts of all records of a stream.
func sequences(t *testing.T, name string) (seqs []stream.Sequence, texts []string) {
	t.Helper()
	dec := json.NewDecoder(strings.NewReader(must(t, "", "tail", name, "--no-follow", "--output", "json")))
	for {
		var v remote.RecordView
		if err := dec.Decode(&v); err != nil {
			return seqs, texts
		}
		seq, err := stream.ParseSequence(v.Sequence)
		if err != nil {
			t.Fatal(err)
		}
		seqs, texts = append(seqs, seq), append(texts, *v.Data)
	}
}

// restoreBehind restores a backup and puts a record, whose position must be behind those
// that were given since.
func restoreBehind(t *testing.T, backups string, given []stream.Sequence) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "restored")
	must(t, "", "restore", backups, "--data-dir", dir)
	startDev(t, dir)
	must(t, "restored\n", "put", "s", "--random-key")
	seqs, texts := sequences(t, "s")
	i := slices.Index(texts, "restored")
	if i < 0 {
		t.Fatalf("the new record is not among %q", texts)
	}
	for _, before := range given {
		if seqs[i].Position <= before.Position {
			t.Fatalf("position %d comes after %d was given", seqs[i].Position, before.Position)
		}
	}
}

// The third node is down while the others store more; then these are lost for
// good. It goes on alone with what it has, and two new nodes join it. At last a backup is
// restored that is older than all of that.
func TestClusterGoesOnWithOneNode(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		nodes, peers := startServers(t)
		left := nodes[2]
		must(t, "", "stream", "create", "s", "--shards", "3")
		text, all := lines(300)
		must(t, text, "put", "s", "--random-key")
		backups := t.TempDir()
		must(t, "", "backup", backups)

		if o := call(t, "", "cluster", "recover", "--data-dir", left.dir); o.code != cli.ExitLocked {
			t.Errorf("recover of a running node: %+v", o)
		}
		awaitCaughtUp(t, peers[2]) // the other two nodes may have acknowledged the records
		left.stop()
		must(t, "lost 1\nlost 2\nlost 3\n", "put", "s", "--random-key")
		lost, _ := sequences(t, "s")
		nodes[0].stop()
		nodes[1].stop()

		out := must(t, "", "cluster", "recover", "--data-dir", left.dir)
		if !strings.Contains(out, "Nothing was changed") || !strings.Contains(out, peers[0]) || !strings.Contains(out, peers[1]) {
			t.Errorf("what would be lost:\n%s", out)
		}
		if o := call(t, "", "cluster", "recover", "--data-dir", left.dir, "--unsafe"); o.code != cli.ExitUsage || !strings.Contains(o.err, "--yes") {
			t.Errorf("recover without an answer: %+v", o)
		}
		for range 2 { // it may be repeated
			if out := must(t, "", "cluster", "recover", "--data-dir", left.dir, "--unsafe", "--yes"); !strings.Contains(out, "is now the only member of cluster") {
				t.Errorf("recover says %q", out)
			}
		}

		again := serverOf(t, left.dir, peers[2], peers...)
		if again.addr = <-again.ready; again.addr == "" {
			t.Fatalf("the node did not come back: %+v", again.stop())
		}
		setenv(t, "RUNNEL_ENDPOINT", again.addr)
		if _, texts := sequences(t, "s"); !slices.Equal(slices.Sorted(slices.Values(texts)), slices.Sorted(slices.Values(all))) {
			t.Errorf("%d records of %d are there", len(texts), len(all))
		}
		must(t, "new 1\nnew 2\nnew 3\nnew 4\nnew 5\nnew 6\n", "put", "s", "--random-key")
		seqs, texts := sequences(t, "s")
		for i, seq := range seqs {
			if !strings.HasPrefix(texts[i], "new") {
				continue
			}
			for _, before := range lost {
				if seq.Position <= before.Position {
					t.Fatalf("position %d was given again: there was %d", seq.Position, before.Position)
				}
			}
		}

		// A node that was lost does not get in again with what it has; new ones do.
		old := serverOf(t, nodes[0].dir, peers[0], peers[2])
		if addr := <-old.ready; addr != "" {
			t.Error("a lost node serves")
		}
		if o := old.stop(); o.code == cli.ExitOK || !strings.Contains(o.err, "cluster ID mismatch") {
			t.Errorf("a lost node: %+v", o)
		}
		for range 2 {
			n := serverOf(t, t.TempDir(), testnet.Addr(t), peers[2])
			if addr := <-n.ready; addr == "" {
				t.Fatalf("a new node did not get ready: %+v", n.stop())
			}
		}
		must(t, "", "cluster", "balance")
		v := clusterNow(t)
		for _, g := range v.Groups {
			if len(g.Members) != 3 {
				t.Errorf("group %d has members %+v", g.ID, g.Members)
			}
		}
		if _, texts := sequences(t, "s"); len(texts) != len(all)+6 {
			t.Errorf("%d records of %d are there", len(texts), len(all)+6)
		}
		restoreBehind(t, backups, seqs)
	})
}

// Of four nodes none has all groups. Two are lost, and the one with the newest metadata goes on with what both
// that are left have.
func TestClusterGoesOnWithWhatSurvivorsHave(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		nodes, peers := startServers(t)
		peers = append(peers, testnet.Addr(t))
		nodes = append(nodes, serverOf(t, t.TempDir(), peers[3], peers[0]))
		if addr := <-nodes[3].ready; addr == "" {
			t.Fatalf("the fourth node did not get ready: %+v", nodes[3].stop())
		}
		must(t, "", "cluster", "balance")
		must(t, "", "stream", "create", "s", "--shards", "24")
		text, all := lines(600)
		must(t, text, "put", "s", "--random-key")
		testenv.EventuallyNoError(t, "the cluster is even", func() error {
			if v := clusterNow(t); !even(&v) {
				return fmt.Errorf("the cluster is %+v", v)
			}
			return nil
		})
		nodes[3].stop()
		must(t, "", "stream", "create", "newer", "--shards", "1")
		for _, n := range slices.Backward(nodes[:3]) {
			n.stop()
		}

		recoverWith := func(dir string, more ...string) outcome {
			return call(t, "", append([]string{"cluster", "recover", "--unsafe", "--yes", "--data-dir", dir}, more...)...)
		}
		if o := recoverWith(nodes[0].dir); o.code != cli.ExitInUse || !strings.Contains(o.err, "--survivors") {
			t.Fatalf("without the other: %+v", o)
		}
		if o := recoverWith(nodes[3].dir, "--survivors", nodes[0].dir); o.code != cli.ExitFailed || !strings.Contains(o.err, "newer metadata") {
			t.Fatalf("the other way round: %+v", o)
		}
		stranger := t.TempDir()
		startDev(t, stranger).stop()
		if o := recoverWith(nodes[0].dir, "--survivors", stranger); o.code != cli.ExitFailed || !strings.Contains(o.err, "does not belong") {
			t.Fatalf("with a stranger: %+v", o)
		}
		for _, copies := range []bool{true, false} { // it may be repeated
			if o := recoverWith(nodes[0].dir, "--survivors", nodes[3].dir); o.code != cli.ExitOK || strings.Contains(o.err, "copying group") != copies {
				t.Fatalf("with the other: %+v", o)
			}
		}
		again := serverOf(t, nodes[0].dir, peers[0], peers[0])
		if again.addr = <-again.ready; again.addr == "" {
			t.Fatalf("the node did not come back: %+v", again.stop())
		}
		setenv(t, "RUNNEL_ENDPOINT", again.addr)
		must(t, text, "put", "s", "--random-key")
		if _, texts := sequences(t, "s"); !slices.Equal(slices.Sorted(slices.Values(texts)), slices.Sorted(slices.Values(append(all, all...)))) {
			t.Errorf("%d records of %d are there", len(texts), 2*len(all))
		}
	})
}

// even tells whether every node lacks a group, has all of the others, which have shards, and leads as many as any.
func even(v *clustercmd.View) bool {
	leads := map[string]int{}
	for _, g := range v.Groups[1:] {
		leads[g.Leader]++
	}
	return !slices.ContainsFunc(v.Nodes, func(n clustercmd.NodeView) bool {
		lacks := func(r clustercmd.ReplicaView) bool {
			g := v.Groups[r.Group]
			return g.Leader == "" || r.Last < g.Last || r.Group > 0 && g.Shards == 0
		}
		return !n.Reached || len(n.Replicas) == len(v.Groups) || slices.ContainsFunc(n.Replicas, lacks) || leads[n.ID] != (len(v.Groups)-1)/len(v.Nodes)
	})
}

// awaitCaughtUp waits until the node with the given peer address has the whole log of every group.
func awaitCaughtUp(t *testing.T, peer string) {
	t.Helper()
	testenv.EventuallyNoError(t, "the node at "+peer+" has caught up", func() error {
		v := clusterNow(t)
		behind := func(r clustercmd.ReplicaView) bool {
			return v.Groups[r.Group].Leader == "" || r.Last < v.Groups[r.Group].Last
		}
		for _, n := range v.Nodes {
			if n.Peer == peer && len(n.Replicas) == len(v.Groups) && !slices.ContainsFunc(n.Replicas, behind) {
				return nil
			}
		}
		return fmt.Errorf("the cluster is %+v", v)
	})
}

// A cluster is backed up to a server of S3 that nobody here wrote, twice, and restored from there.
func TestBackupToAnObjectStore(t *testing.T) {
	testenv.IntegrationOnly(t)
	endpoint := deliverytest.SeaweedFS(t)
	t.Setenv("AWS_ACCESS_KEY_ID", deliverytest.BucketKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", deliverytest.BucketSecret)
	testenv.EventuallyNoError(t, "the bucket is created", func() error { // it serves S3 before it can store
		_, err := deliverytest.ClientOf(endpoint).CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: new("backups")})
		return err
	})
	place := "s3://backups/runnel?region=us-east-1&endpoint=" + endpoint
	startServers(t)
	must(t, "", "stream", "create", "s", "--shards", "3")
	text, all := lines(300)
	for range 2 {
		must(t, text, "put", "s", "--random-key")
		must(t, "", "backup", place)
	}
	given, _ := sequences(t, "s")
	restoreBehind(t, place, given)
	if _, texts := sequences(t, "s"); len(texts) != 2*len(all)+1 {
		t.Errorf("%d records of %d are there", len(texts), 2*len(all)+1)
	}
}

func TestNothingToRecover(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		dir := t.TempDir()
		if o := call(t, "", "cluster", "recover", "--data-dir", dir); o.code != cli.ExitNotFound {
			t.Errorf("an empty directory: %+v", o)
		}
		startDev(t, dir).stop()
		if o := call(t, "", "cluster", "recover", "--data-dir", dir); o.code != cli.ExitInUse || !strings.Contains(o.err, "not a member of a cluster") {
			t.Errorf("a node that is alone: %+v", o)
		}
	})
}
