package node

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/runnel-io/runnel/cluster/kind"
	"github.com/runnel-io/runnel/internal/core/parts"
	"github.com/runnel-io/runnel/node/internal/assembly"
	nodev1 "github.com/runnel-io/runnel/proto/node/v1"
	"github.com/runnel-io/runnel/storage"
)

// ErrParts is matched when the parts of a restore or a recovery cannot form a cluster as they were started.
var ErrParts = errors.New("cannot form a cluster from parts")

// SettlePart makes the store a part of a new cluster and returns the node's new ID. It changes no replica.
// If it is interrupted, the node is either unchanged or does not start until it has been repeated.
func SettlePart(store *storage.Store, p *parts.Part) (id string, err error) {
	if err := assembly.Measure(store, Kinds(), p); err != nil {
		return "", err
	}
	if err := traceOrigin(store, p); err != nil {
		return "", err
	}
	if err := (&assembly.State{Pending: p}).Save(store); err != nil {
		return "", err
	}
	if err := forgetPeers(store); err != nil {
		return "", err
	}
	if err := (membership{part: p.Cluster}).keep(store); err != nil {
		return "", err
	}
	if id, err = newIdentity(store); err != nil {
		return "", err
	}
	return id, (&assembly.State{Part: p}).Save(store)
}

// traceOrigin sets the origin and the attempts of a survivor, whose metadata may be lost or may still be
// that of an earlier cluster.
func traceOrigin(store *storage.Store, p *parts.Part) error {
	m, err := loadMembership(store)
	if err != nil || p.Backup != "" {
		return err
	}
	state, _ := assembly.Load(store) // a corrupt file is empty, and is about to be replaced
	switch earlier := cmp.Or(state.Pending, state.Part); {
	case state.Pending != nil, earlier != nil && m.part != "":
		p.Origin, p.Attempts = earlier.Origin, earlier.Attempts
	case p.Origin == "" || !m.founder: // a founder's new ID counts only once its metadata has it
		p.Origin = cmp.Or(m.cluster, p.Origin)
	}
	if state.Part != nil && m.pledged != "" {
		p.Attempts = append(p.Attempts, m.pledged)
	}
	return nil
}

// openPart keeps a part from starting by itself, which would serve some groups as empty.
func (n *Node) openPart(context.Context) error {
	m, err := loadMembership(n.store)
	if err != nil {
		return err
	}
	state, err := assembly.Load(n.store)
	n.assembly.Store(state)
	switch {
	case m.part == "":
		return nil // a member does not need the file, so it may be corrupt
	case err != nil:
		return err
	case state.Part == nil:
		return fmt.Errorf(`%w: "runnel cluster recover" did not finish in %s; repeat it`, ErrParts, n.cfg.DataDir)
	case n.cfg.Peer == nil || n.cfg.Expect == 0:
		return fmt.Errorf(`%w: %s holds %s; start every node with "runnel server --bootstrap-expect COUNT --join ADDRESSES"`, ErrParts, n.cfg.DataDir, state.Part)
	}
	return nil
}

// partsAnswer is a node's answer to a greeting from one that has no cluster yet.
type partsAnswer struct {
	Offer parts.Offer `json:"offer"`
	Plan  *parts.Plan `json:"plan,omitempty"`
}

func (n *Node) partsAnswer() partsAnswer {
	state, me := n.assembly.Load(), n.asMember()
	_, _, spare, _ := n.store.Space() // a disk that cannot be measured offers no space
	member := parts.Member{ID: me.ID, Peer: me.Peer, Zone: me.Zone, CertName: me.CertName, Supports: me.Supports}
	answer := partsAnswer{Offer: parts.Offer{Member: member, SpareBytes: spare, Part: state.Part}}
	if n.known().cluster != "" { // no other node may erase anything for a plan that the founder cannot carry out
		answer.Plan = state.Plan
	}
	return answer
}

// offers returns the offers of this node and of the others that bootstrap, or nil if none has a part. It
// also returns the plan that this node has agreed to, if one of them knows it.
func (g *gathering) offers(met map[string]*nodev1.Greeting) (offers []parts.Offer, plan *parts.Plan) {
	offers = []parts.Offer{g.n.partsAnswer().Offer}
	for id, other := range met {
		var a partsAnswer
		_ = json.Unmarshal(other.GetParts(), &a) // an older release sends nothing, and Decide rejects its version
		if a.Plan != nil && a.Plan.Founder == g.n.known().pledged && a.Plan.Includes(g.n.id) {
			plan = a.Plan
		}
		if other.GetExpect() != 0 {
			a.Offer.ID, a.Offer.Peer = id, other.GetAddress()
			offers = append(offers, a.Offer)
		}
	}
	if !slices.ContainsFunc(offers, func(o parts.Offer) bool { return o.Part != nil }) {
		return nil, nil
	}
	return offers, plan
}

// assemble takes one step towards a cluster of the nodes that have made offers.
func (g *gathering) assemble(ctx context.Context, offers []parts.Offer, met map[string]*nodev1.Greeting, errs []error) error {
	plan, err := parts.Decide(offers, g.n.cfg.Expect, cmp.Or(g.n.cfg.Broker.Replication, 3))
	if errors.Is(err, parts.ErrWaiting) {
		g.tell("%v%s", err, reasons(errs))
		return nil
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrParts, err)
	}
	g.n.partsFounder.Store(&plan.Founder)
	if plan.Founder != g.n.id {
		g.tell("waiting for node %s to form the cluster from its parts", plan.Founder)
		return nil
	}
	if agreed, err := g.collectPledges(ctx, met, plan.Cluster); !agreed {
		return err
	}
	if plan.Floor, err = kind.Floor(plan.Floor, time.Now()); err != nil {
		return err
	}
	return g.n.adoptPlan(ctx, plan)
}

// adoptPlan turns a part into a member. The plan is stored first, so that it is resumed after a crash.
func (n *Node) adoptPlan(ctx context.Context, plan *parts.Plan) error {
	state := &assembly.State{Part: n.assembly.Load().Part, Plan: plan}
	if err := state.Save(n.store); err != nil {
		return err
	}
	n.assembly.Store(state)
	n.log.Info("forming a cluster from parts", "cluster", plan.Cluster, "nodes", len(plan.Members), "founder", plan.Founder)
	if plan.Shortage != "" {
		n.log.Warn("the cluster needs more nodes or larger disks", "reason", plan.Shortage)
	}
	if err := state.Apply(ctx, n.logConfig(), Kinds()); err != nil {
		return err
	}
	return n.settle(func(m *membership) error {
		m.part, m.cluster, m.founder = "", plan.Cluster, plan.Founder == n.id
		return nil
	})
}

// metCluster handles a member of a cluster that a part has met without learning a plan. The part must
// not join, because its groups would then have two histories.
func (g *gathering) metCluster(by *nodev1.Greeting) error {
	if founder := g.n.known().pledged; founder != "" {
		g.tell("waiting for node %s, which forms the cluster from its parts", founder)
		return nil
	}
	part, remedy := g.n.assembly.Load().Part, "correct --join, or use an empty --data-dir to join that cluster"
	if by.GetCluster() == part.Origin { // this directory may have the only copy of some records
		remedy = "that is the old cluster, so stop that node, and make it a part or leave it out of --join"
	} else if part.Backup == "" {
		remedy = "keep this directory unless that cluster has its data; to recover again, stop that node, and make it a part or leave it out of --join"
	}
	return fmt.Errorf("%w: %s holds %s, but the node at %s already belongs to cluster %s; %s", ErrParts, g.n.cfg.DataDir, part, by.GetAddress(), by.GetCluster(), remedy)
}
