//go:build release

package release

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

// dataset is one of each kind of thing that a cluster stores, together with what the cluster
// acknowledged while storing it. Each stored fixture holds one as JSON.
type dataset struct {
	Name string // the prefix of its resources' names

	Records   map[string][]record // by stream, in the order of their puts
	Delivered map[string][]string // the lines that each delivery stream must deliver

	Reader, Disabled client.NewKey

	Batch          stream.Once // of a deduplicating producer
	BatchSent      time.Time
	BatchSequences []client.PutResult

	Checkpoints map[string]client.ShardCheckpoint // by shard

	Format     uint32   // the format version whose services the dataset has
	Round      int      // the last round of the services, or 0 if the dataset has none
	InFlight   []string // receipt handles of the queue
	Mapping    string   // the UUID of the event source mapping
	CrawlerKey string   // the access key with which the crawler runs

	MetricMinute     int64 // to which all rounds add their samples, in seconds since 1970
	RoleSession      client.NewKey
	KMSKey, Pipeline string // IDs
	MirroredMs       int64  // the arrival time of the mirrored records
}

type record struct {
	Sequence  stream.Sequence
	Key, Data string
	Encrypted bool
}

func newDataset(name string) *dataset {
	return &dataset{Name: name, Records: map[string][]record{}, Delivered: map[string][]string{}}
}

// These name the streams. The remote stream is the namesake of orders in another region.
func (d *dataset) orders() string   { return d.Name + "-orders" }
func (d *dataset) remote() string   { return account + "/" + otherRegion + "/" + d.orders() }
func (d *dataset) secret() string   { return d.Name + "-secret" }
func (d *dataset) elastic() string  { return d.Name + "-elastic" }
func (d *dataset) consumed() string { return d.Name + "-consumed" }

// These name the delivery streams. Prompt delivers at once. The others buffer for
// longer than a test runs, so their records are still pending during an upgrade.
func (d *dataset) prompt() string  { return d.Name + "-prompt" }
func (d *dataset) pending() string { return d.Name + "-pending" }
func (d *dataset) archive() string { return d.Name + "-archive" }

const consumerGroup = "billing"

func arn(service, resource string) string {
	return "arn:aws:" + service + ":" + homeRegion + ":" + account + ":" + resource
}

func streamARN(name string) string { return arn("kinesis", "stream/"+name) }

// populate stores, through one node, everything that a release can store.
func (d *dataset) populate(s *session, r release) {
	s.t.Helper()
	d.populateStreams(s)
	if r.hasServices() {
		d.Format = r.format
		d.writeRound(s)
	}
}

// populateStreams stores what the first release could: streams, delivery streams, keys and the catalog.
func (d *dataset) populateStreams(s *session) {
	s.t.Helper()
	d.createReshardedStream(s)
	d.createOtherStreams(s)
	d.createProducerAndGroup(s)
	d.createDeliveryStreams(s)
	d.createKeys(s)
	d.createCatalog(s)
}

// clone returns a copy that can continue on a copy of the cluster.
func (d dataset) clone() *dataset {
	d.Records, d.Delivered, d.Checkpoints = maps.Clone(d.Records), maps.Clone(d.Delivered), maps.Clone(d.Checkpoints)
	return &d
}

// put stores a few batches of records, and returns their data.
func (d *dataset) put(s *session, name string, encrypted bool) (lines []string) {
	s.t.Helper()
	for range 4 {
		batch := make([]client.Record, 10)
		for i := range batch {
			n := len(d.Records[name]) + i
			line := fmt.Sprintf("%s %d %s\n", name, n, strings.Repeat("é", n*7%300))
			batch[i], lines = client.Record{PartitionKey: fmt.Sprint("key-", n%17), Data: []byte(line)}, append(lines, line)
		}
		results, err := s.PutMany(s.ctx, name, batch)
		check(s.t, err)
		d.acknowledged(s.t, name, batch, results, encrypted)
	}
	return lines
}

func (d *dataset) acknowledged(t testing.TB, name string, batch []client.Record, results []client.PutResult, encrypted bool) {
	t.Helper()
	for i, r := range batch {
		check(t, results[i].Err)
		// Clip keeps a clone from appending to the original's array.
		d.Records[name] = append(slices.Clip(d.Records[name]), record{results[i].Sequence, r.PartitionKey, string(r.Data), encrypted})
	}
}

func (d *dataset) createReshardedStream(s *session) {
	name := d.orders()
	s.settled(name, s.CreateStream(s.ctx, name, client.StreamSpec{Shards: 2}))
	d.put(s, name, false)
	_, err := s.UpdateShardCount(s.ctx, name, 4)
	s.settled(name, err)
	d.put(s, name, false)
	shards, err := s.ListShards(s.ctx, name, client.ShardFilter{})
	check(s.t, err)
	open := slices.DeleteFunc(shards, func(shard client.ShardInfo) bool { return shard.Closed })
	slices.SortFunc(open, func(a, b client.ShardInfo) int { return a.Range.Start.Compare(b.Range.Start) })
	s.settled(name, s.MergeShards(s.ctx, name, open[1].ID, open[2].ID))
	d.put(s, name, false)

	s.settled(name, s.SetRetention(s.ctx, name, 72))
	s.aws("kinesis:AddTagsToStream", `{"StreamName": %q, "Tags": {"team": "payments", "größe": "groß", "old": ""}}`, name)
	s.aws("kinesis:RemoveTagsFromStream", `{"StreamName": %q, "TagKeys": ["old"]}`, name)
	s.aws("kinesis:EnableEnhancedMonitoring", `{"StreamName": %q, "ShardLevelMetrics": ["IncomingBytes"]}`, name)
	s.settled(name, nil)
	s.aws("kinesis:RegisterStreamConsumer", `{"StreamARN": %q, "ConsumerName": "audit"}`, streamARN(name))
	testenv.EventuallyNoError(s.t, "the consumer is active", func() error {
		got := s.aws("kinesis:DescribeStreamConsumer", `{"StreamARN": %q, "ConsumerName": "audit"}`, streamARN(name))
		if !strings.Contains(string(got), `"ACTIVE"`) {
			return fmt.Errorf("the consumer is not active: %s", got)
		}
		return nil
	})
	policy := fmt.Sprintf(`{"Version": "2012-10-17", "Statement": [{"Effect": "Allow",
		"Principal": {"AWS": "arn:aws:iam::222222222222:root"}, "Action": "kinesis:GetRecords", "Resource": %q}]}`, streamARN(name))
	s.aws("kinesis:PutResourcePolicy", `{"ResourceARN": %q, "Policy": %q}`, streamARN(name), policy)
}

func (s *session) encrypt(name string) {
	s.t.Helper()
	s.aws("kinesis:StartStreamEncryption", `{"StreamName": %q, "EncryptionType": "KMS", "KeyId": "alias/records"}`, name)
	s.settled(name, nil)
}

func (d *dataset) createOtherStreams(s *session) {
	s.in(otherRegion).aws("kinesis:CreateStream", `{"StreamName": %q, "ShardCount": 1, "Tags": {"region": "other"}}`, d.orders())
	s.settled(d.remote(), nil)
	d.put(s, d.remote(), false)

	s.settled(d.secret(), s.CreateStream(s.ctx, d.secret(), client.StreamSpec{Shards: 3}))
	d.put(s, d.secret(), false)
	s.encrypt(d.secret())
	d.put(s, d.secret(), true)

	s.settled(d.elastic(), s.CreateStream(s.ctx, d.elastic(), client.StreamSpec{Mode: client.OnDemand}))
	s.settled(d.elastic(), s.SetMaxRecord(s.ctx, d.elastic(), 2048))
	large := client.Record{PartitionKey: "large", Data: []byte(strings.Repeat("0123456789", 120_000))}
	sequence, err := s.Put(s.ctx, d.elastic(), large)
	d.acknowledged(s.t, d.elastic(), []client.Record{large}, []client.PutResult{{Sequence: sequence, Err: err}}, false)

	deleted := d.Name + "-deleted"
	s.settled(deleted, s.CreateStream(s.ctx, deleted, client.StreamSpec{}))
	_, err = s.Put(s.ctx, deleted, client.Record{PartitionKey: "gone", Data: []byte("gone")})
	check(s.t, err)
	check(s.t, s.DeleteStream(s.ctx, deleted))
	check(s.t, s.WaitDeleted(s.ctx, deleted))
}

// producerBatch is the batch of the deduplicating producer. Its records belong to shard 0.
func producerBatch() []client.Record {
	return []client.Record{
		{PartitionKey: "once", ExplicitHashKey: &stream.HashKey{}, Data: []byte("first")},
		{PartitionKey: "once", ExplicitHashKey: &stream.HashKey{}, Data: []byte("second")},
	}
}

func (d *dataset) createProducerAndGroup(s *session) {
	name := d.consumed()
	s.settled(name, s.CreateStream(s.ctx, name, client.StreamSpec{Shards: 2}))
	d.put(s, name, false)

	d.Batch, d.BatchSent = stream.Once{Producer: stream.ProducerID{1, 2, 3}, Epoch: 2, Sequence: 7}, time.Now()
	d.BatchSequences = d.sendBatch(s)
	d.acknowledged(s.t, name, producerBatch(), d.BatchSequences, false)

	// Each shard's checkpoint is after its last record among the first twenty.
	next := map[string]stream.Position{}
	for _, r := range d.Records[name][:20] {
		next[stream.ShardName(r.Sequence.Shard)] = r.Sequence.Position + 1
	}
	d.Checkpoints = map[string]client.ShardCheckpoint{}
	for _, lease := range d.joinGroup(s, "first") {
		d.Checkpoints[lease.Shard] = client.ShardCheckpoint{HeldLease: lease.HeldLease, Next: next[lease.Shard], Note: []byte("note of " + lease.Shard)}
	}
	errs, err := s.Checkpoint(s.ctx, name, consumerGroup, "first", slices.Collect(maps.Values(d.Checkpoints)))
	for _, err := range append(errs, err) {
		check(s.t, err)
	}
	d.leaveGroup(s, "first")
}

// sendBatch sends the producer's batch. PutOnce makes one attempt, so it is
// repeated here as a producer would repeat it.
func (d *dataset) sendBatch(s *session) (results []client.PutResult) {
	s.t.Helper()
	testenv.EventuallyNoError(s.t, "the batch is stored", func() (err error) {
		batch := d.Batch
		batch.Age = s.node.now().Sub(d.BatchSent)
		if results, err = s.PutOnce(s.ctx, d.consumed(), batch, producerBatch()); !isTransient(err) {
			check(s.t, err)
		}
		return err
	})
	return results
}

// isTransient reports whether a change of leader can cause an error.
func isTransient(err error) bool {
	code := stream.CodeOf(err)
	return err != nil && (code == stream.CodeUnavailable || code == stream.CodeOverloaded || code == stream.CodeUnknownOutcome)
}

// joinGroup returns once a new member holds the leases of both shards.
func (d *dataset) joinGroup(s *session, member string) (leases []client.Lease) {
	s.t.Helper()
	testenv.EventuallyNoError(s.t, "the member has both leases", func() error {
		beat := client.Heartbeat{Group: consumerGroup, Member: member, Session: time.Minute}
		for _, lease := range leases {
			beat.Held = append(beat.Held, lease.HeldLease)
		}
		got, err := s.Heartbeat(s.ctx, d.consumed(), beat)
		check(s.t, err)
		if leases = got.Leases; len(leases) != 2 {
			return fmt.Errorf("the only member has %d of 2 leases", len(leases))
		}
		return nil
	})
	return leases
}

func (d *dataset) leaveGroup(s *session, member string) {
	s.t.Helper()
	_, err := s.Heartbeat(s.ctx, d.consumed(), client.Heartbeat{Group: consumerGroup, Member: member, Leave: true})
	check(s.t, err)
}

func bucket(delivery string, buffer time.Duration) client.Bucket {
	return client.Bucket{Name: "lake", Prefix: delivery + "/", BufferMiB: 5, BufferFor: buffer}
}

func (d *dataset) createDeliveryStreams(s *session) {
	create := func(name, source string, buffer time.Duration) {
		check(s.t, s.CreateDelivery(s.ctx, name, source, bucket(name, buffer)))
		testenv.EventuallyNoError(s.t, "the delivery stream is active", func() error {
			info, err := s.DescribeDelivery(s.ctx, name)
			if err == nil && info.Status != client.StatusActive {
				err = fmt.Errorf("%s is %v", name, info.Status)
			}
			return err
		})
	}
	create(d.prompt(), "", time.Second)
	create(d.pending(), "", 15*time.Minute)
	create(d.archive(), d.secret(), 15*time.Minute)
	check(s.t, s.TagDelivery(s.ctx, d.pending(), map[string]string{"team": "data"}))
	d.putForDelivery(s)
	d.waitDelivered(s, d.prompt())
}

// putForDelivery gives each delivery stream some records.
func (d *dataset) putForDelivery(s *session) {
	s.t.Helper()
	for _, name := range []string{d.prompt(), d.pending()} {
		var batch [][]byte
		for range 10 {
			line := fmt.Sprintf("%s %d\n", name, len(d.Delivered[name]))
			batch, d.Delivered[name] = append(batch, []byte(line)), append(slices.Clip(d.Delivered[name]), line)
		}
		results, err := s.PutDelivery(s.ctx, name, batch)
		check(s.t, err)
		for _, r := range results {
			check(s.t, r.Err)
		}
	}
	d.Delivered[d.archive()] = slices.Concat(d.Delivered[d.archive()], d.put(s, d.secret(), true))
}

func (d *dataset) createKeys(s *session) {
	readOrders := fmt.Sprintf(`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"kinesis:Describe*","Resource":%q}]}`, streamARN(d.orders()))
	var err error
	d.Reader, err = s.CreateKey(s.ctx, client.KeySpec{User: d.Name + "-reader", Policies: []string{readOrders}, ExpiresAfter: 24 * time.Hour, Session: true})
	check(s.t, err)
	d.Disabled, err = s.CreateKey(s.ctx, client.KeySpec{User: d.Name + "-disabled", Policies: []string{allowAll}})
	check(s.t, err)
	check(s.t, s.SetKeyDisabled(s.ctx, d.Disabled.ID, true))
}

func (d *dataset) createCatalog(s *session) {
	const (
		table = `{"DatabaseName": %q, "TableInput": {"Name": "clicks", "PartitionKeys": [{"Name": "year", "Type": "int"}],
			"StorageDescriptor": {"Location": "s3://lake/clicks/", "Columns": [%s]}}}`
		id    = `{"Name": "id", "Type": "bigint"}`
		items = `{"Name": "items", "Type": "array<struct<sku:string>>"}`
	)
	s.aws("glue:CreateDatabase", `{"DatabaseInput": {"Name": %q, "Description": "events"}}`, d.Name)
	s.aws("glue:CreateTable", table, d.Name, id)
	s.aws("glue:UpdateTable", table, d.Name, id+","+items)
	s.aws("glue:CreatePartition", `{"DatabaseName": %q, "TableName": "clicks", "PartitionInput": {"Values": ["2026"]}}`, d.Name)
	s.aws("glue:CreateRegistry", `{"RegistryName": %q}`, d.Name)
	s.aws("glue:CreateSchema", `{"RegistryId": {"RegistryName": %q}, "SchemaName": "order", "DataFormat": "JSON",
		"Compatibility": "BACKWARD", "SchemaDefinition": %q}`, d.Name, `{"type": "object"}`)
}
