package nodetest

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/secrets"
	"github.com/runnel-io/runnel/internal/testkit/awsmodel"
	"github.com/runnel-io/runnel/node"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// modelSource is a model of AWS on the simulated network, with the stream "s".
type modelSource struct {
	*awsmodel.Service
	stream *awsmodel.Stream
	spec   *runnelv1.MirrorSpec
}

func (w *world) modelSource(options awsmodel.Options, shards int) *modelSource {
	m, host := &modelSource{Service: awsmodel.New(options)}, w.fabric.AddHost()
	listener, err := host.Listen(httpPort)
	w.check(err)
	server := &http.Server{Handler: m.Service}
	go func() { _ = server.Serve(listener) }()
	w.t.Cleanup(func() { _ = server.Close() })
	m.Ago(100 * time.Hour)
	m.stream = m.CreateStream("s", shards)
	m.Ago(0)
	m.spec = &runnelv1.MirrorSpec{From: "http://" + host.Addr(httpPort), Streams: []string{"s"}}
	return m
}

// fill puts records at even intervals over a period that has ended some time ago.
func (m *modelSource) fill(records, bytes int, period, ago time.Duration) (all []awsmodel.Record) {
	defer m.Ago(0)
	data := make([]byte, bytes)
	for i := range records {
		m.Ago(ago + period/time.Duration(records)*time.Duration(records-i))
		all = append(all, m.stream.Put(fmt.Sprint("key-", i), data))
	}
	return all
}

// lease gives the table "app" a checkpoint, and adds the table to the spec.
func (m *modelSource) lease(shard int, checkpoint string) {
	m.PutItems("app", awsmodel.Lease(awsmodel.ShardID(shard), checkpoint))
	m.spec.LeaseTables = []string{"app"}
}

// keepPutting puts a record at intervals until stop is called.
func (m *modelSource) keepPutting(bytes int, interval time.Duration) (stop func()) {
	var producer sync.WaitGroup
	done, data := make(chan struct{}), make([]byte, bytes)
	producer.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(interval):
				m.stream.Put("live", data)
			}
		}
	})
	return func() {
		close(done)
		producer.Wait()
	}
}

type findings []*runnelv1.CheckMirrorResponse

func receiveAll[T any](w *world, call interface{ Recv() (T, error) }, err error) (all []T) {
	w.t.Helper()
	for err == nil {
		var one T
		if one, err = call.Recv(); err == nil {
			all = append(all, one)
		}
	}
	if !errors.Is(err, io.EOF) {
		w.t.Fatal(err)
	}
	return all
}

func (s *site) checkMirror(spec *runnelv1.MirrorSpec) findings {
	s.t.Helper()
	call, err := s.client.MirrorChecks().CheckMirror(s.ctx, &runnelv1.CheckMirrorRequest{Spec: spec})
	return receiveAll(s.world, call, err)
}

// with returns the findings with a result, such as "FAILED", as lines.
func (all findings) with(result string) (text string) {
	for _, f := range all {
		if f.GetResult().String() == "RESULT_"+result {
			text += fmt.Sprintf("%s: %s (%s)\n", f.GetCheck(), f.GetDetail(), f.GetRemedy())
		}
	}
	return text
}

func (all findings) estimate() *runnelv1.CheckMirrorResponse_Estimate {
	return all[len(all)-1].GetEstimate()
}

func TestCheckPassesAnyKinesisAndOnlyReads(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		b := w.site(1)
		for range 6 {
			options := awsmodel.Wild(w.rng.Uint64())
			aws := w.modelSource(options, 2)
			expired := aws.fill(5, 10, time.Hour, 30*time.Hour)[0]
			aws.fill(100, 10, time.Hour, 2*time.Hour)
			aws.stream.Split(1 - expired.Shard)
			for _, r := range aws.fill(100, 10, time.Hour, 0) {
				aws.lease(r.Shard, r.Number)
			}
			aws.lease(expired.Shard, expired.Number)
			aws.spec.FanOut, aws.spec.Streams = true, []string{"s*"}
			found := b.checkMirror(aws.spec)
			if text := found.with("FAILED"); text != "" || !strings.Contains(found.with("UNTESTED"), "RegisterStreamConsumer") {
				t.Fatalf("%+v: %s%s", options, text, found.with("UNTESTED"))
			}
			want := []string{
				"DescribeStreamConsumer", "DescribeStreamSummary", "GET /_mirror", "GetRecords", "GetResourcePolicy", "GetShardIterator",
				"ListShards", "ListStreamConsumers", "ListStreams", "ListTagsForStream", "Scan",
			}
			if got := slices.Sorted(maps.Keys(aws.Calls())); !slices.Equal(got, want) {
				t.Fatalf("the source has been called with %v", got)
			}
		}
		mirrors, err := b.client.Mirrors().ListMirrors(w.ctx, &runnelv1.ListMirrorsRequest{})
		if tables := b.onAppTable("ListTables", ""); err != nil || len(mirrors.GetMirrors()) > 0 || b.broker().Exists("s") || strings.Contains(tables, "app") {
			t.Errorf("the check has left something: %v, %s, %v", mirrors, tables, err)
		}
	})
}

func TestCheckNamesEachMissingRight(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		b, aws := w.site(1), w.modelSource(awsmodel.Options{}, 1)
		aws.lease(0, aws.fill(3, 10, time.Hour, 0)[0].Number)
		aws.spec.FanOut, aws.spec.Streams = true, []string{"s*"}
		for _, action := range strings.Fields(`kinesis:ListStreams kinesis:DescribeStreamSummary kinesis:ListShards kinesis:ListTagsForStream kinesis:GetResourcePolicy
			kinesis:ListStreamConsumers kinesis:GetShardIterator kinesis:GetRecords kinesis:DescribeStreamConsumer dynamodb:Scan`) {
			_, operation, _ := strings.Cut(action, ":")
			aws.Reply(operation, awsmodel.Failure("AccessDenied"))
			if got := b.checkMirror(aws.spec).with("FAILED"); strings.Count(got, "\n") != 1 || !strings.Contains(got, "Allow "+action+" ") {
				t.Errorf("without %s: %s", action, got)
			}
			aws.Reply(operation, "")
		}
		aws.Reply("GetRecords", awsmodel.Failure("KMSAccessDenied"))
		aws.Reply("ListTagsForStream", awsmodel.Failure("AccessDenied"))
		if got := b.checkMirror(aws.spec).with("FAILED"); !strings.Contains(got, "kms:Decrypt") || !strings.Contains(got, "kinesis:ListTagsForStream") {
			t.Errorf("without two rights: %s", got)
		}
	})
}

func TestCheckFindsWhatIsBroken(t *testing.T) {
	type object = awsmodel.Object
	editRecords := func(edit func(page []object)) func(*modelSource, []awsmodel.Record) {
		return func(m *modelSource, _ []awsmodel.Record) {
			m.Edit("GetRecords", func(response object) {
				if page := response["Records"].([]object); len(page) > 0 {
					edit(page)
				}
			})
		}
	}
	editSummary := func(member string, value func() any) func(*modelSource, []awsmodel.Record) {
		return func(m *modelSource, _ []awsmodel.Record) {
			m.Edit("DescribeStreamSummary", func(r object) { r["StreamDescriptionSummary"].(object)[member] = value() })
		}
	}
	var reads int
	cases := []struct {
		result, finding string
		options         awsmodel.Options
		spoil           func(*modelSource, []awsmodel.Record)
	}{
		{result: "FAILED", finding: "numbers: in shardId", spoil: editRecords(slices.Reverse)},
		{result: "FAILED", finding: "invalid sequence number", spoil: editRecords(func(page []object) { page[0]["SequenceNumber"] = "0x1" })},
		{result: "FAILED", finding: "outside the range", spoil: editRecords(func(page []object) { page[0]["SequenceNumber"] = "0" })},
		{result: "FAILED", finding: "arrival-times:", spoil: editRecords(func(page []object) { delete(page[0], "ApproximateArrivalTimestamp") })},
		{result: "FAILED", finding: "size limits", spoil: editRecords(func(page []object) { page[0]["PartitionKey"] = strings.Repeat("k", 300) })},
		{result: "FAILED", finding: "encryption:", spoil: editRecords(func(page []object) { page[0]["EncryptionType"] = "KMS" })},
		{result: "FAILED", finding: "resume:", spoil: editRecords(func(page []object) {
			reads++
			page[0]["PartitionKey"] = fmt.Sprint(reads)
		})},
		{result: "FAILED", finding: "encryption:", spoil: editSummary("EncryptionType", func() any { return "KMS" })},
		{result: "FAILED", finding: "identity:", spoil: func(m *modelSource, _ []awsmodel.Record) {
			changeAt := time.Now().Add(2 * time.Second)
			editSummary("StreamCreationTimestamp", func() any { return 1000 + max(time.Now().Compare(changeAt), 0) })(m, nil)
		}},
		{result: "FAILED", finding: "listed as closed", spoil: func(m *modelSource, _ []awsmodel.Record) {
			m.stream.Split(0)
			var iterator any
			m.Edit("GetShardIterator", func(r object) { iterator = r["ShardIterator"] })
			m.Edit("GetRecords", func(r object) {
				if r["NextShardIterator"] == nil {
					r["NextShardIterator"] = iterator
				}
			})
		}},
		{result: "FAILED", finding: "listed as open", spoil: func(m *modelSource, _ []awsmodel.Record) {
			m.Edit("GetRecords", func(r object) { delete(r, "NextShardIterator") })
		}},
		{result: "FAILED", finding: "lineage:", spoil: func(m *modelSource, _ []awsmodel.Record) {
			m.stream.Split(0)
			m.Edit("ListShards", func(r object) { r["Shards"] = r["Shards"].([]object)[:2] })
		}},
		{result: "FAILED", finding: "caught-up:", options: awsmodel.Options{FirstEmptyPages: 1}, spoil: func(m *modelSource, _ []awsmodel.Record) {
			m.Edit("GetRecords", func(r object) { r["MillisBehindLatest"] = 0 })
		}},
		{result: "WARNING", finding: "clock:", options: awsmodel.Options{Now: func() time.Time { return time.Now().Add(20 * time.Second) }}},
		{result: "FAILED", finding: "has no stream", spoil: func(m *modelSource, _ []awsmodel.Record) { m.DeleteStream("s") }},
		{result: "FAILED", finding: "is rejected by the source", spoil: func(m *modelSource, _ []awsmodel.Record) { m.lease(0, strings.Repeat("9", 129)) }},
		{result: "FAILED", finding: "not the number of a record", spoil: func(m *modelSource, _ []awsmodel.Record) { m.lease(0, m.stream.Shards()[0].Continuations[3]) }},
		{result: "FAILED", finding: "is for an open shard", spoil: func(m *modelSource, _ []awsmodel.Record) { m.lease(0, "SHARD_END") }},
		{result: "FAILED", finding: "does not have", spoil: func(m *modelSource, r []awsmodel.Record) { m.lease(7, r[0].Number) }},
		{result: "UNTESTED", finding: "shard-end:"},
		{result: "PASSED", finding: "accepts each checkpoint", spoil: func(m *modelSource, r []awsmodel.Record) { m.lease(0, r[3].Number) }},
	}
	simulate(t, func(t *testing.T, w *world) {
		b := w.site(1)
		for _, c := range cases {
			aws := w.modelSource(c.options, 1)
			if records := aws.fill(30, 10, time.Hour, 0); c.spoil != nil {
				c.spoil(aws, records)
			}
			found := b.checkMirror(aws.spec)
			if !strings.Contains(found.with(c.result), c.finding) || c.result != "FAILED" && found.with("FAILED") != "" {
				t.Errorf("want %s %q, got\n%s%s", c.result, c.finding, found.with("FAILED"), found.with("WARNING"))
			}
		}
		aws := w.modelSource(awsmodel.Options{}, 1)
		aws.lease(0, "LATEST")
		b.createStream("s", 1)
		b.createAppTable()
		if got := b.checkMirror(aws.spec).with("FAILED"); !strings.Contains(got, "stream s already exists") || !strings.Contains(got, "a table of that name") {
			t.Errorf("with both names taken: %s", got)
		}
	})
}

func wantAbout(t *testing.T, what string, got, want, tolerance float64) {
	t.Helper()
	if got < want*(1-tolerance) || got > want*(1+tolerance) {
		t.Errorf("%s: the estimate is %.0f, and the truth %.0f", what, got, want)
	}
}

func TestCheckEstimatesTheCopy(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		b, aws := w.site(1), w.modelSource(awsmodel.Options{Quotas: true, Numbers: awsmodel.Published}, 1)
		aws.fill(2000, 2000, 20*time.Hour, 3*time.Hour)
		aws.fill(3000, 2000, time.Hour, 2*time.Hour)
		aws.stream.Split(0)
		aws.spec.ReadShare = 0.1
		estimate := b.checkMirror(aws.spec).estimate()
		if largest := aws.LargestRead(); largest > 450<<10 {
			t.Errorf("one read has taken %d bytes", largest)
		}
		begun := time.Now()
		w.check(b.tryMirror("m", aws.spec))
		m := b.awaitStatus("m", "the copy has caught up", func(m *runnelv1.Mirror) bool { return m.GetProgress().GetCaughtUp() })
		wantAbout(t, "milliseconds", float64(estimate.GetDurationMs()), float64(time.Since(begun).Milliseconds()), 0.25)
		wantAbout(t, "records", float64(estimate.GetRecords()), float64(m.GetProgress().GetCopiedRecords()), 0.25)
		wantAbout(t, "bytes on disk", float64(estimate.GetDiskBytes()), 5000*2100, 0.25)
	})
}

func TestCheckSeesThatACopyWouldNeverCatchUp(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		b, aws := w.site(1), w.modelSource(awsmodel.Options{}, 1)
		aws.fill(1200, 15<<10, 2*time.Minute, 0) // 150 KiB/s
		defer aws.keepPutting(15<<10, 100*time.Millisecond)()
		aws.spec.ReadShare = 0.05
		if found := b.checkMirror(aws.spec); !strings.Contains(found.with("FAILED"), "never catch up") || found.estimate().GetDurationMs() != -1 {
			t.Errorf("at 100 KiB/s: %v, %s", found.estimate(), found.with("FAILED"))
		}
		aws.spec.FanOut = true
		if got := b.checkMirror(aws.spec).with("FAILED"); got != "" {
			t.Errorf("with fan-out: %s", got)
		}
		aws.spec.FanOut, aws.spec.ReadShare = false, 0.5
		if found := b.checkMirror(aws.spec); found.with("FAILED") != "" || !strings.Contains(found.with("PASSED"), "caught-up") {
			t.Errorf("at 1 MiB/s: %s%s", found.with("FAILED"), found.with("UNTESTED"))
		}
	})
}

func TestCheckWarnsOfLateRecords(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		b, aws := w.site(1), w.modelSource(awsmodel.Options{Disorder: time.Minute}, 1)
		defer aws.keepPutting(10, 100*time.Millisecond)()
		time.Sleep(time.Second)
		if found := b.checkMirror(aws.spec); found.with("FAILED") != "" || !strings.Contains(found.with("WARNING"), "--quiet-for") {
			t.Errorf("%s%s", found.with("FAILED"), found.with("WARNING"))
		}
	})
}

func TestCheckOfManyShardsEndsInTime(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		b, aws := w.site(1), w.modelSource(awsmodel.Options{}, 500)
		aws.fill(2000, 10, time.Hour, 0)
		aws.spec.ReadShare = 0.05
		begun := time.Now()
		found := b.checkMirror(aws.spec)
		if took := time.Since(begun); took > 6*time.Minute || !strings.Contains(found.with("UNTESTED"), "of its 500 shards") || !strings.Contains(found.with("UNSPECIFIED"), "sampled") {
			t.Errorf("after %v: %s", took, found.with("UNTESTED"))
		}
		wantAbout(t, "records", float64(found.estimate().GetRecords()), 2000, 0.3)
	})
}

func TestCheckNamesTheMissingRightsAtARunnel(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		dir := t.TempDir()
		opened, err := secrets.Open(dir)
		w.check(err)
		a, b := w.site(1), w.site(1, func(cfg *node.Config) { cfg.Delivery.Secrets = opened })
		a.createStream("s", 1)
		actions := []string{"kinesis:ListStreams", "kinesis:DescribeStream", "kinesis:ListStreamConsumers", "kinesis:GetRecords", "runnel:MirrorStream", "runnel:GetStandby"}
		for i, action := range actions {
			key, err := a.client.CreateKey(w.ctx, client.KeySpec{User: "ann", Policies: []string{`{"Version":"2012-10-17","Statement":[
				{"Effect":"Allow","Action":"*","Resource":"*"}, {"Effect":"Deny","Action":"` + action + `","Resource":"*"}]}`}})
			w.check(err)
			w.check(os.WriteFile(filepath.Join(dir, fmt.Sprint("key", i)), fmt.Appendf(nil, `{"id": %q, "secret": %q}`, key.ID, key.Secret), 0o600))
		}
		a.restartWith(func(cfg *node.Config) { cfg.Auth, cfg.NoLocalOperators = auth.Strict, true })
		for i, action := range actions {
			found, result := b.checkMirror(&runnelv1.MirrorSpec{From: a.grpcAddr(), Streams: []string{"s"}, Secret: fmt.Sprint("key", i)}), "FAILED"
			if action == "runnel:GetStandby" {
				result = "WARNING"
			}
			if !strings.Contains(found.with(result), action) {
				t.Errorf("without %s: %s%s", action, found.with("FAILED"), found.with("WARNING"))
			}
		}
	})
}

func TestCheckOfARunnel(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(3)
		a.createStream("s", 1)
		a.put("s", 99)
		a.createAppTable()
		a.work(a.putLast())
		spec := &runnelv1.MirrorSpec{From: a.grpcAddr(), Streams: []string{"s"}, LeaseTables: []string{"app"}, LeaseEndpoint: a.httpURL()}
		found := b.checkMirror(spec)
		if passed := found.with("PASSED"); found.with("FAILED") != "" || found.estimate().GetRecords() != 100 || !strings.Contains(passed, "standby") || !strings.Contains(passed, "each checkpoint") {
			t.Errorf("%v: %s%s", found.estimate(), found.with("FAILED"), passed)
		}
		if e := found.estimate(); e.GetDiskBytes() != 3*(e.GetBytes()+100*20) {
			t.Errorf("for three replicas: %v", e)
		}
		a.put("s", 1) // it has not been stopped
		if got := a.checkMirror(spec).with("FAILED"); !strings.Contains(got, "loop") {
			t.Errorf("of itself: %s", got)
		}
	})
}
