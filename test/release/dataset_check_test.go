//go:build release

package release

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

// observe checks the dataset's records against the acknowledged puts, and returns
// what the APIs say about everything else except access keys.
func (d *dataset) observe(s *session) document {
	s.t.Helper()
	seen := document{}
	for name := range d.Records {
		seen.add(s.t, "arrival times of "+name, d.checkRecords(s, name))
		via := s
		if name == d.remote() {
			via, name = s.in(otherRegion), d.orders()
		}
		for _, action := range []string{"kinesis:DescribeStreamSummary", "kinesis:ListShards", "kinesis:ListTagsForStream"} {
			seen.addAWS(via, action, `{"StreamName": %q}`, name)
		}
	}
	if _, err := s.DescribeStream(s.ctx, d.Name+"-deleted"); stream.CodeOf(err) != stream.CodeNotFound {
		s.t.Errorf("describing a deleted stream returned %v", err)
	}
	seen.addAWS(s, "kinesis:ListStreamConsumers", `{"StreamARN": %q}`, streamARN(d.orders()))
	seen.addAWS(s, "kinesis:GetResourcePolicy", `{"ResourceARN": %q}`, streamARN(d.orders()))
	for name := range d.Delivered {
		seen.addAWS(s, "firehose:DescribeDeliveryStream", `{"DeliveryStreamName": %q}`, name)
		seen.addAWS(s, "firehose:ListTagsForDeliveryStream", `{"DeliveryStreamName": %q}`, name)
	}
	seen.addAWS(s, "glue:GetDatabase", `{"Name": %q}`, d.Name)
	seen.addAWS(s, "glue:GetTableVersions", `{"DatabaseName": %q, "TableName": "clicks"}`, d.Name)
	seen.addAWS(s, "glue:GetPartitions", `{"DatabaseName": %q, "TableName": "clicks"}`, d.Name)
	seen.addAWS(s, "glue:GetSchemaVersion", `{"SchemaId": {"RegistryName": %q, "SchemaName": "order"}, "SchemaVersionNumber": {"LatestVersion": true}}`, d.Name)
	seen.addCheckpoints(s, d.consumed(), consumerGroup)
	d.observeServices(s, seen)
	return seen
}

// addAWS calls an action as session.aws does, and adds its response to the document.
func (d document) addAWS(s *session, action, format string, args ...any) json.RawMessage {
	s.t.Helper()
	response := s.aws(action, format, args...)
	d.add(s.t, fmt.Sprintf("%s %s %v", s.region, action, args), response)
	return response
}

// addQuery is addAWS for session.query.
func (d document) addQuery(s *session, action string, pairs ...string) {
	s.t.Helper()
	d.add(s.t, fmt.Sprint(action, pairs), s.query(action, pairs...))
}

func (d document) addCheckpoints(s *session, stream, name string) {
	s.t.Helper()
	group, err := s.DescribeGroup(s.ctx, stream, name)
	check(s.t, err)
	for _, shard := range group.Shards {
		d.add(s.t, "checkpoint of "+stream+" "+shard.ID, []any{shard.Next, shard.Checkpointed, shard.Finished})
	}
}

func (d *dataset) checkAllRecords(s *session) {
	s.t.Helper()
	for name := range d.Records {
		d.checkRecords(s, name)
	}
}

// checkRecords reads a whole stream, checks that it holds exactly the acknowledged
// records in their order, and returns their arrival times.
func (d *dataset) checkRecords(s *session, name string) (arrivedMs []int64) {
	s.t.Helper()
	shards, err := s.ListShards(s.ctx, name, client.ShardFilter{})
	check(s.t, err)
	var got []record
	for _, shard := range shards {
		for r, err := range s.ReadShard(s.ctx, name, shard.ID, client.Horizon()) {
			check(s.t, err)
			got = append(got, record{r.Sequence, r.PartitionKey, string(r.Data), r.Encrypted})
			arrivedMs = append(arrivedMs, r.ArrivedMs)
		}
	}
	want := slices.SortedStableFunc(slices.Values(d.Records[name]), func(a, b record) int { return cmp.Compare(a.Sequence.Shard, b.Sequence.Shard) })
	if len(got) != len(want) {
		s.t.Fatalf("%s has %d records, want %d", name, len(got), len(want))
	}
	for i := range want {
		if got[i] != want[i] {
			s.t.Fatalf("record %d of %s is\n%.200s\nwant\n%.200s", i, name, fmt.Sprint(got[i]), fmt.Sprint(want[i]))
		}
	}
	return arrivedMs
}

// checkKeys checks that the dataset's access keys have their secrets, policies and states.
func (d *dataset) checkKeys(s *session) {
	s.t.Helper()
	if d.RoleSession.ID != "" {
		d.checkRoleSession(s)
	}
	for _, c := range []struct {
		key          client.NewKey
		stream, want string
	}{
		{d.Reader, d.orders(), "StreamDescriptionSummary"},
		{d.Reader, d.secret(), "AccessDeniedException"},
		{d.Disabled, d.orders(), "UnrecognizedClientException"},
	} {
		// A node that is not the leader learns of a change to a key within a second.
		testenv.EventuallyNoError(s.t, "the key has its rights", func() error {
			status, body := s.node.connect(c.key).tryAWS("kinesis:DescribeStreamSummary", `{"StreamName": %q}`, c.stream)
			if !strings.Contains(body, c.want) {
				return fmt.Errorf("%s describes %s: got %s %s, want %s", c.key.User, c.stream, http.StatusText(status), body, c.want)
			}
			return nil
		})
	}
}

// resume checks that the dataset's producer, consumer group, delivery streams and
// services continue where they stopped. It adds records to every stream.
func (d *dataset) resume(s *session) {
	s.t.Helper()
	if got := d.sendBatch(s); !slices.Equal(got, d.BatchSequences) {
		s.t.Errorf("a retried batch got the sequence numbers %v, want those of its first attempt, %v", got, d.BatchSequences)
	}
	stale := d.Batch
	stale.Epoch--
	if _, err := s.PutOnce(s.ctx, d.consumed(), stale, producerBatch()); stream.CodeOf(err) != stream.CodeFenced {
		s.t.Errorf("a put with an old epoch returned %v, want it to be fenced", err)
	}

	for _, lease := range d.joinGroup(s, "second") {
		want := d.Checkpoints[lease.Shard]
		if lease.From != client.AtPosition(want.Next) || string(lease.Note) != string(want.Note) || lease.Epoch <= want.Epoch {
			s.t.Errorf("the lease %+v does not follow the checkpoint %+v", lease, want)
		}
	}
	d.leaveGroup(s, "second")

	for _, name := range []string{d.orders(), d.remote(), d.elastic(), d.consumed()} {
		d.put(s, name, false)
	}
	d.putForDelivery(s)
	if d.Round > 0 {
		d.writeRound(s)
	}
	d.waitDelivered(s, d.prompt())
}

// shortenBuffers makes every delivery stream prompt. Records that a node has
// buffered already keep their deadline until that node restarts.
func (d *dataset) shortenBuffers(s *session) {
	s.t.Helper()
	for _, name := range []string{d.pending(), d.archive()} {
		info, err := s.DescribeDelivery(s.ctx, name)
		check(s.t, err)
		check(s.t, s.UpdateDelivery(s.ctx, name, info.Version, bucket(name, time.Second)))
	}
}

func (d *dataset) waitAllDelivered(s *session) {
	s.t.Helper()
	for name := range d.Delivered {
		d.waitDelivered(s, name)
	}
}

// waitDelivered waits until a delivery stream's objects hold each of its records exactly once.
func (d *dataset) waitDelivered(s *session, name string) {
	s.t.Helper()
	want := slices.Sorted(slices.Values(d.Delivered[name]))
	testenv.EventuallyNoError(s.t, "the records are delivered", func() error {
		var got []string
		err := filepath.WalkDir(filepath.Join(s.node.site.buckets, "lake", name), func(path string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() {
				return err
			}
			object, err := os.ReadFile(path)
			got = slices.AppendSeq(got, strings.Lines(string(object)))
			return err
		})
		if slices.Sort(got); err != nil || !slices.Equal(got, want) {
			return errors.Join(fmt.Errorf("%s delivered %d lines that are not the %d it was given", name, len(got), len(want)), err)
		}
		return nil
	})
}
