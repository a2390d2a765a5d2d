package mapping

import (
	"context"
	"fmt"

	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/stream"
)

// decode returns the mapping in a row, as the cluster with that ID must treat it.
func decode(row kv.Item, cluster string) (*Mapping, error) {
	m, err := kvdoc.Decode[Mapping](row)
	if err == nil && m.Enabled && m.Cluster != cluster {
		m.Enabled, m.restored = false, !m.Deleted
	}
	return m, err
}

// encode reverses decode, so that a change of tags does not turn a restore's pause into a user's.
func (m *Mapping) encode() []byte {
	stored := *m
	stored.Enabled = m.Enabled || m.restored
	return kvdoc.Encode(&stored)
}

func (m *Mapping) asPaused() health.Paused {
	f := m.Function
	return health.Paused{Type: "trigger", Name: fmt.Sprintf("%s/%s/%s on stream %s", f.Account, f.Region, m.target(), m.source())}
}

// PausedIn returns the mappings that a restore has disabled. read returns all items of a partition.
func PausedIn(read func(kv.Partition) ([]kv.Item, error), cluster string) (all []health.Paused, _ error) {
	rows, err := read(partition)
	if err != nil {
		return nil, err
	}
	mappings, err := definition(func() string { return cluster }).Among(rows)
	for _, m := range mappings {
		if m.restored {
			all = append(all, m.asPaused())
		}
	}
	return all, err
}

// ResumeRestored is a health.Resumer. A mapping keeps its owner, and never gains the operator's rights.
func (r *Registry) ResumeRestored(ctx context.Context, dryRun bool) (all []health.Paused, _ error) {
	mappings, err := r.All(ctx)
	for _, m := range mappings {
		if !m.restored {
			continue
		}
		f, err := m.Target(ctx, r.cfg.Functions)
		if err == nil {
			err = r.Authorize(m, f.Bound)
		}
		if err == nil && !dryRun {
			_, err = r.modify(ctx, m.ARN(), r.resume)
		}
		p := m.asPaused()
		if stream.CodeOf(err) == stream.CodeAccessDenied && (f == nil || f.Bound == nil) {
			p.Obstacle = "its access key is gone or lacks rights; " + r.enableRemedy(m)
		} else if err != nil {
			p.Obstacle = err.Error()
		}
		all = append(all, p)
	}
	return all, err
}

func (r *Registry) resume(m *Mapping) error {
	if m.restored { // a user may have changed it meanwhile
		m.Enabled, m.restored, m.Cluster = true, false, r.clusterID()
		m.Version, m.ModifiedMs = m.Version+1, r.cfg.Env.Now().UnixMilli()
	}
	return nil
}
