package nodetest

import (
	"crypto/rand"
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/backup/restore"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/queue"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/node"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/internal/awscall"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/standby"
	"github.com/runnel-io/runnel/stream"
)

// awaitConsumed waits until the function "count" and the delivery stream "lake" have got each record once.
func (w *world) awaitConsumed(sites []*consumerSite, want ...[]string) {
	w.t.Helper()
	w.await("each record is processed once", func() error {
		return errors.Join(sameLines(invokedAt("count", sites...), want...), sameLines(deliveredAt("lake", sites...), want...))
	})
	time.Sleep(time.Second) // for the checkpoints
}

func TestStandbyTakesOverExactlyInAPlannedPromotion(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.consumerSite(3), w.consumerSite(3, func(cfg *node.Config) { cfg.Heap = memory.Least })
		a.createStream("other", 1) // so that the sites number their resources differently
		a.createOrders()
		a.putLines("early")
		jobs := a.addQueue("jobs")
		a.addQueue("unused")
		a.addTrigger("count", map[string]any{"ParallelizationFactor": 3})
		a.addTrigger("disabled", map[string]any{"Enabled": false})
		a.addDelivery("lake")
		a.addDelivery("paused")
		w.check(a.client.UpdateDelivery(w.ctx, "lake", 1, quickBucket))
		w.check(a.client.PauseDelivery(w.ctx, "paused"))
		w.check(a.broker().CreateConsumerGroup(w.ctx, "orders", "app", stream.From{Kind: stream.Latest}))
		first := a.putLines("first")
		lines, handles := a.drainQueue("jobs")
		w.check(errors.Join(sameLines(lines, first), jobs.Ack(w.ctx, handles[2:]...), jobs.SetVisibility(w.ctx, 0, handles[0])))
		w.awaitConsumed([]*consumerSite{a}, first)

		b.mirror("standby", a.site, "orders")
		w.await("the standbys exist", func() error { return errOf(queue.New(b.client, "unused").Describe(w.ctx)) })
		a.out.startLosingAnswers() // the promotion interrupts batches whose objects exist
		second := a.putLines("second")
		w.awaitConsumed([]*consumerSite{a}, first, second)
		b.kill()
		b.start()
		time.Sleep(6 * time.Second)
		b.wantQueuePaused("jobs", "standby")
		w.awaitConsumed([]*consumerSite{b})
		if alarms := b.alarms(health.DeliveryStalled) + b.alarms(health.TriggerStalled); alarms != "" {
			t.Errorf("the standby has alarms: %s", alarms)
		}

		third := a.putLines("third")
		b.promote("standby", false)
		a.wantQueuePaused("jobs", "stopped")
		fourth := b.putLines("fourth")
		w.awaitConsumed([]*consumerSite{a, b}, first, second, third, fourth)
		b.wantQueue("jobs", second, third, fourth)
		b.wantQueue("unused", first, second, third, fourth)
		jobs = queue.New(b.client, "jobs")
		w.check(jobs.Ack(w.ctx, handles[1])) // received from the old primary
		if dead, err := jobs.DeadLetters().Receive(w.ctx, queue.ReceiveOptions{Wait: time.Second}); len(dead) != 1 || string(dead[0].Data) != lines[0]+"\n" {
			t.Errorf("the dead letters are %v, %v", dead, err)
		}
		if got, want := b.checkpoints("app"), a.checkpoints("app"); !reflect.DeepEqual(got, want) {
			t.Errorf("the group is at %v, want %v", got, want)
		}
		w.check(sameLines(append(invokedAt("disabled", a, b), deliveredAt("paused", a, b)...)))
		w.check(b.client.ResumeDelivery(w.ctx, "paused"))
		w.await("the paused delivery stream continues", func() error { return sameLines(deliveredAt("paused", b), first, second, third, fourth) })
	})
}

func TestStandbyThatIsMissingDelaysAPlannedPromotion(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.consumerSite(1), w.consumerSite(1)
		a.createOrders()
		a.addDelivery("lake")
		w.check(a.client.CreateDelivery(w.ctx, "000000000000/eu-west-1/abroad", "orders", quickBucket)) // is no obstacle
		w.check(b.client.CreateDelivery(w.ctx, "lake", "", quickBucket))
		b.mirror("standby", a.site, "orders")
		w.awaitEqual(a.site, b.site, "orders")
		w.check(b.beginPromotion("standby", false))
		b.awaitStatus("standby", "the promotion waits", func(m *runnelv1.Mirror) bool {
			return strings.Contains(m.GetPromotion().GetWaitingFor(), "delivery stream lake would run in neither")
		})
		lines := a.putLines("line") // the source has not been stopped
		w.check(b.client.DeleteDelivery(w.ctx, "lake"))
		b.awaitState("standby", statePromoted)
		w.await("each record is delivered once", func() error { return sameLines(deliveredAt("lake", a, b), lines) })
	})
}

func TestStandbySkipsNothingAfterAForcedPromotionAndReverses(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.consumerSite(1), w.consumerSite(1)
		a.createOrders()
		m := newHandMirror(a, b)
		jobs := a.addQueue("jobs")
		a.addTrigger("count", map[string]any{"ParallelizationFactor": 2})
		a.addDelivery("lake")
		a.out.startLosingAnswers()
		copied, lost := a.putLines("copied"), a.putLines("lost") // each batch has some of both
		w.check(jobs.Release(w.ctx, a.wantQueue("jobs", copied, lost)...))
		w.awaitConsumed([]*consumerSite{a}, copied, lost)
		m.copyRecords("copied")
		m.apply()
		m.promote()
		w.wantError(errOf(m.tryApply()), stream.CodeFenced, "promoted")

		later := b.putLines("later")
		b.wantQueue("jobs", copied, later)
		w.await("no object is replaced", func() error {
			return errors.Join(sameLines(invokedAt("count", b), later), sameLines(deliveredAt("lake", a, b), copied, lost, copied, later))
		})

		onlyHere := a.addQueue("only-here")
		w.wantError(standby.New(a.env).Remove(w.ctx, "orders", b.snapshot()), stream.CodeInUse, ": queue only-here;")
		w.check(errors.Join(errOf(jobs.Describe(w.ctx)), onlyHere.Delete(w.ctx)))
		time.Sleep(time.Second) // for the checkpoints
		w.check(standby.New(a.env).Remove(w.ctx, "orders", b.snapshot()))
		a.deleteStream("orders")
		back := newHandMirror(b, a)
		back.copyRecords("")
		back.apply()
		back.promote()
		home := a.putLines("home")
		a.wantQueue("jobs", home)
		w.awaitConsumed([]*consumerSite{a}, copied, lost, home)
	})
}

func TestStandbyResumesAtTheSourceAfterAnAbortedPromotion(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a := w.consumerSite(1)
		a.createOrders()
		jobs := a.addQueue("jobs")
		a.addTrigger("count", map[string]any{"MaximumBatchingWindowInSeconds": 8})
		a.addDelivery("lake")
		w.check(a.client.CreateDelivery(w.ctx, "000000000000/eu-west-1/abroad", "orders", client.Bucket{Name: "lake", BufferMiB: 1, BufferFor: 10 * time.Second}))
		lines := a.putLines("line")
		w.check(jobs.Release(w.ctx, a.wantQueue("jobs", lines)...))
		w.wantError(standby.New(a.env).Stop(w.ctx, "orders"), stream.CodeInUse, "before its writes")
		lines = append(lines, a.putLines("more")...)
		id := a.broker().Incarnation("orders")
		w.check(errors.Join(a.broker().Mirrors().StopWrites(w.ctx, id, "m"), standby.New(a.env).Stop(w.ctx, "orders")))
		final := a.snapshot()
		a.kill()
		a.start()
		time.Sleep(15 * time.Second)
		if a.wantQueuePaused("jobs", "stopped"); !slices.Equal(a.snapshot(), final) || len(deliveredAt("lake", a)) == len(lines) {
			t.Error("a consumer of a stopped stream has continued")
		}
		w.await("a delivery stream that cannot have a standby finishes", func() error { return sameLines(deliveredAt("abroad", a), lines) })
		w.check(errors.Join(a.broker().Mirrors().AllowWrites(w.ctx, id, "m"), standby.New(a.env).Resume(w.ctx, "orders")))
		a.wantQueue("jobs", lines)
		w.awaitConsumed([]*consumerSite{a}, lines)
	})
}

func TestStandbyGroupsStayWithinTheCopy(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.consumerSite(1), w.consumerSite(1)
		a.createStream("orders", 1)
		m := newHandMirror(a, b)
		want := func(group string, want ...mirror.Checkpoint) {
			t.Helper()
			if got := b.checkpoints(group); !reflect.DeepEqual(got, want) {
				t.Fatalf("%s is at %v, want %v", group, got, want)
			}
		}
		join := func(s *consumerSite, group string) broker.GroupLeases {
			leases, err := s.broker().Heartbeat(w.ctx, "orders", group, broker.Heartbeat{Member: "m", Session: 3 * time.Second, Start: stream.From{Kind: stream.TrimHorizon}})
			w.check(err)
			return leases
		}
		a.putLines("first")
		a.putLines("second")
		a.rescale("orders", 2)
		a.putLines("third")
		w.check(a.broker().CreateConsumerGroup(w.ctx, "orders", "app", stream.From{Kind: stream.Latest}))
		lease := broker.HeldLease{Shard: stream.ShardName(0), Epoch: join(a, "noted").Leases[0].Epoch}
		noted := mirror.Checkpoint{Next: a.checkpoints("app")[0].Next, Note: []byte("state")}
		errs, err := a.broker().Checkpoint(w.ctx, "orders", "noted", "m", []broker.GroupCheckpoint{{HeldLease: lease, Next: noted.Next, Note: noted.Note}})
		w.check(errors.Join(append(errs, err)...))

		m.copyRecords("first")
		m.apply()
		want("app", mirror.Checkpoint{Next: m.progress()[0].Last.Position + 1})
		want("noted", mirror.Checkpoint{})
		m.copyRecords("second")
		m.apply()
		want("app", mirror.Checkpoint{Next: noted.Next})
		want("noted", noted)

		source, err := a.broker().Mirrors().Describe(w.ctx, "orders")
		w.check(errors.Join(err, b.broker().Mirrors().Reshard(w.ctx, m.id, source.Shards[:1], source.Shards[1:])))
		m.copyRecords("third")
		m.apply()
		atEnd := a.checkpoints("app")
		want("app", atEnd...)

		w.check(a.client.ResetGroup(w.ctx, "orders", "app", client.Horizon()))
		join(b, "app")
		m.apply("consumer group app")
		want("app", atEnd...)
		time.Sleep(4 * time.Second)
		m.apply()
		want("app", a.checkpoints("app")...)
	})
}

func TestStandbyFollowsDefinitionsAndLeavesLocalOnesAlone(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.consumerSite(1), w.consumerSite(1, func(cfg *node.Config) { cfg.Delivery.Functions = nil })
		a.createOrders()
		m := newHandMirror(a, b)
		add := func(s *consumerSite, name string) {
			s.addQueue(name)
			s.addDelivery(name)
			w.check(s.broker().CreateConsumerGroup(w.ctx, "orders", name, stream.From{Kind: stream.Latest}))
		}
		add(a, "taken")
		add(a, "follows")
		add(b, "taken")
		id := a.addTrigger("absent", nil)
		lines := a.putLines("line")
		m.copyRecords("")
		a.wantQueue("taken", lines)
		w.check(queue.New(a.client, "follows").Ack(w.ctx, a.wantQueue("follows", lines)...))
		time.Sleep(10 * time.Second)
		lacking := []string{"queue taken", "delivery stream taken", "consumer group taken", "function absent"}
		m.apply(lacking...)

		versions := func() string {
			groups, _, err := b.broker().ConsumerGroups(w.ctx, "orders", "", 100)
			w.check(err)
			return fmt.Sprint(groups, b.snapshot(), b.broker().LocalDocument("queue/definition/000000000000/us-east-1/follows").Version)
		}
		before := versions()
		if m.apply(lacking...); versions() != before {
			t.Error("an unchanged snapshot has changed the standby")
		}

		w.check(queue.New(a.client, "follows").Delete(w.ctx))
		w.check(errOf(queue.Create(w.ctx, a.client, "follows", queue.Spec{Stream: "orders", From: new(client.Horizon())})))
		w.check(a.client.UpdateDelivery(w.ctx, "follows", 1, client.Bucket{Name: "elsewhere", BufferMiB: 1}))
		w.check(a.client.TagDelivery(w.ctx, "follows", map[string]string{"team": "data"}))
		w.check(b.client.UpdateDelivery(w.ctx, "follows", 1, client.Bucket{Name: "local", BufferMiB: 1}))
		m.apply(lacking...)
		d, err := b.client.DescribeDelivery(w.ctx, "follows")
		tags, tagsErr := b.client.DeliveryTags(w.ctx, "follows")
		stats, statsErr := queue.New(b.client, "follows").Stats(w.ctx)
		if w.check(errors.Join(err, tagsErr, statsErr)); d.Bucket.Name != "elsewhere" || d.Paused == "" || tags["team"] != "data" || stats.Backlog < 12 || stats.Acknowledged != 0 {
			t.Errorf("the standby has %+v with %v, and %+v", d, tags, stats)
		}

		for _, name := range []string{"taken", "follows"} {
			w.check(errors.Join(queue.New(a.client, name).Delete(w.ctx), a.client.DeleteDelivery(w.ctx, name), a.client.DeleteGroup(w.ctx, "orders", name, false)))
		}
		a.callAWS(awscall.Call{API: "lambda", Operation: "DeleteEventSourceMapping", Params: url.Values{"UUID": {id}}}, nil)
		m.apply()
		w.wantError(standby.New(b.env).CheckRemove(w.ctx, "orders", a.snapshot()), stream.CodeInUse, ": consumer group taken, delivery stream taken, queue taken;")
		b.wantQueue("taken", lines)
		w.check(sameLines(deliveredAt("taken", b), lines))
	})
}

func TestStandbyGainsNoRightsInAnotherAccountAndRegion(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.consumerSite(1, strictIn("111111111111", "eu-west-1")), w.consumerSite(1, strictIn("222222222222", "eu-north-1"))
		addRole := func(s *consumerSite, name string) {
			const trust = `{"Statement":{"Effect":"Allow","Action":"sts:AssumeRole","Principal":{"Service":"firehose.amazonaws.com"}}}`
			s.callAWS(awscall.Call{API: "iam", Operation: "CreateRole", Params: url.Values{"RoleName": {name}, "AssumeRolePolicyDocument": {trust}}}, nil)
			s.callAWS(awscall.Call{API: "iam", Operation: "PutRolePolicy", Params: url.Values{"RoleName": {name}, "PolicyName": {"all"}, "PolicyDocument": {allowEverything}}}, nil)
		}
		a.createOrders()
		m := newHandMirror(a, b)
		for _, name := range []string{"lake", "roleless"} {
			addRole(a, name)
			a.callAWS(awscall.Call{API: "Firehose_20150804", Operation: "CreateDeliveryStream", Input: fmt.Appendf(nil, `{
				"DeliveryStreamName": %q, "DeliveryStreamType": "KinesisStreamAsSource",
				"KinesisStreamSourceConfiguration": {"KinesisStreamARN": %q, "RoleARN": %[3]q},
				"ExtendedS3DestinationConfiguration": {"BucketARN": "arn:aws:s3:::lake", "RoleARN": %[3]q, "BufferingHints": {"IntervalInSeconds": 1, "SizeInMBs": 1}}
			}`, name, a.env.Home.ARN("orders"), "arn:aws:iam::111111111111:role/"+name)}, nil)
		}
		id := a.addTrigger("count", nil)
		a.addTrigger("keyless", nil)
		a.addQueue("jobs")
		const there, here = "arn:aws:kinesis:eu-west-1:111111111111:queue/jobs", "arn:aws:kinesis:eu-north-1:222222222222:queue/jobs"
		a.callAWS(awscall.Call{API: "Kinesis_20131202", Operation: "PutResourcePolicy", Input: map[string]string{
			"ResourceARN": there, "Policy": `{"Statement":{"Effect":"Deny","Principal":"*","Action":"kinesis:DeleteQueue","Resource":"` + there + `"}}`,
		}}, nil)

		const role = "role arn:aws:iam::222222222222:role/"
		m.apply(role+"lake", role+"roleless", "rights of trigger count", "rights of trigger keyless")
		addRole(b, "lake")
		b.callAWS(awscall.Call{API: "lambda", Operation: "UpdateEventSourceMapping", Params: url.Values{"UUID": {id}}, Input: map[string]any{"Enabled": true}}, nil)
		m.apply(role+"roleless", "rights of trigger keyless")
		m.promote()
		w.awaitConsumed([]*consumerSite{b}, b.putLines("line"))
		time.Sleep(10 * time.Second)
		w.check(sameLines(append(invokedAt("keyless", b), deliveredAt("roleless", b)...)))
		var got struct{ Policy string }
		if b.callAWS(awscall.Call{API: "Kinesis_20131202", Operation: "GetResourcePolicy", Input: map[string]string{"ResourceARN": here}}, &got); !strings.Contains(got.Policy, here) {
			t.Errorf("the queue's policy is %s", got.Policy)
		}
	})
}

func TestStandbyWaitsAfterARestoreAndGetsItsSecretsBack(t *testing.T) {
	dir, backups := filepath.Join(t.TempDir(), "data"), backup.Dir(t.TempDir())
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.consumerSite(1), w.consumerSite(1)
		a.createOrders()
		m := newHandMirror(a, b)
		a.addQueue("jobs")
		a.addTrigger("count", nil)
		a.callAWS(awscall.Call{API: "Kinesis_20131202", Operation: "CreateChannel", Input: fmt.Appendf(nil, `{
			"ChannelName": "lake", "ServiceExecutionRoleARN": "arn:aws:iam::000000000000:role/r",
			"StreamConfigurationList": [{"StreamARN": %q, "RecordConfiguration": {"RecordFormatType": "STRING"}}],
			"S3DestinationConfiguration": {"StorageConfiguration": {"BucketARN": "arn:aws:s3:::lake", "ExpectedBucketOwner": "000000000000", "CompressionType": "NONE"}}
		}`, a.env.Home.ARN("orders"))}, nil)
		w.check(a.client.CreateDeliveryTo(w.ctx, "hook", "orders", `{"HttpEndpointDestinationConfiguration": {
			"EndpointConfiguration": {"Url": "https://127.0.0.1:1/never-called", "AccessKey": "the-password"},
			"S3Configuration": {"BucketARN": "arn:aws:s3:::lake", "RoleARN": "arn:aws:iam::000000000000:role/r"}}}`))
		w.check(a.client.PauseDelivery(w.ctx, "hook"))
		m.apply()
		first := a.putLines("first")
		m.copyRecords("")
		manifest, err := backup.Take(w.ctx, backup.Cluster{Calls: b.client.Backups()}, backups, backup.Options{Random: rand.Reader, Now: w.now, Program: "test"})
		w.check(err)
		b.kill()
		w.check(errOf(restore.Run(w.ctx, restore.Config{From: backups, Manifest: manifest, Dir: dir, Random: rand.Reader, Now: w.now})))

		c := w.consumerSite(1, func(cfg *node.Config) { cfg.FS, cfg.DataDir = nil, dir })
		w.check(errOf(c.broker().Cluster().Health().Resume(w.ctx, false)))
		time.Sleep(10 * time.Second)
		c.wantQueuePaused("jobs", "standby")
		w.awaitConsumed([]*consumerSite{c})
		hasSecret := func() bool { return strings.Contains(string(c.snapshot()), "the-password") }
		if m.to = c; hasSecret() {
			t.Error("the backup has the password")
		}
		if m.apply(); !hasSecret() {
			t.Error("the password has not returned")
		}
		a.kill()
		m.promote()
		second := c.putLines("second")
		c.wantQueue("jobs", first, second)
		time.Sleep(5*time.Minute + 10*time.Second) // the channel's buffer
		w.check(errors.Join(sameLines(invokedAt("count", c), second), sameLines(deliveredAt("lake", c), first, second)))
	})
}

func TestLocalConsumersReadACopy(t *testing.T) {
	for _, foreign := range []bool{false, true} {
		simulate(t, func(t *testing.T, w *world) {
			s := w.consumerSite(1)
			c := testbroker.NewCopy(t, s.broker(), "orders", 4, foreign, func(s *mirror.Stream) { s.OnDemand = true })
			past := w.now().Add(-time.Hour).Truncate(time.Minute)
			fill := func(prefix string, at time.Time) (lines []string) {
				for shard := range uint32(4) {
					lines = append(lines, fmt.Sprint(prefix, shard))
					c.Append(shard, at.UnixMilli(), lines[shard]+"\n")
				}
				return lines
			}
			closedWindows := func() int {
				time.Sleep(5 * time.Second)
				return len(slices.DeleteFunc(s.out.eventsOf("count"), func(e triggerEvent) bool { return !e.IsFinalInvokeForWindow }))
			}
			first := fill("first", past)
			latest := s.addQueue("latest")
			w.check(errOf(queue.Create(w.ctx, s.client, "timed", queue.Spec{Stream: "orders", From: new(client.AtTime(past.Add(30 * time.Minute)))})))
			s.addTrigger("count", map[string]any{"StartingPosition": "TRIM_HORIZON", "TumblingWindowInSeconds": 60})
			s.addDelivery("lake")
			s.wantQueue("timed")
			if n := closedWindows(); n != 0 {
				t.Errorf("%d windows closed before their records were copied", n)
			}
			if number := s.out.eventsOf("count")[0].Records[0].Kinesis.SequenceNumber; foreign != (len(number) == len(testbroker.ForeignNumber(0, 1))) {
				t.Errorf("an event has the sequence number %s", number)
			}
			second := fill("second", past.Add(time.Second))
			if c.Complete(past.Add(2 * time.Minute).UnixMilli()); closedWindows() != 4 {
				t.Error("want one window for each shard")
			}
			w.check(latest.Release(w.ctx, s.wantQueue("latest", second)...))
			third := fill("third", w.now())
			c.Split(0, 4)
			c.Promote()
			s.addQueue("promoted")
			own := s.putLines("own")
			s.wantQueue("latest", second, third, own)
			s.wantQueue("timed", third, own)
			s.wantQueue("promoted", own)
			w.await("each record is processed once", func() error {
				return errors.Join(sameLines(invokedAt("count", s), first, second, third, own), sameLines(deliveredAt("lake", s), third, own))
			})
		})
	}
}
