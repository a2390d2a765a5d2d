package export

import (
	"context"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/cluster/kind"
	"github.com/runnel-io/runnel/stream"
)

// A backup pins the groups one after another. If one group writes to another, as an
// outbox does, no order of pinning is consistent. With the sender first, the receiver
// has writes that the sender's copy never made. With the receiver first, it lacks
// writes that the sender's copy has marked as sent. So a freeze also pauses such
// writes on the sender's leader.
//
// A pause is not replicated. Instead, ending it checks that the same leader has held
// it in one term, and the backup fails otherwise.

// pauseCall asks a group's leader to pause its writes to other groups, or to extend the pause.
type pauseCall struct {
	PinCall

	For time.Duration `json:"For"`
}

var (
	callPause  = cluster.Call[pauseCall, cluster.Empty]{Name: "backup.pause", Idempotent: true}
	callResume = cluster.Call[PinCall, cluster.Empty]{Name: "backup.resume"}
)

func (svc *Service) groupsToPause() (groups []uint32) {
	for _, k := range svc.kinds {
		if k.WritesToOtherGroups {
			groups = append(groups, svc.meta.GroupsOfKind(k.ID)...)
		}
	}
	return groups
}

func (svc *Service) pauseGroups(ctx context.Context, c FreezeCall) error {
	var all errgroup.Group
	for _, group := range svc.groupsToPause() {
		all.Go(func() error {
			_, err := cluster.AtLeader(ctx, svc.cluster, group, callPause, pauseCall{PinCall{c.Token, group}, c.For})
			if err != nil {
				return stream.Wrap(stream.CodeOf(err), err, fmt.Sprintf("pause group %d for the backup", group))
			}
			return nil
		})
	}
	return all.Wait()
}

// resumeGroups ends every pause, and returns an error unless all of them held.
func (svc *Service) resumeGroups(ctx context.Context, t BackupToken, groups []uint32) error {
	var all errgroup.Group
	for _, group := range groups {
		all.Go(func() error {
			if _, err := cluster.AtLeader(ctx, svc.cluster, group, callResume, PinCall{t, group}); err != nil {
				return stream.Wrap(stream.CodeInvalidArgument, err, fmt.Sprintf("group %d did not stay paused while the groups were pinned; run the backup again", group))
			}
			return nil
		})
	}
	return all.Wait()
}

// leading returns this node's replica of a group and its term, if the node leads the group.
func (svc *Service) leading(ctx context.Context, group uint32) (*cluster.Replica, uint64, error) {
	r := svc.cluster.Replica(group)
	if r == nil {
		return nil, 0, cluster.ErrNoLeader
	}
	if err := r.ReadBarrier(ctx); err != nil {
		return nil, 0, err
	}
	leads, term := r.Raft.Leadership()
	if !leads {
		return nil, 0, cluster.ErrNoLeader
	}
	return r, term, nil
}

func (svc *Service) pause(ctx context.Context, c pauseCall) (cluster.Empty, error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.OperationTimeout)
	defer cancel()
	// A repeated call must find the first call's pause, or it would wait for that pause to end.
	starting := svc.pauses.startLock(c.Group)
	select {
	case starting <- struct{}{}:
		defer func() { <-starting }()
	case <-ctx.Done():
		return cluster.Empty{}, stream.Wrap(stream.CodeUnavailable, ctx.Err(), "the group is still being paused")
	}
	r, term, err := svc.leading(ctx, c.Group)
	if err != nil {
		return cluster.Empty{}, err
	}
	pauser, ok := r.State.(kind.Pauser)
	if !ok {
		return cluster.Empty{}, stream.Errorf(stream.CodeInternal, "groups of kind %d cannot be paused", r.Kind)
	}
	p := &pause{token: c.Token, replica: r, term: term}
	// Only one freeze is valid at a time, so a pause under another token is obsolete.
	old := svc.pauses.take(c.Group, func(*pause) bool { return true })
	if old != nil && old.replica == r {
		p.resume = old.resume
	} else {
		old.end()
		if p.resume, err = pauser.Pause(ctx); err != nil {
			return cluster.Empty{}, stream.Wrap(stream.CodeUnavailable, err, "writes to other groups are still in progress")
		}
	}
	svc.pauses.add(c.Group, p, c.For)
	return cluster.Empty{}, nil
}

func (svc *Service) resume(ctx context.Context, c PinCall) (cluster.Empty, error) {
	r, term, err := svc.leading(ctx, c.Group)
	if err != nil {
		return cluster.Empty{}, err
	}
	p := svc.pauses.take(c.Group, func(p *pause) bool { return p.token == c.Token })
	p.end()
	if p == nil || p.replica != r || p.term != term {
		return cluster.Empty{}, stream.Errorf(stream.CodeInvalidArgument, "the pause expired or the leader changed")
	}
	return cluster.Empty{}, nil
}

// pause is a replica whose writes to other groups are paused.
type pause struct {
	token   BackupToken
	replica *cluster.Replica
	term    uint64
	resume  func()
	expiry  *time.Timer
}

// end lets the replica continue. p may be nil.
func (p *pause) end() {
	if p != nil {
		p.resume()
	}
}

// pauses are this node's paused replicas, by group.
type pauses struct {
	mu       sync.Mutex
	all      map[uint32]*pause
	starting map[uint32]chan struct{}
}

// startLock returns the channel that holds a token while a group's pause is being started.
func (s *pauses) startLock(group uint32) chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.starting == nil {
		s.starting = map[uint32]chan struct{}{}
	}
	if s.starting[group] == nil {
		s.starting[group] = make(chan struct{}, 1)
	}
	return s.starting[group]
}

func (s *pauses) add(group uint32, p *pause, life time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all == nil {
		s.all = map[uint32]*pause{}
	}
	s.all[group] = p
	p.expiry = time.AfterFunc(life, func() { s.take(group, func(held *pause) bool { return held == p }).end() })
}

// take removes and returns a group's pause if it matches. The caller must end it or pass it on.
func (s *pauses) take(group uint32, matches func(*pause) bool) *pause {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.all[group]
	if p == nil || !matches(p) {
		return nil
	}
	delete(s.all, group)
	p.expiry.Stop()
	return p
}

func (s *pauses) endAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.all {
		p.expiry.Stop()
		p.end()
	}
	clear(s.all)
}
