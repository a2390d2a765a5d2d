package broker

import (
	"context"
	"errors"
	"fmt"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/broker/internal/shardgroup"
	"github.com/runnel-io/runnel/broker/shardlog"
)

const (
	// simSlack is how far a clock may be off in the simulation, and what is
	// hidden by it may be early or late.
	simSlack = 5 * time.Minute
	// simQuiet is how long all clocks go on before a settled leader trims.
	simQuiet = 11 * time.Minute
	// simKept is longer than any retention of the simulation.
	simKept = 60 * time.Hour
)

// simHours are the retentions between which simStreams[2] changes; the others have
// the first.
var simHours = []int{24, 36, 48}

// simRetention is what was promised of how long a stream keeps its records.
type simRetention struct {
	least, most  time.Duration // may be in force
	spared, gone time.Time     // who arrived since is there; who arrived before is not
}

func simDefaultRetention() simRetention {
	day := time.Duration(simHours[0]) * time.Hour
	return simRetention{least: day, most: day}
}

// at tells what holds at a time, if nothing changes until then.
func (x simRetention) at(now time.Time) simRetention {
	if t := now.Add(simSlack - x.least); t.After(x.spared) {
		x.spared = t
	}
	if t := now.Add(-simSlack - x.most); t.After(x.gone) {
		x.gone = t
	}
	return x
}

// retention is what holds for a stream at a time.
func (r *simRegister) retention(name string, now time.Time) simRetention {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.kept[name].at(now)
}

// retain notes that from now on least or most, or what is between, may be in force.
func (r *simRegister) retain(name string, now time.Time, least, most time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	x := r.kept[name].at(now)
	x.least, x.most = least, most
	r.kept[name] = x
}

// now is the time of a clock that is right.
func (w *simWorld) now() time.Time { return time.Now().Add(time.Duration(w.slept.Load())) }

// doze lets hours pass, as when all machines are suspended at once: for all clocks,
// but for no timer.
func (w *simWorld) doze(d time.Duration) {
	synctest.Wait() // nobody has read one clock and is about to read the other
	w.slept.Add(int64(d))
}

// simDoze is what has expired when the machines woke up.
type simDoze struct{ due []simSegment }

type simSegment struct {
	group uint32
	shardlog.SegmentID
}

// expire lets so much time pass that segments expire.
func (w *simWorld) expire(d time.Duration) error {
	w.doze(d)
	due, err := w.expired()
	if len(due) > 0 {
		w.tally.Dozes++
		w.dozes = append(w.dozes, simDoze{due})
	}
	return err
}

// expired are the segments that have expired and were not due before.
func (w *simWorld) expired() (out []simSegment, err error) {
	if w.tier != nil { // a segment may come and go between two comparisons, and must be seen to count as trimmed
		if err := w.compareNow(); err != nil {
			return nil, err
		}
	}
	latest := w.now().Add(-simSlack).UnixMilli()
	for group, g := range w.furthest() {
		for _, info := range g.Machine.Segments() {
			id := simSegment{group, info.SegmentID}
			ms, err := g.Machine.Expiry(info.SegmentID)
			if err != nil {
				return nil, err
			}
			if ms < latest && !w.due[id] {
				w.due[id] = true
				out = append(out, id)
			}
		}
	}
	return out, nil
}

// furthest finds, of each data group, the replica that has applied most.
func (w *simWorld) furthest() map[uint32]*shardgroup.Group {
	out := map[uint32]*shardgroup.Group{}
	for _, n := range w.living() {
		b := n.life.Load().broker.Load()
		if b == nil {
			continue
		}
		for _, g := range b.groups.All() {
			if o := out[g.ID]; o == nil || o.Raft.Applied() < g.Raft.Applied() {
				out[g.ID] = g
			}
		}
	}
	return out
}

// wokeUp counts the dozes after which something was trimmed that they had made due.
func (w *simWorld) wokeUp() {
	for _, d := range w.dozes {
		if w.states.trimmed(d.due) > 0 {
			w.tally.Expired++
		}
	}
	w.dozes = nil
}

// trims waits until all is trimmed that is due.
func (w *simWorld) trims() error {
	if _, err := w.expired(); err != nil {
		return err
	}
	return retry("trim", func(context.Context) error {
		w.doze(simQuiet) // leaders may have changed since the last
		time.Sleep(2 * time.Second)
		if err := w.compareNow(); err != nil {
			return err
		}
		for id := range w.due {
			if w.states.trimmed([]simSegment{id}) == 0 {
				return fmt.Errorf("%s of group %d has expired and is still there", id.SegmentID, id.group)
			}
		}
		return nil
	})
}

// vanish lets everything expire, and wants it to go.
func (w *simWorld) vanish() error {
	w.doze(simKept)
	if err := w.trims(); err != nil {
		return err
	}
	for group, g := range w.furthest() {
		if left := g.Machine.Segments(); len(left) > 0 {
			return fmt.Errorf("group %d keeps %v for ever", group, left)
		}
	}
	if w.tier != nil {
		return w.tierVanishes()
	}
	return nil
}

// keep changes how long a stream keeps its records, until the world is calm.
func (w *simWorld) keep() {
	rng, name := w.rand(), simStreams[2]
	now := time.Duration(simHours[0]) * time.Hour
	for w.calm.Err() == nil {
		w.pause(time.Duration(rng.Int64N(int64(10 * time.Second))))
		hours := simHours[rng.IntN(len(simHours))]
		next := time.Duration(hours) * time.Hour
		w.register.retain(name, w.now(), min(now, next), max(now, next))
		if err := retry("change retention", func(ctx context.Context) error {
			_, b := w.someone(rng)
			if b == nil {
				return errors.New("nobody is there")
			}
			ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
			defer cancel()
			return b.SetRetention(ctx, name, hours, RetentionSet)
		}); err != nil {
			w.register.fail("%v", err)
			return
		}
		w.register.retain(name, w.now(), next, max(now, next))
		// An attempt that was lost may still come, and one who was cut off may not know.
		time.Sleep(40 * time.Second)
		w.register.retain(name, w.now(), next, next)
		now = next
	}
}

// mayBeGone tells whether an acknowledged record may have expired.
func (r simRecord) mayBeGone(x simRetention) bool {
	return time.Unix(r.arrivedSec, 0).Before(x.spared)
}
