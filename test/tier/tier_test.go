//go:build faults

package tier

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/kinesis"
	"github.com/aws/aws-sdk-go-v2/service/kinesis/types"

	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// scenario is three nodes with strict authentication and a small heap, which evict every record
// within seconds. Its steps share the cluster, because starting one and evicting take most of the time.
type scenario struct {
	*cluster

	runnel    processes.Program
	store     *store
	flags     []string
	delivered string
	spare     *processes.Node

	orders, secrets *history // secrets is encrypted, and in a second region
	fragile, unread *history // not read until their step, so that no cache has them
}

func TestTieredStorage(t *testing.T) {
	runnel, keyring := processes.Runnel(t, nodeEnv...), filepath.Join(t.TempDir(), "keyring.json")
	runnel.MustRun(t, "keyring", "create", "--keyring", keyring, "--alias", "secrets")
	s := &scenario{runnel: runnel, store: startStore(t), delivered: t.TempDir()}
	s.flags = []string{"--auth", "strict", "--keyring", keyring, "--delivery-to", s.delivered, "--tier-to", s.store.location, "--tier-local-age", "1s"}
	s.cluster = connect(t, processes.StartCluster(t, runnel, 3, s.flags...))
	s.spare = processes.NewNode(t, runnel, append([]string{"server", "--join", s.nodes[0].Peer}, s.flags...)...)
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"uploaded once and encrypted", s.upload},
		{"iterators and subscriptions", s.positions},
		{"delivery", s.delivery},
		{"SQL", s.sql},
		{"missing and corrupt objects", s.damage},
		{"outage", s.outage},
		{"memory", s.memory},
		{"kills", s.kills},
		{"restored copy", s.restore},
		{"new replica", s.newReplica},
		{"wide stream", s.wide},
		{"deletion", s.deletion},
	} {
		if !t.Run(step.name, step.run) {
			return
		}
	}
	if testenv.Size(false, true) {
		t.Run("full disk", s.fullDisk)
	}
}

func (s *scenario) upload(t *testing.T) {
	s.orders, s.secrets = s.create(t, "orders", "us-east-1", 6), s.create(t, "secrets", "eu-west-1", 2)
	s.fragile, s.unread = s.create(t, "fragile", "us-east-1", 1), s.create(t, "unread", "us-east-1", 1)
	// The large blocks of a single shard would be compressed, and later steps count and search the stored bytes.
	for _, h := range []*history{s.fragile, s.unread} {
		s.must(t, "stream", "update", h.name, "--compression", "none")
	}
	api := s.kinesis(s.secrets.region)
	testenv.Within(t, timeout, "the stream is encrypted", func() error {
		out, err := api.DescribeStreamSummary(t.Context(), &kinesis.DescribeStreamSummaryInput{StreamName: &s.secrets.name})
		if err != nil {
			return err
		}
		if d := out.StreamDescriptionSummary; d.EncryptionType == types.EncryptionTypeKms {
			return expect(d.StreamStatus == types.StreamStatusActive, "it is %s", d.StreamStatus)
		}
		_, err = api.StartStreamEncryption(t.Context(), &kinesis.StartStreamEncryptionInput{
			StreamName: &s.secrets.name, EncryptionType: types.EncryptionTypeKms, KeyId: new("alias/secrets"),
		})
		return errors.Join(err, errors.New("encryption has not started"))
	})
	for range 2 { // so that every shard spans several objects
		s.put(t, s.orders, testenv.Size(12, 400))
		for _, h := range []*history{s.secrets, s.fragile, s.unread} {
			s.put(t, h, 2)
		}
		s.waitEvicted(t)
	}
	s.verify(t, s.secrets)
	records := s.verify(t, s.orders)
	testenv.Within(t, timeout, "the bucket holds each record once", func() error { // a deposed leader's upload is removed later
		stored := 0
		for name := range s.store.objects(t, s.id) {
			data := s.store.get(t, name)
			stored += bytes.Count(data, s.orders.marker())
			check(t, expect(!bytes.Contains(data, s.secrets.marker()), "%s holds records of the encrypted stream in clear text", name))
		}
		return expect(stored == records, "%d copies of %d records", stored, records)
	})
	testenv.Within(t, timeout, "the status counts each evicted byte once", func() error {
		got := int(s.status(t).Tier.EvictedBytes)
		return expect(got > records*recordBytes && got < 2*records*recordBytes, "%d bytes for %d records", got, records)
	})
	stranger := *s.cluster
	stranger.secret = "wrong"
	if _, err := stranger.tryRead(t.Context(), s.orders, 0, horizon); err == nil || !strings.Contains(err.Error(), "Signature") {
		t.Errorf("a read with a wrong key returned %v", err)
	}
}

func (s *scenario) positions(t *testing.T) {
	for _, h := range []*history{s.orders, s.secrets} {
		all := s.read(t, h, 1, horizon)
		middle := len(all) * 2 / 3
		at := all[middle]
		sameTime := slices.IndexFunc(all, func(r types.Record) bool { return r.ApproximateArrivalTimestamp.Equal(*at.ApproximateArrivalTimestamp) })
		for from, want := range map[types.StartingPosition][]types.Record{
			horizon: all,
			{Type: types.ShardIteratorTypeAtSequenceNumber, SequenceNumber: at.SequenceNumber}:    all[middle:],
			{Type: types.ShardIteratorTypeAfterSequenceNumber, SequenceNumber: at.SequenceNumber}: all[middle+1:],
			{Type: types.ShardIteratorTypeAtTimestamp, Timestamp: at.ApproximateArrivalTimestamp}: all[sameTime:],
		} {
			sameRecords(t, from.Type, s.read(t, h, 1, from), want)
			sameRecords(t, "subscription "+from.Type, s.subscribe(t, h, 1, from, len(want)), want)
		}
	}
	// A LATEST iterator reaches records that were put and evicted after it was issued.
	before := len(s.read(t, s.secrets, 0, horizon))
	var latest *string
	testenv.Within(t, timeout, "an iterator is issued", func() (err error) {
		latest, err = s.iterator(t.Context(), s.secrets, 0, types.StartingPosition{Type: types.ShardIteratorTypeLatest})
		return err
	})
	s.put(t, s.secrets, 1)
	want := s.read(t, s.secrets, 0, horizon)[before:]
	s.waitEvicted(t)
	testenv.Within(t, timeout, "the iterator is read", func() error {
		got, err := s.drain(t.Context(), s.secrets, latest)
		if err == nil {
			sameRecords(t, "LATEST", got, want)
		}
		return err
	})
}

// subscribe reads count records with enhanced fan-out.
func (s *scenario) subscribe(t *testing.T, h *history, shard int, from types.StartingPosition, count int) (got []types.Record) {
	api, name := s.kinesis(h.region), new(string(from.Type))
	testenv.Within(t, timeout, "a subscription delivers", func() error {
		summary, err := api.DescribeStreamSummary(t.Context(), &kinesis.DescribeStreamSummaryInput{StreamName: &h.name})
		if err != nil {
			return err
		}
		arn := summary.StreamDescriptionSummary.StreamARN
		_, registering := api.RegisterStreamConsumer(t.Context(), &kinesis.RegisterStreamConsumerInput{StreamARN: arn, ConsumerName: name})
		consumer, err := api.DescribeStreamConsumer(t.Context(), &kinesis.DescribeStreamConsumerInput{StreamARN: arn, ConsumerName: name})
		if err != nil {
			return errors.Join(registering, err)
		}
		out, err := api.SubscribeToShard(t.Context(), &kinesis.SubscribeToShardInput{
			ConsumerARN: consumer.ConsumerDescription.ConsumerARN, ShardId: shardName(shard), StartingPosition: &from,
		})
		if err != nil {
			return err
		}
		defer out.GetStream().Close()
		got = nil
		for event := range out.GetStream().Events() {
			got = append(got, event.(*types.SubscribeToShardEventStreamMemberSubscribeToShardEvent).Value.Records...)
			if len(got) >= count {
				return nil
			}
		}
		return fmt.Errorf("it ended after %d records: %w", len(got), out.GetStream().Err())
	})
	return got
}

func (s *scenario) delivery(t *testing.T) {
	// A delivery stream starts at its creation, so it is paused until its records are evicted.
	h := s.secrets
	before, first := s.verify(t, h), len(h.acked)
	s.change(t, "already exists", "delivery", "create", "archive", "--from", h.name, "--to", "lake/out/", "--buffer-for", "1s", "--region", h.region)
	s.must(t, "delivery", "pause", "archive", "--region", h.region)
	s.put(t, h, 3)
	s.waitEvicted(t)
	s.must(t, "delivery", "resume", "archive", "--region", h.region)
	want := s.verify(t, h) - before
	testenv.Within(t, timeout, "every record is delivered once", func() error {
		all, err := readTree(filepath.Join(s.delivered, "lake", "out"))
		got := bytes.Count(all, h.marker())
		if err != nil || got != want {
			return fmt.Errorf("%d of %d records: %w", got, want, err)
		}
		for n := first; n < len(h.acked); n++ {
			check(t, expect(bytes.Contains(all, h.payload(n)), "record %d was not delivered", n))
		}
		return nil
	})
	s.change(t, "not found", "delivery", "delete", "archive", "--region", h.region)
}

func (s *scenario) sql(t *testing.T) {
	for _, h := range []*history{s.orders, s.secrets} {
		out := s.must(t, "sql", "--region", h.region, "--from", "horizon", "--no-follow", "--output", "csv", "--column", "n INTEGER", "SELECT STREAM n FROM "+h.name)
		rows := strings.Split(strings.TrimSpace(out), "\n")[1:]
		seen := map[string]bool{}
		for _, row := range rows {
			seen[row[strings.LastIndex(row, ",")+1:]] = true
		}
		for n := range len(h.acked) {
			check(t, expect(seen[strconv.Itoa(n)], "%s: record %d is not among %d rows", h.name, n, len(rows)))
		}
	}
}

func (s *scenario) memory(t *testing.T) {
	for _, n := range s.nodes {
		peak := procValue(t, n, "status", "VmHWM") >> 10
		t.Logf("peak resident memory: %d MiB", peak)
		// Pages of the binary can be dropped under pressure.
		if own := peak - procValue(t, n, "status", "RssFile")>>10; own > 256 {
			t.Errorf("a node used %d MiB", own)
		}
	}
}

func (c *cluster) delete(t *testing.T, streams ...*history) {
	t.Helper()
	for _, h := range streams {
		c.change(t, "not found", "stream", "delete", h.name, "--purge", "--region", h.region)
	}
}

func (s *scenario) waitEmpty(t *testing.T, cluster string) {
	t.Helper()
	testenv.Within(t, timeout, "the cluster's objects are removed", func() error {
		left := s.store.objects(t, cluster)
		return expect(len(left) == 0, "left: %v; the original cluster counts %.0f objects and %.0f to delete", slices.Sorted(maps.Keys(left)),
			metric(t, "runnel_tier_objects", s.nodes...), metric(t, "runnel_tier_garbage_objects", s.nodes...))
	})
}

// deletion also shows that the kills and the outage left no orphans.
func (s *scenario) deletion(t *testing.T) {
	s.delete(t, s.orders, s.fragile, s.unread)
	s.verify(t, s.secrets)
	s.delete(t, s.secrets)
	s.waitEmpty(t, s.id)
	late := 0.0
	for range s.store.late.Range {
		late++
	}
	queued := metric(t, "runnel_tier_garbage_objects", s.nodes...)
	check(t, expect(queued >= late*float64(len(s.nodes)), "%.0f uploads were late, but the replicas have %.0f deletions queued", late, queued))
}

// readTree returns the contents of all files below dir.
func readTree(dir string) (all []byte, err error) {
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		data, err := os.ReadFile(path)
		all = append(all, data...)
		return err
	})
	return all, err
}
