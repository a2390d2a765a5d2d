package repair

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/internal/repair/internal/ledger"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/internal/lib/sorting"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// verifyCall starts an unpaced pass on a node, unless it has one with that ID, and asks for its progress.
type verifyCall struct {
	ID string `json:"ID"`
	// Group, unless it is 0, limits the pass to a data group whose replica must have reached Since.
	Group uint32 `json:"Group"`
	Since mark   `json:"Since"`
}

var callVerify = cluster.Call[verifyCall, damage.NodeReport]{Name: "repair.verify", Idempotent: true}

const (
	// jobIdle is how long a pass continues without being polled.
	jobIdle = time.Minute
	// reportDelay is how long a call waits for the end of its pass.
	reportDelay = 500 * time.Millisecond
	maxRunning  = 8
	maxJobs     = 1024
	maxPasses   = 3
	maxIDBytes  = 64
	// giveUpAfter is how long a verification retries repairs that make no progress. It outlasts an election.
	giveUpAfter = 15 * time.Second
)

// jobs holds the verifications on this node.
type jobs struct {
	mu      sync.Mutex
	byID    map[string]*job
	running int
	// tierRate is pass.tierRate of each verification.
	tierRate int64
}

// SetVerifyTierRate makes the verifications of s download tiered objects at a rate in bytes per second, unless
// it is negative.
func SetVerifyTierRate(s *Service, rate int64) {
	s.jobs.mu.Lock()
	defer s.jobs.mu.Unlock()
	s.jobs.tierRate = rate
}

type job struct {
	pass          pass
	repairsBefore int64
	asked         chan struct{}
	done          chan struct{}
	// These are set when done is closed.
	err      error
	findings []damage.Finding
}

// Verify makes every node read all of its data at full speed and repair what it can. It returns their
// progress within a few seconds. The caller chooses id, and repeats the call on any node until every report
// is done. A node stops a minute after the last call, and begins again if it has restarted.
func (s *Service) Verify(ctx context.Context, id string) ([]damage.NodeReport, error) {
	if id == "" || len(id) > maxIDBytes {
		return nil, stream.Errorf(stream.CodeInvalidArgument, "the ID of a verification must have 1 to %d bytes", maxIDBytes)
	}
	if err := s.cluster.ReadBarrier(ctx); err != nil { // so that no member is left out
		return nil, err
	}
	return s.fromAll(func(node string) damage.NodeReport { return s.reportOf(ctx, node, verifyCall{ID: id}) }), nil
}

// nodes returns all members of the cluster, including this one.
func (s *Service) nodes() []source {
	all := append(s.sources(raftlog.MetadataGroup), source{s.cluster.NodeID(), true})
	sorting.Sort(all, func(a, b source) int { return cmp.Compare(a.node, b.node) })
	return all
}

func (s *Service) fromAll(report func(node string) damage.NodeReport) []damage.NodeReport {
	nodes := s.nodes()
	reports := make([]damage.NodeReport, len(nodes))
	var all sync.WaitGroup
	for i, n := range nodes {
		all.Go(func() { reports[i] = report(n.node) })
	}
	all.Wait()
	return reports
}

func (s *Service) reportOf(ctx context.Context, node string, c verifyCall) damage.NodeReport {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	report, err := cluster.AtNode(ctx, s.cluster, node, callVerify, c)
	if report.Node = node; err != nil {
		report.Error = err.Error()
	}
	return report
}

func (s *Service) handleVerify(ctx context.Context, c verifyCall) (r damage.NodeReport, err error) {
	j, err := s.jobFor(c)
	if err != nil {
		return r, err
	}
	select {
	case j.asked <- struct{}{}:
	default:
	}
	select {
	case <-j.done:
		if r.Done, r.Findings = true, j.findings; j.err != nil {
			r.Error = j.err.Error()
		}
	case <-time.After(reportDelay):
	case <-ctx.Done():
		return r, ctx.Err()
	}
	r.CheckedBytes, r.CheckedObjects, r.Repaired = j.pass.checked.Load(), j.pass.objects.Load(), s.repairs.Load()-j.repairsBefore
	if r.TotalBytes = r.CheckedBytes; !r.Done {
		r.TotalBytes = max(r.CheckedBytes, j.pass.total.Load())
	}
	return r, nil
}

func (s *Service) jobFor(c verifyCall) (*job, error) {
	all := &s.jobs
	all.mu.Lock()
	defer all.mu.Unlock()
	if j := all.byID[c.ID]; j != nil {
		return j, nil
	}
	if s.cluster.Context().Err() != nil {
		return nil, cluster.ErrStopping
	}
	if all.running >= maxRunning || len(all.byID) >= maxJobs {
		return nil, stream.Errorf(stream.CodeOverloaded, "too many verifications are running on this node; wait for them to end")
	}
	if all.byID == nil {
		all.byID = map[string]*job{}
	}
	j := &job{pass: pass{s: s, group: c.Group, tierRate: all.tierRate}, repairsBefore: s.repairs.Load(), asked: make(chan struct{}, 1), done: make(chan struct{})}
	all.byID[c.ID] = j
	all.running++
	ctx, cancel := context.WithCancel(s.cluster.Context())
	s.cluster.Go(func() {
		j.findings, j.err = s.verify(ctx, c, &j.pass)
		all.mu.Lock()
		defer all.mu.Unlock()
		all.running--
		close(j.done)
	})
	s.cluster.Go(func() {
		defer cancel()
		j.awaitIdle(ctx)
		all.mu.Lock()
		defer all.mu.Unlock()
		delete(all.byID, c.ID)
	})
	return j, nil
}

func (j *job) awaitIdle(ctx context.Context) {
	for {
		select {
		case <-j.asked:
		case <-time.After(jobIdle):
			return
		case <-ctx.Done():
			return
		}
	}
}

// verify returns what remains damaged after a pass. It repeats a pass that could not see everything, once
// the reason is repaired.
func (s *Service) verify(ctx context.Context, c verifyCall, p *pass) ([]damage.Finding, error) {
	if c.Group != 0 {
		if err := s.reach(ctx, c.Group, c.Since); err != nil {
			return nil, err
		}
	} else if err := s.awaitHosting(ctx); err != nil {
		return nil, err
	}
	for range maxPasses {
		dropped := s.ledger.DroppedReports()
		p.at, p.partial = ledger.Progress{}, false
		err := p.run(ctx)
		if err == nil {
			err = s.checkReplicas(ctx, c.Group)
		}
		findings := s.settle(ctx, c.Group)
		if err := cmp.Or(err, ctx.Err()); err != nil || len(findings) > 0 || !p.partial && dropped == s.ledger.DroppedReports() {
			return findings, err
		}
	}
	return nil, errors.New("a damaged table keeps the node from finding all of its data")
}

// awaitHosting waits until the groups that are assigned to this node are open. They are not while its
// metadata is being rebuilt.
func (s *Service) awaitHosting(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, giveUpAfter)
	defer cancel()
	err := s.cluster.ReadBarrier(ctx)
	for group := uint32(1); group <= s.cluster.Metadata().Founded() && err == nil; group++ {
		if poll(ctx, func() bool {
			return s.cluster.Raft(group) != nil || !slices.Contains(s.cluster.Topology().Replicas(group), s.cluster.NodeID())
		}) != nil {
			err = fmt.Errorf("the replica of group %d is not open", group)
		}
	}
	return err
}

// settle attempts the repairs in the ledger until no more can be expected, and returns those that remain.
func (s *Service) settle(ctx context.Context, group uint32) (findings []damage.Finding) {
	open := func() []ledger.Entry {
		s.noteQuarantined()
		return slices.DeleteFunc(s.ledger.All(), func(e ledger.Entry) bool { return group != 0 && !e.Concerns(group) })
	}
	lost := map[ledger.Subject]bool{}
	for progressed := time.Now(); time.Since(progressed) < giveUpAfter; {
		again := false
		for _, e := range open() {
			if lost[e.Subject] {
				continue
			}
			err := s.attempt(ctx, e.Subject, nil)
			// The start of a rebuild is progress too. It follows another node's verification, which can outlast giveUpAfter.
			if err == nil || errors.Is(err, ledger.ErrUnderWay) && (!e.Erased || s.catchingUp(uint32(e.Number))) {
				progressed = time.Now()
			}
			lost[e.Subject] = errors.Is(err, ledger.ErrLost) || err != nil && s.alone(raftlog.MetadataGroup)
			again = again || !lost[e.Subject]
		}
		if !again || len(open()) == 0 || !retry.Sleep(ctx, reportDelay) {
			break
		}
	}
	for _, e := range open() {
		findings = append(findings, finding(e))
	}
	return findings
}

// catchingUp reports whether an erased replica is in contact with its leader.
func (s *Service) catchingUp(group uint32) bool {
	g := s.cluster.Raft(group)
	return g != nil && g.LeaderID() != ""
}

// checkReplicas checks the rows' own checksums, which show damage from before a row reached the disk. For
// one group, it returns an error unless the replica can stand in for another.
func (s *Service) checkReplicas(ctx context.Context, only uint32) error {
	for _, r := range s.cluster.Replicas() {
		if only != 0 && r.ID != only || r.Raft.Status().Quarantined != nil {
			continue
		}
		e, suspect := s.ledger.Get(ledger.Subject{Class: ledger.Replica, Number: uint64(r.ID)})
		// A sole replica cannot be rebuilt, but its bad rows may have expired or been deleted.
		recheck := suspect && s.alone(r.ID)
		switch err := s.checkRows(ctx, r, recheck); {
		case ctx.Err() != nil:
			return ctx.Err()
		case damage.Physical(err): // it is in the ledger
		case errors.Is(err, storage.ErrCorrupt):
			s.ReplicaDamaged(r.ID, err)
		case err != nil:
			return err
		case recheck:
			s.ledger.Record(e, nil, nil, nil)
		}
	}
	if only != 0 && s.running(only) == nil {
		return fmt.Errorf("the replica of group %d is corrupt", only)
	}
	return nil
}

func (s *Service) checkRows(ctx context.Context, r *cluster.Replica, withBlocks bool) error {
	var check func(k, v []byte) error
	if k, err := s.cfg.Kinds.ByID(r.ID, r.Kind); err == nil {
		check = k.CheckRow
	}
	if check == nil && !withBlocks {
		return nil
	}
	return r.Machine.Export(s.store, func(k, v []byte) error {
		if check != nil {
			return cmp.Or(check(k, v), ctx.Err())
		}
		if key.IsBlock(k) && !s.Intact(k, v) {
			return fmt.Errorf("%w: row %x fails its checksum", storage.ErrCorrupt, k)
		}
		return ctx.Err()
	})
}
