//go:build release

package release

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

// TestReleasedRecordsReachTheTier follows records that the release stored as blocks, packs
// and dense packs through finalize, a crash, and their move to tiered storage.
func TestReleasedRecordsReachTheTier(t *testing.T) {
	t.Parallel()
	released, current := releasedBinary(t), currentBinary(t)
	n := newNode(t, newSite(t).args("dev")...)
	n.start(released)
	admin := n.createAdminKey()
	s := n.connect(admin)
	data := &dataset{name: "old", records: map[string][]record{}}
	data.createReshardedStream(s)
	data.createWideStreams(s)
	checkAll := func() {
		t.Helper()
		for name := range data.records {
			data.checkRecords(s, name)
		}
	}
	n.stop()
	if out := mustRun(t, current, "inspect", "--output", "json", n.dir); !regexp.MustCompile(`"class": ?4\b`).MatchString(out) {
		t.Fatal("the release stored no packs")
	}

	n.start(current)
	s = n.connect(admin)
	data.putWide(s)
	mustRun(t, current, "cluster", "finalize", "--endpoint", n.grpc)
	n.waitForJournal()
	data.putWide(s)
	data.put(s, data.orders(), false)
	n.kill()
	n.start(current)
	s = n.connect(admin)
	checkAll()
	n.stop()

	n.args = append(n.args, "--tier-to", t.TempDir(), "--tier-local-age", "1s")
	n.start(current)
	eventually(t, func() error {
		if local, evicted := n.metric("runnel_tier_local_bytes"), n.metric("runnel_tier_evicted_bytes"); local > 0 || evicted == 0 {
			return fmt.Errorf("%v bytes are local and %v are evicted", local, evicted)
		}
		return nil
	})
	s = n.connect(admin)
	checkAll()
	n.stop()
	mustRun(t, current, "inspect", n.dir)
}

// These streams have enough shards for the release to store them in packs: dense ones
// unless the stream is encrypted.
func (d *dataset) wide() string       { return d.name + "-wide" }
func (d *dataset) wideSecret() string { return d.name + "-wide-secret" }

func (d *dataset) createWideStreams(s *session) {
	for _, name := range []string{d.wide(), d.wideSecret()} {
		s.settled(name, s.CreateStream(s.ctx, name, client.StreamSpec{Shards: 240}))
	}
	s.aws("kinesis:StartStreamEncryption", `{"StreamName": %q, "EncryptionType": "KMS", "KeyId": "alias/records"}`, d.wideSecret())
	s.settled(d.wideSecret(), nil)
	d.putWide(s)
}

func (d *dataset) putWide(s *session) {
	s.t.Helper()
	for _, name := range []string{d.wide(), d.wideSecret(), d.wide(), d.wideSecret()} {
		batch := make([]client.Record, stream.MaxPutRecords)
		for i := range batch {
			key := strconv.Itoa(len(d.records[name]) + i)
			batch[i] = client.Record{PartitionKey: key, Data: []byte(strings.Repeat(key, 1+i%40))}
		}
		results, err := s.PutMany(s.ctx, name, batch)
		check(s.t, err)
		d.acknowledged(s.t, name, batch, results, name == d.wideSecret())
	}
}

// waitForJournal waits until the node's store has followed the cluster's format version.
func (n *node) waitForJournal() {
	n.t.Helper()
	eventually(n.t, func() error {
		if !strings.Contains(n.log(), "upgraded the storage format") {
			return fmt.Errorf("the node at %s has not upgraded its store", n.grpc)
		}
		return nil
	})
}

// metric returns the sum of a metric over its labels.
func (n *node) metric(name string) (sum float64) {
	n.t.Helper()
	_, body, err := get("http://" + n.admin + "/metrics")
	check(n.t, err)
	for _, match := range regexp.MustCompile(`(?m)^`+name+`(?:\{.*\})? (\S+)$`).FindAllStringSubmatch(body, -1) {
		value, err := strconv.ParseFloat(match[1], 64)
		check(n.t, err)
		sum += value
	}
	return sum
}

// fileHashes returns the hash of each file in the node's data directory.
func (n *node) fileHashes() map[string][sha256.Size]byte {
	n.t.Helper()
	hashes := map[string][sha256.Size]byte{}
	check(n.t, filepath.WalkDir(n.dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		hashes[path] = sha256.Sum256(content)
		return err
	}))
	return hashes
}
