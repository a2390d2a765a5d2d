package broker

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// answers are nodes that say who leads; one that says nothing is frozen.
type answers map[string]string

func (a answers) Peer(node string) Peer { return answerer(a[node]) }

type answerer string

func (a answerer) Call(ctx context.Context, _ string, _ []byte) ([]byte, error) {
	if a == "" {
		<-ctx.Done()
		return nil, stream.Wrap(stream.CodeUnavailable, ctx.Err(), "no answer")
	}
	return []byte(`"` + a + `"`), nil
}

func (answerer) Put(context.Context, string, []PutRecord) ([]PutResult, error) {
	return nil, errNoLeader
}

func (answerer) PutOnce(context.Context, string, stream.Once, []PutRecord) ([]PutResult, error) {
	return nil, errNoLeader
}

func (answerer) Read(context.Context, ReadRequest) (Part, error) { return Part{}, errNoLeader }

// bystander is a broker that has no replica of any group.
func bystander(ctx context.Context, peers Peers) *Broker {
	b := &Broker{ctx: ctx, deps: Deps{Peers: peers}, meta: metadata.New(metadata.Config{}), log: slog.New(slog.DiscardHandler)}
	b.cfg.leaderPatience = leaderPatience
	b.groups.Store(&map[uint32]*dataGroup{})
	return b
}

// A read that waits may do so for long before its leader goes: it finds the next one
// as a call does that has just come.
func TestPatienceAfterLongWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := bystander(t.Context(), answers{})
		b.leaders.set(1, "a")
		var asked []string
		err := b.atLeader(t.Context(), 1, func(_ context.Context, node string) error {
			asked = append(asked, node)
			switch node {
			case "a":
				time.Sleep(time.Hour)
				time.AfterFunc(time.Second, func() { b.leaders.set(1, "b") })
				return errNoLeader
			default:
				return nil
			}
		})
		if err != nil || len(asked) != 2 {
			t.Errorf("%v after %q", err, asked)
		}
		begun := time.Now()
		err = b.atLeader(t.Context(), 2, func(context.Context, string) error { return nil })
		if took := time.Since(begun); stream.CodeOf(err) != stream.CodeUnavailable || took > 2*leaderPatience {
			t.Errorf("without a leader: %v after %v", err, took)
		}
	})
}

// A replica that is frozen does not keep others from telling who leads.
func TestFrozenReplicaIsNotWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := bystander(t.Context(), answers{"b": "b", "c": "b"})
		begun := time.Now()
		if got := b.askThese(t.Context(), 1, []string{"a", "b", "c"}); got != "b" || time.Since(begun) != 0 {
			t.Errorf("%q after %v", got, time.Since(begun))
		}
	})
}

// Records that a node refuses because it leads no more go elsewhere the next time.
func TestPutForgetsWhoLeadsNoMore(t *testing.T) {
	for what, send := range map[string]groupSend{
		"the call":   {err: errNoLeader},
		"one record": {answers: []PutResult{{Err: errNoLeader}}},
		"nobody":     {answers: []PutResult{{}}},
	} {
		b := bystander(t.Context(), answers{})
		b.leaders.set(1, "a")
		p := b.newPut([]PutRecord{{PartitionKey: "k"}})
		send.id, send.node, send.which = 1, "a", []int32{0}
		p.takeAnswers(&send)
		if got, kept := b.leaders.get(1), what == "nobody"; (got == "a") != kept {
			t.Errorf("%s was refused: %q is believed to lead", what, got)
		}
	}
}

// The reign of a leader elsewhere has ended when others name the same other node
// twice: they may lag behind, or be cut off.
func TestReignElsewhere(t *testing.T) {
	for _, c := range []struct {
		name  string
		named []string
		ends  bool
	}{
		{"nobody answers", []string{"", "", ""}, false},
		{"it leads", []string{"a", "a", "a"}, false},
		{"another was named once", []string{"b", "a", "b", "", "b", "c"}, false},
		{"another leads", []string{"a", "b", "b"}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := bystander(t.Context(), answers{})
				first := newReign(t.Context(), "a")
				defer first.end()
				g := &distantGroup{reign: first}
				next := ""
				for _, named := range c.named {
					next = b.distant.heard(b, g, "a", named)
				}
				synctest.Wait()
				if ended := first.ctx.Err() != nil; ended != c.ends || ended != (next == "b") {
					t.Errorf("it has ended: %v, and then %q leads", ended, next)
				}
			})
		})
	}
}

// Replicas elsewhere are asked as long as something waits, and no longer.
func TestWatchOfReignsElsewhereEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := bystander(t.Context(), answers{})
		watched := func() int {
			b.distant.mu.Lock()
			defer b.distant.mu.Unlock()
			return len(b.distant.groups)
		}
		ctx, cancel := b.distant.while(t.Context(), b, 1, "a")
		time.Sleep(time.Minute)
		if watched() != 1 || ctx.Err() != nil {
			t.Error("what waits is not watched")
		}
		cancel()
		cancel()
		time.Sleep(2 * distantEvery)
		if watched() != 0 {
			t.Error("it is watched though nothing waits")
		}
	})
}

// Whoever asks a node that does not lead a group for a change of its members is told
// so, in the way that has the leader be looked for anew: nothing else might correct
// what is remembered of a group that has no replica here.
func TestMembersAreChangedByWhoLeads(t *testing.T) {
	n := startNode(t, storage.NewCrashableMem(), Config{NodeID: here, DataGroups: 1})
	ctx := testContext(t)
	g := n.group(1).raft
	if err := errors.Join(g.AddLearner(ctx, elsewhere, 0), g.Promote(ctx, elsewhere, 0)); err != nil {
		t.Fatal(err)
	}
	eventually(t, "it does not lead without the other", func() bool {
		leads, _ := g.Leadership()
		return !leads
	})
	_, err := n.Local().changeMember(ctx, memberCall{1, memberRemove, elsewhere, g.Membership().Index})
	wantCode(t, err, stream.CodeUnavailable, "lead")
}

// A leader of the metadata that was cut off does not say that there is no such stream:
// it may have been made by the next one.
func TestWhoWasCutOffDoesNotMissStreams(t *testing.T) {
	n := startNode(t, storage.NewCrashableMem(), Config{NodeID: here, DataGroups: 1, ShardLimit: 1})
	ctx := testContext(t)
	g := n.metaGroup()
	if err := errors.Join(g.AddLearner(ctx, elsewhere, 0), g.Promote(ctx, elsewhere, 0)); err != nil {
		t.Fatal(err)
	}
	shard := stream.ShardName(0)
	for what, err := range map[string]error{
		"split":  n.Local().SplitShard(ctx, "made-elsewhere", shard, stream.HashKey{Hi: 1}),
		"merge":  n.Local().MergeShards(ctx, "made-elsewhere", shard, stream.ShardName(1)),
		"create": n.Local().CreateStream(ctx, StreamSpec{Name: "made-elsewhere", Shards: 2}),
	} {
		t.Run(what, func(t *testing.T) { wantCode(t, err, stream.CodeUnavailable, "lead") })
	}
}

// A change of members that comes late, or twice, was decided by members that are no
// more: it does nothing, and says so.
func TestMembersAreChangedOnceByWhatTheyWere(t *testing.T) {
	n := startNode(t, storage.NewCrashableMem(), Config{NodeID: here, DataGroups: 1})
	ctx := testContext(t)
	g := n.group(1).raft
	add := memberCall{1, memberAdd, elsewhere, g.Membership().Index}
	if _, err := n.Local().changeMember(ctx, add); err != nil {
		t.Fatal(err)
	}
	remove := memberCall{1, memberRemove, elsewhere, g.Membership().Index}
	if _, err := n.Local().changeMember(ctx, remove); err != nil {
		t.Fatal(err)
	}
	add.Since = g.Membership().Index
	if _, err := n.Local().changeMember(ctx, add); err != nil {
		t.Fatal(err)
	}
	_, err := n.Local().changeMember(ctx, remove)
	wantCode(t, err, stream.CodeUnavailable, "changed concurrently")
	remove.Since = 0
	_, err = n.Local().changeMember(ctx, remove)
	wantCode(t, err, stream.CodeInvalidArgument, "lacks the expected membership index")
	if m := g.Members(); len(m) != 2 {
		t.Errorf("the members are %v", m)
	}
}
