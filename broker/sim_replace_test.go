package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
)

// simPatience is how long an operator waits for an answer.
const simPatience = 20 * time.Second

// loseDisk takes a node and its disk away for ever, and puts an empty one beside
// those that are left, which takes its place while faults go on. Groups have all
// their voters when it goes, and until it is replaced no other replica is taken
// away: then nothing that was acknowledged may be missing.
func (w *simWorld) loseDisk() error {
	w.moving <- struct{}{}
	victim, fresh, err := w.exchange()
	if err != nil {
		<-w.moving
		return fmt.Errorf("lose a disk: %w", err)
	}
	w.load.Go(func() {
		defer func() { <-w.moving }()
		if err := w.replace(victim, fresh); err != nil {
			w.register.fail("replace %s, whose disk is lost: %v", victim.id, err)
			return
		}
		w.register.mu.Lock()
		defer w.register.mu.Unlock()
		w.register.replaced++
	})
	return nil
}

func (w *simWorld) exchange() (victim, fresh *simNode, err error) {
	w.setClocks()
	if err := w.activate(); err != nil {
		return nil, nil, err
	}
	if err := retry("have all replicas", w.settled); err != nil {
		return nil, nil, err
	}
	victim = w.one(w.rng)
	w.pull([]*simNode{victim})
	victim.lost.Store(true)
	w.tombs.Go(victim.life.Load().end)
	fresh = &simNode{w: w, id: "000000000000000e", disk: storage.NewCrashableMem()}
	ctx, cancel := context.WithTimeout(context.Background(), simPatience)
	defer cancel()
	err = fresh.start(ctx)
	w.appear(fresh)
	return victim, fresh, err
}

// settled tells which group's members are not those that it is to have.
func (w *simWorld) settled(ctx context.Context) error {
	s, err := w.leading().ClusterStatus(ctx)
	if err != nil {
		return err
	}
	for _, g := range s.Groups {
		var voters []string
		for _, m := range g.Members {
			if m.Voter {
				voters = append(voters, m.Node)
			}
		}
		slices.Sort(voters)
		if len(voters) != simVoters || g.ID > 0 && !slices.Equal(voters, g.Want) {
			return fmt.Errorf("on %v vote %v for group %d", g.Want, voters, g.ID)
		}
		// The status has the committed members, but Raft counts votes by the latest ones. If a rebuild's
		// removal is still uncommitted, a lost disk would take a second replica of three.
		if latest := w.latestMembers(g.Leader, g.ID); !slices.Equal(latest, g.Members) {
			return fmt.Errorf("the members of group %d are changing from %v to %v", g.ID, g.Members, latest)
		}
	}
	return nil
}

// latestMembers returns a group's members according to the end of a node's log, or nil if the node does not run it.
func (w *simWorld) latestMembers(node string, group uint32) []raftlog.Member {
	for _, n := range w.living() {
		if b := n.life.Load().broker.Load(); n.id == node && b != nil {
			if g := b.cluster.Raft(group); g != nil {
				return g.Members()
			}
		}
	}
	return nil
}

// replace does what an operator does about a node that is lost for good.
func (w *simWorld) replace(victim, fresh *simNode) error {
	rng := w.rand()
	someone := func(do func(ctx context.Context, b *Broker) error) func(context.Context) error {
		return func(ctx context.Context) error {
			v, b := w.someone(rng)
			if b == nil || v.node == fresh || fresh.life.Load().broker.Load() == nil {
				return errors.New("nobody is there")
			}
			ctx, cancel := context.WithTimeout(ctx, simPatience)
			defer cancel()
			return do(ctx, b)
		}
	}
	return errors.Join(
		retry("join", someone(func(ctx context.Context, b *Broker) error {
			_, err := b.Join(ctx, fresh.life.Load().broker.Load().cluster.Self())
			return err
		})),
		retry("replace", someone(func(ctx context.Context, b *Broker) error {
			return b.Change(ctx, Change{Op: ChangeReplace, Node: victim.id, With: fresh.id})
		})),
		retry("remove", someone(func(ctx context.Context, b *Broker) error {
			return b.Change(ctx, Change{Op: ChangeRemove, Node: victim.id})
		})),
	)
}
