package service_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/packing"
	"github.com/runnel-io/runnel/node"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/internal/shardscan"
)

func aggregate(key string, data ...string) string {
	var records []client.Record
	for _, d := range data {
		records = append(records, client.Record{PartitionKey: key, Data: []byte(d)})
	}
	return string(packing.Join(records))
}

func TestPagesHaveEveryRecordOnceInBothDirections(t *testing.T) {
	n, random := startBrowseNode(t, 40), rand.New(rand.NewPCG(1, 2))
	n.create("other", 3)
	var want []string
	for round := range 120 {
		data := numbered(fmt.Sprint(round, "-"), 1+random.IntN(30))
		switch random.IntN(4) {
		case 0:
			n.put("s", "", data...)
		case 1:
			data[0] += strings.Repeat(".", 6000)
			n.put("s", "hot", data...)
		case 2:
			n.put("s", "hot", aggregate("inner", data...))
		case 3: // leaves gaps between positions
			n.put("other", "", numbered("x", random.IntN(3000))...)
			data = nil
		}
		if want = append(want, data...); round == 60 {
			_, err := n.Broker().UpdateShardCount(t.Context(), "s", 20)
			n.must(err)
		}
	}
	forward := n.all(&request{Stream: "s", Start: &atTime{}, Limit: 10_000})
	equal(t, "all records", sorted(dataOf(forward)), sorted(want))
	if !slices.IsSortedFunc(forward, func(a, b *record) int { return cmp.Compare(a.ArrivedMs, b.ArrivedMs) }) {
		t.Error("the records are not in order of arrival")
	}
	for _, limit := range []uint32{17, 400} {
		equal(t, "forward", dataOf(n.all(&request{Stream: "s", Start: &atTime{}, Limit: limit})), dataOf(forward))
		backward := dataOf(n.all(&request{Stream: "s", Limit: limit}))
		slices.Reverse(backward)
		equal(t, "backward", backward, dataOf(forward))
		n.Stop() // so that the next round reads the store and not the cache
		n.Restart()
		n.connect()
	}

	middle := forward[len(forward)/2]
	except := func(drop func(*record) bool) []string { return dataOf(slices.DeleteFunc(slices.Clone(forward), drop)) }
	equal(t, "from a time", dataOf(n.all(&request{Stream: "s", Start: &atTime{TimestampMs: middle.ArrivedMs}})),
		except(func(r *record) bool { return r.ArrivedMs < middle.ArrivedMs }))
	equal(t, "from a sequence number", dataOf(n.all(&request{Stream: "s", Start: &atNumber{Sequence: middle.Sequence}})),
		except(func(r *record) bool { return r.Shard != middle.Shard || r.Sequence < middle.Sequence }))
	equal(t, "one shard", dataOf(n.all(&request{Stream: "s", Start: &atTime{}, Shard: middle.Shard})),
		except(func(r *record) bool { return r.Shard != middle.Shard }))
}

func TestShardsThatExceedTheBufferAreReadAgain(t *testing.T) {
	n := startBrowseNode(t, 32)
	var want []string
	for _, d := range numbered("big", 24) {
		d += strings.Repeat(".", 600<<10)
		n.put("s", "", d)
		want = append(want, d[:8<<10])
	}
	equal(t, "forward", sorted(dataOf(n.all(&request{Stream: "s", Start: &atTime{}}))), sorted(want))
	equal(t, "backward", sorted(dataOf(n.all(&request{Stream: "s", Limit: 5}))), sorted(want))
}

func TestFiltersSeeUnpackedRecords(t *testing.T) {
	n := startBrowseNode(t, 1)
	one, two, three, four := `{"n":1}`, `{"n":2,"city":"Köln"}`, `{"n":3}`, `{"n":4,"pad":"`+strings.Repeat("x", 300)+`"}`
	n.put("s", "outer", one, gzipped(two), aggregate("inner", three, string(packing.Compress([]byte(four)))), "plain")
	for _, c := range []struct {
		filter *filter
		want   []string
		errors uint64
		output string
	}{
		{&filter{PartitionKey: "inner"}, []string{three, four}, 0, ""},
		{&filter{PartitionKey: "inn"}, nil, 0, ""},
		{&filter{Text: "KÖLN"}, []string{two}, 0, ""},
		{&filter{Text: "INN"}, []string{three, four}, 0, ""},
		{&filter{Jq: ".n % 2 == 0 # even"}, []string{two, four}, 1, ""},
		{&filter{Jq: "select(.n > 1)", PartitionKey: "outer"}, []string{two}, 1, ""},
		{&filter{Jq: "select(.city) | {city}"}, []string{two}, 1, `{"city":"Köln"}`},
		{&filter{Jq: ".[] == \"Köln\""}, []string{two}, 1, ""},
		{&filter{Jq: "def f: 1 + f; f", Text: one}, nil, 1, ""},
	} {
		r := n.page(&request{Stream: "s", Start: &atTime{}, Filter: c.filter})
		equal(t, c.filter.String(), dataOf(r.Records), c.want)
		if r.FilterErrors != c.errors || len(r.Records) > 0 && r.Records[0].JqOutput != c.output {
			t.Errorf("%v: got %v, want %d errors and the output %q", c.filter, r, c.errors, c.output)
		}
	}
}

func TestGetRecordReturnsWhatAPreviewOmits(t *testing.T) {
	n, long := startBrowseNode(t, 1), strings.Repeat("long", 100_000)
	stored := aggregate("inner", "first", gzipped(long))
	n.put("s", "k", gzipped(strings.Repeat("0", 11<<20)), gzipped("cut short")[:15], stored)
	records := n.all(&request{Stream: "s"})
	if r := records[0]; len(r.Data) != 8<<10 || int(r.Size) != len(long) || r.Compression != "gzip" || r.SubSequence != 1 || r.Aggregated != 2 {
		t.Errorf("the preview is %.300s", r)
	}
	if cut, huge := records[2].DecodeError, records[3].DecodeError; !strings.Contains(cut, "EOF") || !strings.Contains(huge, "more than 10 MiB") {
		t.Errorf("the decode errors are %q and %q", cut, huge)
	}
	for raw, want := range map[bool]string{false: long, true: stored} {
		r, err := n.GetRecord(t.Context(), &runnelv1.GetRecordRequest{Stream: "s", Sequence: records[0].Sequence, SubSequence: 1, Raw: raw})
		n.must(err)
		equal(t, "GetRecord", []string{string(r.Record.Data)}, []string{want})
	}
	if _, err := n.GetRecord(t.Context(), &runnelv1.GetRecordRequest{Stream: "s", Sequence: records[0].Sequence, SubSequence: 2}); status.Code(err) != codes.NotFound {
		t.Errorf("a sub-sequence number beyond the aggregate: %v", err)
	}
}

func TestTailResumesAcrossReshardAndRestart(t *testing.T) {
	n := startBrowseNode(t, 1)
	n.put("s", "", "too old", "backlog")
	call, err := n.BrowseRecords(t.Context(), &request{Stream: "s", Follow: true, Limit: 1})
	n.must(err)
	var last *response
	expect := func(want ...string) {
		t.Helper()
		var got []string
		for len(got) < len(want) {
			last, err = call.Recv()
			n.must(err)
			got = append(got, dataOf(last.Records)...)
		}
		equal(t, "the tail", sorted(got), sorted(want))
	}
	expect("backlog")
	_, err = n.Broker().UpdateShardCount(t.Context(), "s", 2)
	n.must(err)
	n.put("s", "", numbered("live", 50)...)
	expect(numbered("live", 50)...)

	n.Stop()
	for err == nil {
		_, err = call.Recv()
	}
	if status.Code(err) != codes.Unavailable {
		t.Errorf("the tail of a stopped node ended with %v", err)
	}
	n.Restart()
	n.connect()
	resume := func() {
		call, err = n.BrowseRecords(t.Context(), &request{Stream: "s", Follow: true, Start: &atToken{Token: last.FollowToken}})
		n.must(err)
	}
	n.put("s", "", numbered("missed", 50)...)
	resume()
	expect(numbered("missed", 50)...)

	flood := numbered("flood", 2000)
	n.put("s", "k", flood...)
	resume()
	expect(flood[1500:]...)
	if last.Skipped != 1500 {
		t.Errorf("the tail skipped %d records, want 1500", last.Skipped)
	}
	skipped := n.page(&request{Stream: "s", Start: &atToken{Token: last.PageToken}, Limit: 1500})
	equal(t, "the skipped records", sorted(dataOf(skipped.Records)), sorted(flood[:1500]))
}

func TestSnapshotsDuringPutsNeitherOverlapNorLeaveGaps(t *testing.T) {
	n, want := startBrowseNode(t, 300), numbered("", 6000)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for batch := range slices.Chunk(want, 100) {
			var records []broker.PutRecord
			for _, d := range batch {
				records = append(records, broker.PutRecord{PartitionKey: d, Data: []byte(d)})
			}
			if _, err := n.Broker().Put(t.Context(), "s", records); err != nil {
				t.Error(err)
			}
		}
	}()
	defer func() { <-done }()
	meta, _ := n.Broker().Cluster().Metadata().Stream("s")
	var got []string
	for at, last := (shardscan.Cursor{Stream: meta.ID, Shard: shardscan.AllShards}), false; !last; {
		select {
		case <-done:
			last = true
		default:
		}
		snapshot, err := shardscan.Take(t.Context(), n.Broker(), at)
		n.must(err)
		at = snapshot.End()
		for scanner := snapshot.Scan(at.Reversed()); ; {
			r, err := scanner.Next(t.Context())
			if n.must(err); r == nil {
				break
			}
			got = append(got, string(r.Data))
		}
	}
	equal(t, "all snapshots", sorted(got), sorted(want))
}

func TestTailCountsFailedDecompressionAsWork(t *testing.T) {
	n := startBrowseNode(t, 1)
	first := func(req *request) *response {
		call, err := n.BrowseRecords(t.Context(), req)
		n.must(err)
		r, err := call.Recv()
		n.must(err)
		return r
	}
	token := first(&request{Stream: "s", Follow: true, Filter: &filter{PartitionKey: "none"}}).FollowToken
	tooLarge := gzipped(strings.Repeat(" ", 11<<20))
	n.put("s", "k", tooLarge, tooLarge, tooLarge)
	if r := first(&request{Stream: "s", Follow: true, Start: &atToken{Token: token}}); r.Scanned != 1 || r.Skipped != 2 {
		t.Errorf("the tail examined %d records and skipped %d, want 1 and 2", r.Scanned, r.Skipped)
	}
}

func TestBadRequests(t *testing.T) {
	n := startBrowseNode(t, 2)
	n.create("other", 1)
	token := n.page(&request{Stream: "s", Start: &atTime{}}).PageToken
	for want, req := range map[string]*request{
		"not found":             {Stream: "missing"},
		"has no shard":          {Stream: "s", Shard: "shardId-000000000002"},
		"at most 10000":         {Stream: "s", Limit: 10_001},
		"not a sequence number": {Stream: "s", Start: &atNumber{Sequence: "12"}},
		"token is invalid":      {Stream: "s", Start: &atToken{Token: token[:9]}},
		"from another stream":   {Stream: "other", Start: &atToken{Token: token}},
		"leave the shard empty": {Stream: "s", Start: &atToken{Token: token}, Shard: "shardId-000000000001"},
		"follow starts":         {Stream: "s", Start: &atTime{}, Follow: true},
		"not valid jq":          {Stream: "s", Filter: &filter{Jq: "1) | (2"}},
		"at most 4096 bytes":    {Stream: "s", Filter: &filter{Text: strings.Repeat("x", 4097)}},
	} {
		if _, err := n.try(req); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestReadsAreAuditedButNotCountedAsConsumption(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "audit"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = file.Close() })
	n := startBrowseNode(t, 1, func(cfg *node.Config) { cfg.Audit = auth.NewAudit(file, func(err error) { t.Error(err) }) })
	const name = "111111111111/eu-west-1/s"
	n.create(name, 1)
	n.put(name, "k", "abroad")
	equal(t, "the home region", dataOf(n.all(&request{Stream: "s"})), nil)
	_, err = n.GetRecord(t.Context(), &runnelv1.GetRecordRequest{Stream: name, Sequence: n.all(&request{Stream: name})[0].Sequence})
	n.must(err)
	log, err := os.ReadFile(file.Name())
	n.must(err)
	if strings.Count(string(log), `"kinesis:GetRecords,kinesis:GetShardIterator","resource":"arn:aws:kinesis:eu-west-1:111111111111:stream/s"`) != 2 {
		t.Errorf("the audit log is %s", log)
	}
	for _, s := range n.Broker().ShardStats() {
		if s.OutRecords != 0 {
			t.Errorf("browsing changed a shard's statistics: %+v", s)
		}
	}
}

func TestTokenFormat(t *testing.T) {
	const want = "\x01" + `{"stream":7,"shard":-1,"backward":true,"sinceMs":5,"groups":{"1":{"at":90,"done":2,"records":40}}}`
	if c, err := shardscan.ParseToken([]byte(want)); err != nil || string(c.Token()) != want {
		t.Errorf("got %q, %v", c.Token(), err)
	}
}

// BenchmarkPage reads 100 of 200,000 records, or searches all of them.
func BenchmarkPage(b *testing.B) {
	for _, shards := range []int{4, 10_000} {
		n := startBrowseNode(b, shards)
		n.put("s", "", numbered("", 200_000)...)
		run := func(name string, req *request) {
			b.Run(fmt.Sprintf("shards=%d/%s", shards, name), func(b *testing.B) {
				for b.Loop() {
					if _, err := n.try(req); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
		run("newest", &request{Stream: "s"})
		run("older", &request{Stream: "s", Start: &atToken{Token: n.page(&request{Stream: "s"}).PageToken}})
		run("oldest", &request{Stream: "s", Start: &atTime{}})
		run("jq", &request{Stream: "s", Filter: &filter{Jq: ". < 0"}})
		n.Stop()
	}
}
