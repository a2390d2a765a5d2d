package coordinator

import (
	"cmp"
	"context"
	"time"

	"github.com/runnel-io/runnel/broker/consumergroup"
	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/shardlog"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/planted"
	"github.com/runnel-io/runnel/stream"
)

// session is one call's turn with a consumer group.
type session struct {
	*groupState
	svc  *Service
	data *shardgroup.Group // whose leader this node is
	s    *metadata.Stream
	now  time.Duration
}

const (
	// relistEvery is how often expired shards are looked for.
	relistEvery = time.Second
	// retryHeartbeat is when a member asks again that waits for shards.
	retryHeartbeat = 500 * time.Millisecond
	// unreadableTimeout is after how long a consumer group does without the checkpoints of a data
	// group that has no leader.
	unreadableTimeout = 10 * time.Second
)

// coordinate begins a turn with a consumer group, which is made if it is not there and begin
// is given. Whoever gets a coordination ends it with leave.
func (svc *Service) coordinate(ctx context.Context, c groupCall, begin *stream.From) (*session, error) {
	s, err := svc.consumable(ctx, c)
	if err != nil {
		return nil, err
	}
	data := svc.groups.Get(coordinatedBy(c.Of, svc.meta.Founding()))
	if data == nil || !data.Coalescer.Serving() {
		return nil, cluster.ErrNoLeader
	}
	k, err := svc.table.take(ctx, c.Of, c.Beat.Member, svc.cluster.Elapsed())
	if err != nil {
		return nil, err
	}
	t := &session{groupState: k, svc: svc, data: data, s: s, now: svc.cluster.Elapsed()}
	if err := t.load(ctx, c, begin); err != nil {
		if t.group == nil && t.unreadableSince == 0 {
			svc.table.forget(k)
		}
		t.unlock()
		return nil, err
	}
	t.list()
	t.expireMembers(t.now)
	return t, nil
}

// consumable finds the stream of a consumer group.
func (svc *Service) consumable(ctx context.Context, c groupCall) (*metadata.Stream, error) {
	s, ok := svc.meta.StreamByID(c.Of.Stream)
	if !ok && !svc.cluster.Standalone() {
		if err := svc.cluster.ReadBarrier(ctx); err != nil {
			return nil, err
		}
		s, ok = svc.meta.StreamByID(c.Of.Stream)
	}
	switch {
	case !ok || s.Status == metadata.Deleting:
		return nil, svc.account.NoStream(c.Stream)
	case s.Status == metadata.Creating:
		return nil, svc.account.NotActive(c.Stream, s.Status)
	}
	return s, nil
}

// load learns what the store has of the group, unless this node has led all the time.
func (t *session) load(ctx context.Context, c groupCall, begin *stream.From) error {
	leads, term := t.data.Raft.Leadership()
	if !leads {
		return cluster.ErrNoLeader
	}
	if t.group != nil && t.term == term {
		return nil
	}
	t.group, t.stream = nil, nil
	record, there, err := t.data.Machine.ConsumerGroup(t.of)
	switch {
	case err != nil:
		return stream.Wrap(stream.CodeInternal, err, "read the consumer group")
	case !there && begin == nil:
		return errNoGroup(t.of.Name, t.svc.account.Realm().Shown(c.Stream))
	case !there:
		if record, err = t.findOrCreate(ctx, c.Stream, *begin); err != nil {
			return err
		}
	}
	known, err := t.svc.progress(ctx, t.s, t.of, t.indexes(), false)
	if err != nil && !t.skipUnreadable(err) {
		return err
	}
	t.unreadableSince = 0
	t.record, t.term, t.group, t.changed = record, term, consumergroup.New(), false
	t.restoreLeases(known)
	return nil
}

// skipUnreadable tells whether the group goes on though some checkpoints can not be read, which
// it does after a while. What is not known of a shard is learnt when it is leased; until then
// its children wait.
func (t *session) skipUnreadable(err error) bool {
	if t.unreadableSince == 0 {
		t.unreadableSince = max(t.now, 1)
	}
	if t.now-t.unreadableSince < unreadableTimeout {
		return false
	}
	t.svc.log.Warn("consumer group is skipping shards whose checkpoints cannot be read", "group", t.of.Name, "error", err)
	return true
}

func errNoGroup(group, name string) error {
	return stream.Errorf(stream.CodeNotFound, "Stream %s has no consumer group %s.", name, group)
}

// restoreLeases grants everyone who has a lease a full session from now on.
func (t *session) restoreLeases(known []progress) {
	for i := range known {
		p := &known[i].Checkpoint
		if p.Epoch == 0 {
			continue
		}
		if o := p.Owner; o.ID != "" && !p.Finished {
			t.group.Join(consumergroup.Member{
				ID: o.ID, Label: o.Label, Session: time.Duration(o.SessionMs) * time.Millisecond, JoinedMs: o.JoinedMs, HeardMs: t.svc.cluster.NowMs(),
			}, t.now)
		}
		t.group.Learn(leaseOf(p), true)
	}
}

func leaseOf(p *shardlog.Checkpoint) consumergroup.Lease {
	return consumergroup.Lease{Shard: p.Shard, Epoch: p.Epoch, Owner: p.Owner.ID, Next: p.Next, Finished: p.Finished, Note: p.Note}
}

// findOrCreate makes the group, unless its data group's log has one: a leader that was deposed and
// does not know it yet has not heard of groups that were made since.
func (t *session) findOrCreate(ctx context.Context, name string, begin stream.From) (shardlog.GroupRecord, error) {
	if err := t.refresh(ctx); err != nil {
		return shardlog.GroupRecord{}, err
	}
	seen, err := t.epochs(ctx, t.indexes())
	if err != nil {
		return shardlog.GroupRecord{}, err
	}
	a, err := t.data.Coalescer.Do(ctx, shardlog.KeepGroup{Of: t.of})
	if err != nil || a.Refusal == nil {
		return a.Group, err
	}
	return t.create(ctx, name, begin, seen)
}

// epochs is asked before checkpoints are moved or dropped, and before the log confirms that
// this node leads: what a later coordinator leases then has a higher epoch.
func (t *session) epochs(ctx context.Context, shards []uint32) (epochs, error) {
	known, err := t.svc.progress(ctx, t.s, t.of, shards, false)
	seen := epochs{}
	for _, p := range known {
		if sh, ok := t.s.Shard(p.Shard); ok {
			seen[sh.Group] = max(seen[sh.Group], p.Epoch)
		}
	}
	return seen, err
}

// create makes the group. Its checkpoints come first: whoever is told that the group is there
// finds its start in every shard, and what a group of that name has left is gone.
func (t *session) create(ctx context.Context, name string, begin stream.From, seen epochs) (shardlog.GroupRecord, error) {
	others, _, err := t.svc.ConsumerGroups(ctx, name, "", MaxConsumerGroups)
	if err == nil && len(others) == MaxConsumerGroups {
		err = stream.Errorf(stream.CodeLimitExceeded, "Stream %s has %d consumer groups, which is the limit.", t.svc.account.Realm().Shown(name), MaxConsumerGroups)
	}
	if err != nil {
		return shardlog.GroupRecord{}, err
	}
	if _, err := t.move(ctx, t.indexes(), begin, seen); err != nil { // to the horizon too: its epoch fences a late move
		return shardlog.GroupRecord{}, err
	}
	a, err := t.data.Coalescer.Do(ctx, shardlog.KeepGroup{Of: t.of, Make: true})
	return a.Group, err
}

// refresh makes sure that all shards are known that can have taken records by now.
func (t *session) refresh(ctx context.Context) error {
	if t.svc.cluster.Standalone() {
		return nil
	}
	if err := t.svc.cluster.ReadBarrier(ctx); err != nil {
		return err
	}
	if s, ok := t.svc.meta.StreamByID(t.of.Stream); ok {
		t.s = s
	}
	return nil
}

// indexes are all shards that take records or have.
func (t *session) indexes() []uint32 {
	var out []uint32
	for _, sh := range t.s.Shards() {
		if sh.Phase != metadata.Planned {
			out = append(out, sh.ID.Index)
		}
	}
	return out
}

// list tells the group which shards there are.
func (t *session) list() {
	if t.stream == t.s && t.now-t.listed < relistEvery {
		return
	}
	first := t.stream == nil
	t.stream, t.listed = t.s, t.now
	horizon := t.s.HorizonMs(t.svc.cluster.NowMs() - shardgroup.ExpiryMargin.Milliseconds())
	var shards []consumergroup.Shard
	for _, sh := range t.s.Shards() {
		if sh.Phase == metadata.Planned {
			continue
		}
		one := consumergroup.Shard{Index: sh.ID.Index, Expired: sh.Phase == metadata.Closed && sh.ClosedMs < horizon}
		for _, parent := range []int64{sh.Parent, sh.Adjacent} {
			if parent >= 0 && !planted.On(planted.EagerChildren) {
				one.Parents = append(one.Parents, uint32(parent))
			}
		}
		shards = append(shards, one)
	}
	if t.group.SetShards(shards) && !first {
		t.changed = true
	}
}

// nextGeneration gives the group a new generation. It fails if this node leads no more, so that no
// lease is given out by one that was deposed.
func (t *session) nextGeneration(ctx context.Context) error {
	a, err := t.data.Coalescer.Do(ctx, shardlog.KeepGroup{Of: t.of})
	if err != nil {
		return err
	}
	if a.Refusal != nil { // it was deleted by another leader
		t.group = nil
		return stream.Wrap(stream.CodeUnavailable, a.Refusal, "the consumer group has just been deleted")
	}
	t.record, t.changed = a.Group, false
	t.rebalances++
	return nil
}

// drop forgets all checkpoints of the group that were not leased since their epochs were seen.
func (t *session) drop(ctx context.Context, seen epochs) error {
	return atShards(ctx, t.s, t.indexes(), func(ctx context.Context, group uint32, mine []uint32) error {
		a, err := t.svc.groups.Do(ctx, group, shardlog.DropCheckpoints{Of: t.of, Shards: mine, Fence: seen.fence(group)}, false)
		return cmp.Or(err, firstRefusal(a.Checkpoints))
	})
}
