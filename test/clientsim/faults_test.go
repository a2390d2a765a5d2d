package clientsim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/clustertest"
	"github.com/runnel-io/runnel/internal/testkit/simcluster"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/stream"
)

// A fault disturbs the world for a while. The network is healed when it returns.
type fault struct {
	name  string
	cause func(*world) error
	// harmless is set if the fault need not disturb a connection to have had its effect.
	harmless bool
}

var faults = []fault{
	{name: "partition of nodes", cause: (*world).partitionNodes},
	{name: "partition of clients", cause: (*world).partitionClients},
	{name: "lost responses", cause: (*world).loseResponses},
	{name: "frozen node", cause: (*world).freezeNode},
	{name: "killed node", cause: (*world).killNode},
	{name: "isolated slow handler", cause: (*world).isolateSlowHandler},
	{name: "slow readers", cause: (*world).slowDownReaders, harmless: true},
	{name: "burst", cause: (*world).burst, harmless: true},
	{name: "recreation", cause: (*world).recreate},
	{name: "expiry", cause: (*world).expire},
}

func (w *world) causeFaults() error {
	for _, i := range w.rng.Perm(len(faults)) {
		f, harmed := faults[i], w.fabric.Harmed()
		w.moveShards()
		w.note("fault: %s", f.name)
		if err := f.cause(w); err != nil {
			return fmt.Errorf("%s: %w", f.name, err)
		}
		if f.harmless || w.fabric.Harmed() > harmed {
			w.count("fault: " + f.name)
		}
		w.fabric.Heal()
		w.note("healed")
		if w.failure() != nil {
			return nil
		}
		w.wait(0, 3*time.Second) // often too short to recover in
	}
	if w.rng.IntN(3) > 0 {
		w.loseNode()
	}
	return nil
}

// loseNode kills a node for good. The clients that were given only its address must have found the others,
// including a new member of the group that may have no shard and has only sent heartbeats.
func (w *world) loseNode() {
	lost := pick(w.rng, w.servers...)
	w.group.join(w.newProgramAt([]string{lost.host.Addr(grpcPort)}, "the standby consumer"))
	time.Sleep(2 * time.Second)
	w.note("%s is lost for good", lost.name)
	w.count("nodes lost for good")
	if w.rng.IntN(2) == 0 {
		w.isolate(lost.host, testnet.Silent)
		w.calmAt = time.Now().Add(keepaliveTime)
	}
	w.kill(lost, w.rng)
}

func (w *world) wait(least, most time.Duration) {
	time.Sleep(least + simcluster.UpTo(w.rng, most-least))
}

// endure lets a fault last for a random time. Meanwhile, an operator may reshard the stream or restart a program.
func (w *world) endure(least, most time.Duration) {
	end := time.Now().Add(least + simcluster.UpTo(w.rng, most-least))
	w.wait(0, least/2)
	switch w.rng.IntN(6) {
	case 0:
		w.note("a producer, a consumer and a worker restart")
		pick(w.rng, w.writers...).restart()
		pick(w.rng, w.group.members...).restart()
		pick(w.rng, w.pool.workers...).restart()
	case 1, 2, 3:
		w.reshard(end)
	}
	time.Sleep(time.Until(end))
}

// reshard doubles or halves the shards. Amid faults, that often fails.
func (w *world) reshard(deadline time.Time) {
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	grow := w.rng.IntN(2) == 0
	info, err := w.admin.DescribeStream(ctx, w.orders.name)
	if err != nil {
		return
	}
	target := (info.OpenShards + 1) / 2
	if info.OpenShards == 1 || grow && info.OpenShards < 4 {
		target = min(2*info.OpenShards, 4)
	}
	_, err = w.admin.UpdateShardCount(ctx, w.orders.name, target)
	w.note("reshard from %d to %d: %v", info.OpenShards, target, err)
	if err == nil {
		w.count("reshards")
	}
}

// moveShards moves shards of both streams to other groups. Soon after a fault, that may fail.
func (w *world) moveShards() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	for _, name := range []string{w.orders.name, w.jobs.name} {
		n, err := clustertest.MoveSome(ctx, pick(w.rng, w.servers...).node.Broker(), w.rng, name, 2)
		w.note("%d shards of %s moved: %v", n, name, err)
		if n > 0 {
			w.count("moves")
		}
	}
}

// all returns every program that faults may cut off.
func (w *world) all() (programs []program) {
	for _, p := range w.writers {
		programs = append(programs, p.program)
	}
	for _, f := range w.followers {
		programs = append(programs, f.program)
	}
	for _, m := range w.group.members {
		programs = append(programs, m.program)
	}
	for _, k := range w.pool.workers {
		programs = append(programs, k.program)
	}
	return programs
}

func (w *world) anyCut() testnet.Link { return pick(w.rng, testnet.Silent, testnet.Rejecting) }

func (w *world) cut(a, b *testnet.Host, link testnet.Link) {
	w.fabric.Set(a, b, link)
	w.fabric.Set(b, a, link)
}

// cutOff cuts a host's links to the given servers.
func (w *world) cutOff(host *testnet.Host, link testnet.Link, servers ...*server) {
	for _, s := range servers {
		if s.host != host {
			w.cut(host, s.host, link)
		}
	}
}

// isolate cuts a server's links to the other servers and to all programs.
func (w *world) isolate(host *testnet.Host, link testnet.Link) {
	w.cutOff(host, link, w.servers...)
	for _, p := range w.all() {
		w.cut(host, p.host, link)
	}
}

// partitionNodes cuts links between nodes, while clients still reach all of them.
func (w *world) partitionNodes() error {
	order, link := w.rng.Perm(3), w.anyCut()
	a, b, c := w.servers[order[0]], w.servers[order[1]], w.servers[order[2]]
	switch w.rng.IntN(4) {
	case 0:
		w.note("%s cannot reach %s", a.name, b.name)
		w.cut(a.host, b.host, link)
	case 1:
		w.note("no node reaches another")
		w.cutOff(a.host, link, b, c)
		w.cutOff(b.host, link, c)
	default:
		w.note("%s reaches no other node", a.name)
		w.cutOff(a.host, link, b, c)
	}
	w.endure(3*time.Second, 10*time.Second)
	return nil
}

// partitionClients cuts half of the programs off from one, two or all nodes.
func (w *world) partitionClients() error {
	for _, p := range w.all() {
		if w.rng.IntN(2) == 0 {
			continue
		}
		link := w.anyCut()
		for _, i := range w.rng.Perm(3)[:1+w.rng.IntN(3)] {
			w.note("%s cannot reach %s", p.name, w.servers[i].name)
			w.cutOff(p.host, link, w.servers[i])
		}
	}
	w.endure(3*time.Second, 10*time.Second)
	return nil
}

// loseResponses lets the requests of producers and workers arrive, but not their responses.
func (w *world) loseResponses() error {
	if w.rng.IntN(2) == 0 {
		w.writers[1].restart() // its records then wait for the list of shards
	}
	hosts := []*testnet.Host{pick(w.rng, w.pool.workers...).host}
	for _, p := range w.writers {
		hosts = append(hosts, p.host)
	}
	for _, host := range hosts {
		for _, s := range w.servers {
			w.fabric.Set(s.host, host, testnet.Silent)
		}
	}
	w.endure(shortTimeout+2*time.Second, 8*time.Second)
	for _, host := range hosts {
		w.cutOff(host, testnet.Rejecting, w.servers...)
	}
	return nil
}

// freezeNode holds all that a node sends and receives, and delivers it late. To the others that looks
// like a stopped process, but the node's own timers keep running.
func (w *world) freezeNode() error {
	s := pick(w.rng, w.servers...)
	w.note("%s is frozen", s.name)
	w.isolate(s.host, testnet.Silent)
	w.endure(2*time.Second, 10*time.Second)
	return nil
}

// killNode kills a node and starts it again. Half of the time its host is silent too, as after a power cut.
func (w *world) killNode() error {
	s := pick(w.rng, w.servers...)
	w.note("%s is killed", s.name)
	if w.rng.IntN(2) == 0 {
		w.isolate(s.host, testnet.Silent)
	}
	w.kill(s, w.rng)
	w.endure(time.Second, 8*time.Second)
	w.fabric.Heal()
	return w.start(s)
}

// isolateSlowHandler cuts a member and a worker off for longer than their leases while their handlers run.
func (w *world) isolateSlowHandler() error {
	const before, outage = 2 * time.Second, longestSession + 3*time.Second
	m, k, end := w.group.busiest(), pick(w.rng, w.pool.workers...), time.Now().Add(before+outage+time.Second)
	w.note("%s and %s stall and are cut off", m.name, k.name)
	w.locked(func() { m.stalledTo, k.stalledTo = end, end })
	time.Sleep(before)
	if w.rng.IntN(3) == 0 {
		m.restart() // its handlers are then in their grace period
	}
	w.cutOff(m.host, w.anyCut(), w.servers...)
	w.cutOff(k.host, w.anyCut(), w.servers...)
	time.Sleep(outage)
	return nil
}

// slowDownReaders makes the followers and two members fall behind by a reshard.
func (w *world) slowDownReaders() error {
	end := time.Now().Add(6 * time.Second)
	w.locked(func() {
		w.group.members[0].stalledTo = end
		for _, f := range w.followers {
			f.busyTo = end
		}
	})
	defer w.group.members[1].pause()()
	time.Sleep(2 * time.Second)
	w.reshard(end)
	time.Sleep(time.Until(end))
	return nil
}

// burst makes two producers put more records with one key than a shard accepts in a second.
func (w *world) burst() error {
	w.writers[0].bursts <- shardQuota * 3 / 2
	w.writers[1].bursts <- shardQuota / 2
	w.endure(2*time.Second, 4*time.Second)
	return nil
}

// recreate deletes the stream and creates it again with another number of shards. Some programs
// are cut off meanwhile, so they never see that it is missing.
func (w *world) recreate() error {
	l := w.orders
	var old client.StreamInfo
	err := within("the stream is active", func(ctx context.Context) (err error) {
		old, err = w.admin.WaitActive(ctx, l.name)
		return err
	})
	if err = errors.Join(err, l.audit()); err != nil {
		return err
	}
	for _, p := range []program{pick(w.rng, w.writers[:3]...).program, pick(w.rng, w.followers[1:]...).program, w.group.busiest().program} {
		w.note("%s misses the recreation", p.name)
		w.cutOff(p.host, w.anyCut(), w.servers...)
	}
	w.cutOff(w.followers[0].host, testnet.Rejecting, w.servers...)
	w.locked(func() { l.changes++ })
	err = within("the stream is deleted", func(ctx context.Context) error {
		if err := w.admin.DeleteStream(ctx, l.name); err != nil && !wraps(err, stream.CodeNotFound) {
			return err
		}
		return w.admin.WaitDeleted(ctx, l.name)
	})
	if err != nil {
		return err
	}
	shards := pick(w.rng, slices.DeleteFunc([]int{1, 2, 3, 4}, func(n int) bool { return n == old.OpenShards })...)
	var birth int64 // sequence numbers tell the incarnations apart only by the second in which their shard was created
	w.locked(func() {
		birth = max(l.newestShard, w.now().Unix()) + 1
		l.births = append(l.births, birth)
		if every := len(l.parents) + 1; every <= 12 && w.rng.IntN(2) == 0 {
			shards = every // the name of each old shard exists again
		}
	})
	time.Sleep(time.Unix(birth, 0).Sub(w.now()))
	w.note("the stream had %d shards, and is created with %d", old.OpenShards, shards)
	err = w.create(l.name, client.StreamSpec{Shards: shards})
	w.wait(time.Second, 3*time.Second) // the new stream gets records, and all nodes learn of it
	w.locked(func() { l.changes++ })
	return err
}

// expire advances the nodes' clocks by the retention period while most readers are behind.
func (w *world) expire() error {
	// The readers must have begun, or they would owe no report.
	time.Sleep(2 * time.Second)
	for _, f := range w.followers[:2] {
		w.cutOff(f.host, testnet.Rejecting, w.servers...)
	}
	for _, m := range w.group.members {
		if w.rng.IntN(3) == 0 {
			defer m.pause()()
		} else {
			w.cutOff(m.host, testnet.Rejecting, w.servers...)
		}
	}
	for _, k := range w.pool.workers {
		w.cutOff(k.host, testnet.Rejecting, w.servers...)
	}
	w.endure(3*time.Second, 5*time.Second)
	if err := errors.Join(w.orders.audit(), w.jobs.audit()); err != nil {
		return err
	}
	// The newest records expire a little later, some of them while they are read.
	w.note("a day passes")
	w.skip(retention - simcluster.UpTo(w.rng, 2*time.Second))
	w.wait(time.Second, 3*time.Second)
	if w.rng.IntN(2) == 0 {
		w.fabric.Heal()
		w.wait(time.Second, 3*time.Second)
	}
	// For ten minutes, a group waits for a closed shard that has expired. After that the shard is removed.
	w.note("an hour passes")
	w.skip(time.Hour)
	w.wait(0, 2*time.Second)
	return nil
}

// skip advances the nodes' clocks, but neither their timers nor the clocks of the programs.
func (w *world) skip(d time.Duration) {
	synctest.Wait() // no node has read one of its clocks and is about to read the other
	w.locked(func() { w.lastSkip = time.Now() })
	w.skipped.Add(int64(d))
}

// leasesHold reports whether the programs can rely on their leases. A skip ends them early at the nodes,
// which no program can notice. The caller holds w.mu.
func (w *world) leasesHold() bool { return time.Since(w.lastSkip) > max(longestSession, visibility) }
