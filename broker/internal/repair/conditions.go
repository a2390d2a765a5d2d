package repair

import (
	"context"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/broker/internal/repair/internal/ledger"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/damage"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/raftlog"
)

func finding(e ledger.Entry) damage.Finding {
	problem := e.Cause
	if e.Result != "" {
		problem = e.Result + " (" + e.Cause + ")"
	}
	return damage.Finding{Subject: e.Subject.String(), Problem: problem, Lost: e.Lost, MoreLost: e.MoreLost}
}

// conditions implements health.Source.
func (s *Service) conditions() (all []health.Condition) {
	for _, e := range s.ledger.All() {
		c := health.Condition{
			Kind: health.Damage, Subject: e.Subject.String(),
			Message: fmt.Sprintf("%s is corrupt: %s", e.Subject, finding(e).Problem),
			Remedy:  `Start any node that is down, then run "runnel cluster verify". Check the node's disk.`,
		}
		if e.Result == errNoSource.Error() {
			c.Remedy = "The table holds indexes or state, which readers cannot skip. If this lasts, restore a backup to a new cluster."
		}
		if len(e.Lost) > 0 {
			c.Kind, c.Message = health.RecordsLost, fmt.Sprintf("%s is corrupt, and %v of %s", e.Subject, ledger.ErrLost, e.Lost[0])
			if more := len(e.Lost) - 1 + e.MoreLost; more > 0 {
				c.Message += fmt.Sprintf(", and of %d more ranges", more)
			}
			c.Remedy = fmt.Sprintf(`Restore a backup, or let readers pass the gap with "%s".`, damage.AcceptCommand(e.Lost[0].Stream))
		}
		if e.Class == ledger.Object {
			c.Kind, c.Message, c.Remedy = health.TierObjectMissing, "an object is missing or corrupt: "+e.Cause, `Put the object back, then run "runnel cluster verify".`
			if len(e.Lost) > 0 {
				c.Message += "; it held " + e.Lost[0].String() + "; " + e.Result
				c.Remedy += fmt.Sprintf(` If it is gone for good, run "%s".`, damage.AcceptCommand(e.Lost[0].Stream))
			}
		}
		all = append(all, c)
	}
	return all
}

// Unready returns damage on the disk of a node that has no peers, or nil. A member of a cluster stays
// ready: lost records affect all of its nodes alike, and everything else must keep working.
func (s *Service) Unready() error {
	entries := slices.DeleteFunc(s.ledger.All(), func(e ledger.Entry) bool { return e.Class == ledger.Object })
	if len(entries) == 0 || !s.alone(raftlog.MetadataGroup) {
		return nil
	}
	return fmt.Errorf("%s: %s", entries[0].Subject, entries[0].Cause)
}

var callFindings = cluster.Call[cluster.Empty, []damage.Finding]{Name: "repair.findings", Idempotent: true}

func (s *Service) handleFindings(context.Context, cluster.Empty) (findings []damage.Finding, err error) {
	for _, e := range s.ledger.All() {
		findings = append(findings, finding(e))
	}
	return findings, nil
}

// Known returns the damage that each node knows of, without looking for more.
func (s *Service) Known(ctx context.Context) []damage.NodeReport {
	return s.fromAll(func(node string) damage.NodeReport {
		ctx, cancel := context.WithTimeout(ctx, callTimeout)
		defer cancel()
		findings, err := cluster.AtNode(ctx, s.cluster, node, callFindings, cluster.Empty{})
		if err != nil {
			return damage.NodeReport{Node: node, Error: err.Error()}
		}
		return damage.NodeReport{Node: node, Done: true, Findings: findings}
	})
}
