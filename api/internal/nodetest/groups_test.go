package nodetest

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/stream"
)

// reader is a member of a consumer group in its simplest form.
type reader struct {
	t      *testing.T
	c      *client.Client
	name   string
	start  client.From
	leases map[string]client.Lease
}

func (r *reader) beat() {
	r.t.Helper()
	h := client.Heartbeat{Group: "g", Member: r.name, Label: "test", Start: r.start}
	for _, l := range r.leases {
		h.Held = append(h.Held, l.HeldLease)
	}
	answer, err := r.c.Heartbeat(r.t.Context(), "s", h)
	if err != nil {
		r.t.Fatalf("heartbeat of %s: %v", r.name, err)
	}
	r.leases = map[string]client.Lease{}
	for _, l := range answer.Leases {
		r.leases[l.Shard] = l
	}
}

// read reads a leased shard to its end at the moment.
func (r *reader) read(shard string) (texts []string, next stream.Position, ended bool) {
	r.t.Helper()
	it, err := r.c.Iterator(r.t.Context(), "s", shard, r.leases[shard].From)
	for err == nil && it != "" {
		var b *client.Batch
		if b, it, err = r.c.Read(r.t.Context(), it, 100); err == nil {
			n := 0
			for rec := range b.Records() {
				texts, next, n = append(texts, string(rec.Data)), rec.Sequence.Position+1, n+1
			}
			if n == 0 {
				return texts, next, it == ""
			}
		}
	}
	if err != nil {
		r.t.Fatalf("read %s: %v", shard, err)
	}
	return texts, next, true
}

func (r *reader) save(m client.ShardCheckpoint) error {
	r.t.Helper()
	errs, err := r.c.Checkpoint(r.t.Context(), "s", "g", r.name, []client.ShardCheckpoint{m})
	if err != nil {
		r.t.Fatalf("checkpoint: %v", err)
	}
	return errs[0]
}

func (r *reader) shards() (names []string) {
	for s := range r.leases {
		names = append(names, s)
	}
	slices.Sort(names)
	return names
}

func fill(t *testing.T, c *client.Client, n int, prefix string) {
	t.Helper()
	for i := range n {
		if _, err := c.Put(t.Context(), "s", client.Record{PartitionKey: fmt.Sprint(i), Data: fmt.Appendf(nil, "%s%d", prefix, i)}); err != nil {
			t.Fatal(err)
		}
	}
}

func wantCode(t *testing.T, err error, code stream.Code) {
	t.Helper()
	if err == nil || stream.CodeOf(err) != code {
		t.Fatalf("%v, want %v", err, code)
	}
}

func newGroup(t *testing.T, shards int) *client.Client {
	c := testcluster.Start(t, broker.Config{DataGroups: 3}).Client(t)
	testcluster.Create(t, c, "s", shards)
	return c
}

func TestGroupShares(t *testing.T) {
	c := newGroup(t, 4)
	fill(t, c, 40, "a")
	a, b := &reader{t: t, c: c, name: "a"}, &reader{t: t, c: c, name: "b"}
	a.beat()
	if len(a.leases) != 4 {
		t.Fatalf("one member has %v of 4 shards", a.shards())
	}
	mine := a.leases
	b.beat()
	a.beat()
	b.beat()
	if len(a.leases) != 2 || len(b.leases) != 0 {
		t.Fatalf("before a has given anything back, a has %v, b %v", a.shards(), b.shards())
	}
	a.beat()
	b.beat()
	if len(a.leases) != 2 || len(b.leases) != 2 {
		t.Fatalf("a has %v, b %v", a.shards(), b.shards())
	}
	for shard, l := range a.leases {
		if l.Epoch != mine[shard].Epoch {
			t.Errorf("the lease of %s was renewed for nothing", shard)
		}
	}
	for shard := range b.leases {
		wantCode(t, a.save(client.ShardCheckpoint{HeldLease: mine[shard].HeldLease, Next: 1}), stream.CodeFenced)
		_, next, _ := b.read(shard)
		if err := b.save(client.ShardCheckpoint{HeldLease: b.leases[shard].HeldLease, Next: next, Note: []byte("note")}); err != nil {
			t.Fatal(err)
		}
		wantCode(t, b.save(client.ShardCheckpoint{HeldLease: b.leases[shard].HeldLease, Next: next - 1}), stream.CodeInvalidArgument)
	}
	if _, err := c.Heartbeat(t.Context(), "s", client.Heartbeat{Group: "g", Member: "b", Leave: true}); err != nil {
		t.Fatal(err)
	}
	a.beat()
	if len(a.leases) != 4 {
		t.Fatalf("after b has left a has %v", a.shards())
	}
	for shard := range b.leases {
		if texts, _, _ := a.read(shard); len(texts) != 0 || string(a.leases[shard].Note) != "note" {
			t.Errorf("a goes on in %s with %v, note %q", shard, texts, a.leases[shard].Note)
		}
	}
}

func TestGroupReadsParentsFirst(t *testing.T) {
	c := newGroup(t, 1)
	fill(t, c, 10, "parent")
	a := &reader{t: t, c: c, name: "a"}
	a.beat()
	for _, n := range []int{2, 4} {
		if _, err := c.UpdateShardCount(t.Context(), "s", n); err != nil {
			t.Fatal(err)
		}
		if _, err := c.WaitActive(t.Context(), "s"); err != nil {
			t.Fatal(err)
		}
	}
	fill(t, c, 10, "child")
	var texts []string
	for _, n := range []int{1, 2, 4} { // a generation after the other
		a.beat()
		if len(a.leases) != n {
			t.Fatalf("%v are to be read, want %d shards", a.shards(), n)
		}
		for _, shard := range a.shards() {
			some, next, ended := a.read(shard)
			texts = append(texts, some...)
			if ended != (n < 4) {
				t.Fatalf("%s has ended: %v", shard, ended)
			}
			if ended {
				done := client.ShardCheckpoint{HeldLease: a.leases[shard].HeldLease, Next: next, Finished: true}
				if err := a.save(done); err != nil {
					t.Fatal(err)
				}
				delete(a.leases, shard)
			}
		}
	}
	if len(texts) != 20 || texts[0] != "parent0" || texts[9] != "parent9" {
		t.Errorf("read %v", texts)
	}
}

func TestGroupBeginsWhereItIsTold(t *testing.T) {
	c := newGroup(t, 2)
	fill(t, c, 10, "old")
	a := &reader{t: t, c: c, name: "a", start: client.Latest()}
	a.beat()
	fill(t, c, 10, "new")
	count := func() (n int) {
		for _, shard := range a.shards() {
			texts, _, _ := a.read(shard)
			n += len(texts)
		}
		return n
	}
	if n := count(); n != 10 {
		t.Fatalf("from the latest on there are %d records, want 10", n)
	}
	old := a.leases
	if err := c.ResetGroup(t.Context(), "s", "g", client.Horizon()); err != nil {
		t.Fatal(err)
	}
	for _, l := range old {
		wantCode(t, a.save(client.ShardCheckpoint{HeldLease: l.HeldLease, Next: 1}), stream.CodeFenced)
	}
	a.beat()
	if n := count(); n != 20 {
		t.Fatalf("from the horizon on there are %d records, want 20", n)
	}
	if err := c.ResetGroup(t.Context(), "s", "g", client.AtTime(time.UnixMilli(1)), a.shards()[0]); err != nil {
		t.Fatal(err)
	}
	if err := c.ResetGroup(t.Context(), "s", "g", client.Latest()); err != nil {
		t.Fatal(err)
	}
	a.beat()
	if n := count(); n != 0 {
		t.Fatalf("from the latest on there are %d records, want none", n)
	}
	wantCode(t, c.ResetGroup(t.Context(), "s", "g", client.Latest(), "shardId-000000000009"), stream.CodeNotFound)
}

func TestGroupsAreListedAndDeleted(t *testing.T) {
	c := newGroup(t, 2)
	fill(t, c, 10, "a")
	a := &reader{t: t, c: c, name: "a"}
	a.beat()
	for i := range 5 {
		if _, err := c.Heartbeat(t.Context(), "s", client.Heartbeat{Group: fmt.Sprint("other", i), Member: "m"}); err != nil {
			t.Fatal(err)
		}
	}
	var names []string
	for after, more := "", true; more; after = names[len(names)-1] {
		var page []client.ConsumerGroup
		var err error
		if page, more, err = c.ListGroups(t.Context(), "s", after, 2); err != nil || len(page) == 0 {
			t.Fatal(page, err)
		}
		for _, g := range page {
			names = append(names, g.Name)
		}
	}
	if !slices.Equal(names, []string{"g", "other0", "other1", "other2", "other3", "other4"}) {
		t.Errorf("groups are %v", names)
	}
	info, err := c.DescribeGroup(t.Context(), "s", "g")
	if err != nil || info.Members != 1 || info.MemberList[0].Shards != 2 || info.MemberList[0].Label != "test" || len(info.Shards) != 2 {
		t.Fatalf("%+v, %v", info, err)
	}
	if n := info.Shards[0].LagRecords + info.Shards[1].LagRecords; n != 10 || info.Shards[0].Owner != "a" || info.Shards[1].Waiting {
		t.Errorf("%+v: %d records behind, want 10", info.Shards, n)
	}
	wantCode(t, c.DeleteGroup(t.Context(), "s", "g", false), stream.CodeInUse)
	old := a.leases
	if err := c.DeleteGroup(t.Context(), "s", "g", true); err != nil {
		t.Fatal(err)
	}
	_, err = c.DescribeGroup(t.Context(), "s", "g")
	wantCode(t, err, stream.CodeNotFound)
	wantCode(t, c.DeleteGroup(t.Context(), "s", "g", false), stream.CodeNotFound)
	for shard, l := range old {
		wantCode(t, a.save(client.ShardCheckpoint{HeldLease: l.HeldLease, Next: 1}), stream.CodeFenced)
		_ = shard
	}
	a.beat() // makes it anew
	for shard, l := range a.leases {
		if l.Epoch == old[shard].Epoch {
			t.Errorf("the new lease of %s has the epoch of the old one", shard)
		}
	}
}

func TestStreamIsDeletedUnderItsGroup(t *testing.T) {
	c := newGroup(t, 2)
	a := &reader{t: t, c: c, name: "a"}
	a.beat()
	if err := c.DeleteStream(t.Context(), "s"); err != nil {
		t.Fatal(err)
	}
	_, err := c.Heartbeat(t.Context(), "s", client.Heartbeat{Group: "g", Member: "a"})
	wantCode(t, err, stream.CodeNotFound)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if err := c.WaitDeleted(ctx, "s"); err != nil {
		t.Fatal(err)
	}
	_, err = c.Checkpoint(t.Context(), "s", "g", "a", []client.ShardCheckpoint{{HeldLease: client.HeldLease{Shard: "shardId-000000000000", Epoch: 1}}})
	wantCode(t, err, stream.CodeNotFound)
	testcluster.Create(t, c, "s", 1)
	groups, _, err := c.ListGroups(t.Context(), "s", "", 0)
	if err != nil || len(groups) != 0 {
		t.Errorf("a new stream of that name has the groups %v, %v", groups, err)
	}
}
