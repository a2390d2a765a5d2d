package broker

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// gate holds the reconciler at a point until it is opened.
type gate struct {
	at      string
	reached chan struct{}
	opened  chan struct{}
	once    sync.Once
}

func newGate(at string) *gate {
	return &gate{at: at, reached: make(chan struct{}), opened: make(chan struct{})}
}

func (g *gate) pass(point string) error {
	if point == g.at {
		g.once.Do(func() { close(g.reached) })
		<-g.opened
	}
	return nil
}

// hold begins a split and returns when the parent is closed and the map has not
// flipped.
func (n *node) hold(g *gate) {
	n.t.Helper()
	if err := n.SplitShard(testContext(n.t), "s", "0", stream.HashKey{Hi: 1 << 63}); err != nil {
		n.t.Fatal(err)
	}
	select {
	case <-g.reached:
	case <-testContext(n.t).Done():
		n.t.Fatalf("the reconciler does not come to %q", g.at)
	}
}

// A reader at the end of a closed shard whose children are not known yet is
// told to come again.
func TestReadingToTheEndDuringAReshard(t *testing.T) {
	g := newGate("reshard: closed")
	n := startNode(t, storage.NewCrashableMem(), Config{fault: g.pass})
	n.create("s", 1)
	n.put("s", "a", "1")
	token := n.iterator("s", 0, From{Kind: TrimHorizon})
	n.hold(g)
	records, last := n.readShard(token)
	if len(records) != 1 || last.NextToken == "" || len(last.Children) != 0 {
		t.Fatalf("%v %+v", records, last)
	}
	close(g.opened)
	n.active("s")
	if records, last = n.readShard(last.NextToken); len(records) != 0 || last.NextToken != "" || len(last.Children) != 2 {
		t.Fatalf("%v %+v", records, last)
	}
}

// The largest record passes a shard that has rested, though it is ten seconds' worth, and the
// next has to wait.
func TestTheLargestRecordPassesNowAndThen(t *testing.T) {
	var ahead atomic.Int64
	begun := time.Now()
	n := startNode(t, storage.NewCrashableMem(), Config{Quotas: true, Now: func() time.Time { return begun.Add(time.Duration(ahead.Load())) }})
	if err := n.CreateStream(testContext(t), StreamSpec{Name: "s", Shards: 1, MaxRecordKiB: stream.MaxRecordBytes >> 10}); err != nil {
		t.Fatal(err)
	}
	n.active("s")
	largest := []PutRecord{{PartitionKey: "k", Data: make([]byte, stream.MaxRecordBytes-1)}}
	for i, c := range []struct {
		after time.Duration
		want  stream.Code
	}{{0, 0}, {9 * time.Second, stream.CodeThroughputExceeded}, {2 * time.Second, 0}} {
		ahead.Add(int64(c.after))
		results, err := n.Put(testContext(t), "s", largest)
		if err != nil {
			t.Fatal(err)
		}
		if got := results[0].Err; (got == nil) != (c.want == 0) || got != nil && stream.CodeOf(got) != c.want {
			t.Errorf("record %d: %v", i, got)
		}
	}
}

func TestPutsThatAreRefusedWhole(t *testing.T) {
	n := startNode(t, storage.NewCrashableMem(), Config{})
	n.create("s", 1)
	many := make([]PutRecord, 501)
	for name, c := range map[string]struct {
		records []PutRecord
		code    stream.Code
		text    string
	}{
		"none":         {nil, stream.CodeValidation, "1 to 500 records"},
		"too many":     {many, stream.CodeValidation, "1 to 500 records"},
		"too large":    {[]PutRecord{{PartitionKey: "k"}, {PartitionKey: "k", Data: make([]byte, 1<<20)}}, stream.CodeValidation, "records.2.member.data"},
		"no key":       {[]PutRecord{{PartitionKey: "k"}, {}}, stream.CodeValidation, "Value null at 'records.2.member.partitionKey'"},
		"key too long": {[]PutRecord{{PartitionKey: strings.Repeat("k", 1025)}}, stream.CodeValidation, "256 characters"},
	} {
		_, err := n.Put(testContext(t), "s", c.records)
		if stream.CodeOf(err) != c.code || !strings.Contains(err.Error(), c.text) {
			t.Errorf("%s: %v", name, err)
		}
	}
	large := make([]PutRecord, 11)
	for i := range large {
		large[i] = PutRecord{PartitionKey: "k", Data: make([]byte, 1<<20-1)}
	}
	_, err := n.Put(testContext(t), "s", large)
	wantCode(t, err, stream.CodeInvalidArgument, "Records size exceeds 10 MB limit")
	if res, err := n.Put(testContext(t), "s", large[:10]); err != nil || res[9].Err != nil {
		t.Fatal(err)
	}
}

// Once the quota refuses a record, the later ones of its shard are refused too.
func TestWriteQuota(t *testing.T) {
	frozen := time.Now()
	var c clock
	n := startNode(t, storage.NewCrashableMem(), Config{Quotas: true, Now: func() time.Time { return frozen.Add(time.Duration(c.ahead.Load())) }})
	n.create("s", 1)
	records := make([]PutRecord, 400)
	for i := range records {
		records[i] = PutRecord{PartitionKey: "k", Data: []byte{1}}
	}
	for want := range []int{0, 0, 200} {
		results, err := n.Put(testContext(t), "s", records)
		if err != nil {
			t.Fatal(err)
		}
		refused := 0
		for _, r := range results {
			if r.Err != nil {
				refused++
				wantError(t, r.Err, stream.CodeThroughputExceeded, "Rate exceeded for shard shardId-000000000000 in stream s under account 000000000000.")
			} else if refused > 0 {
				t.Fatal("a record was stored after one of its shard was refused")
			}
		}
		if want == 2 && refused != 200 || want < 2 && refused != 0 {
			t.Fatalf("call %d: %d were refused", want, refused)
		}
	}
	c.advance(time.Second)
	n.put("s", "k", "v")
	for _, st := range n.ShardStats() {
		if st.WriteThrottles != 200 || st.InRecords != 1001 {
			t.Fatalf("%+v", st)
		}
	}
}

// A stream that is being deleted tells its writers and readers so.
func TestPutsToAStreamThatGoes(t *testing.T) {
	n := startNode(t, storage.NewCrashableMem(), Config{})
	n.create("s", 2)
	token := n.iterator("s", 0, From{Kind: TrimHorizon})
	w := newWriter(n, "s")
	testenv.Eventually(t, "a put", func() bool { return len(w.acknowledged()) > 0 })
	if err := n.Undo().DeleteAtOnce(testContext(t), "s"); err != nil {
		t.Fatal(err)
	}
	n.gone("s")
	refused := func() []error { w.mu.Lock(); defer w.mu.Unlock(); return slices.Clone(w.refuse) }
	testenv.Eventually(t, "a refusal", func() bool { return len(refused()) > 0 })
	for _, err := range refused() {
		wantError(t, err, stream.CodeNotFound, "Stream s under account 000000000000 not found.")
	}
	w.end()
	_, err := n.Read(testContext(t), token, 10)
	wantCode(t, err, stream.CodeNotFound, "does not exist")
	wantErased(n, 1)
}

// A full disk refuses what needs space, lets pass what gives it back, and
// recovers.
func TestAFullDisk(t *testing.T) {
	var free atomic.Int64
	free.Store(1 << 40)
	n := startNode(t, storage.NewCrashableMem(), Config{}, func(c *storage.Config) {
		c.ReserveBytes = 1 << 20
		c.FreeBytes = func(string) (uint64, uint64, error) { return uint64(free.Load()), 1 << 41, nil }
	})
	n.create("s", 1)
	n.create("old", 1)
	n.put("s", "k", "1")
	if err := n.AddKey(testContext(t), AccessKey{ID: "K", Secret: "s"}); err != nil {
		t.Fatal(err)
	}
	put := func() error {
		results, err := n.Put(testContext(t), "s", []PutRecord{{PartitionKey: "k", Data: []byte("2")}})
		if err == nil {
			err = results[0].Err
		}
		return err
	}
	free.Store(0)
	testenv.Eventually(t, "a refusal", func() bool { return put() != nil })
	wantCode(t, put(), stream.CodeDiskFull, "the disk is full")
	wantCode(t, n.CreateStream(testContext(t), StreamSpec{Name: "new", Shards: 1}), stream.CodeDiskFull, "the disk is full")
	wantCode(t, n.SetRetention(testContext(t), "s", 48, RetentionIncrease), stream.CodeDiskFull, "the disk is full")
	wantCode(t, n.AddKey(testContext(t), AccessKey{ID: "L", Secret: "s"}), stream.CodeDiskFull, "the disk is full")
	wantCode(t, n.SetDocument(testContext(t), "console/other", 0, []byte("{}")), stream.CodeDiskFull, "the disk is full")
	if err := n.SetDocument(testContext(t), "console/signed-out/K", 0, []byte("{}")); err != nil {
		t.Errorf("signing out with a full disk: %v", err)
	}
	if err := n.SetDocument(testContext(t), "cluster/expired-unread", 0, []byte("[]")); err != nil {
		t.Errorf("storing an alarm with a full disk: %v", err)
	}
	wantCode(t, n.ChangeKey(testContext(t), metadata.ChangeKey{ID: "K", Change: metadata.EnableKey}), stream.CodeDiskFull, "the disk is full")
	if _, err := n.Caps().SetStream(testContext(t), "s", func(c *caps.Cap) { c.Bytes, c.Expire = 1<<20, true }); err != nil {
		t.Errorf("cannot set a cap: %v", err)
	}
	for _, lockOut := range []metadata.KeyChange{metadata.DisableKey, metadata.ExpireKey, metadata.DeleteKey} {
		if err := n.ChangeKey(testContext(t), metadata.ChangeKey{ID: "K", Change: lockOut}); err != nil {
			t.Errorf("a key can not be locked out: %v", err)
		}
	}
	if records, _ := n.readShard(n.iterator("s", 0, From{Kind: TrimHorizon})); len(records) == 0 {
		t.Fatal("nothing is read from a full disk")
	}
	if err := n.DeleteStream(testContext(t), "old", false); err != nil {
		t.Fatal(err)
	}
	n.gone("old")
	testenv.Eventually(t, "the purge of the deleted stream", func() bool { return len(n.meta.Deleted()) == 0 })
	wantErased(n, 2)
	free.Store(1 << 40)
	testenv.Eventually(t, "a put", func() bool { return put() == nil })
}
