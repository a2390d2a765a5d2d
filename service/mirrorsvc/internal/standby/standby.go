// Package standby copies what reads a stream from one Runnel cluster to another: consumer groups, queues,
// triggers and delivery streams. The source exports a snapshot, and the target applies it, over and over.
// Each service handles its own resources through package mirrored.
package standby

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/fanout"
	"github.com/runnel-io/runnel/service/internal/mirrored"
	"github.com/runnel-io/runnel/stream"
)

// Standby serves both sides of a mirror. Its methods take the full name of a local stream, work on any
// node, and should be repeated after an error. It is safe for concurrent use.
type Standby struct {
	env    *service.Env
	groups groups

	mu      sync.Mutex
	applied map[stream.StreamID]applied
}

// New returns a Standby.
func New(env *service.Env) *Standby {
	return &Standby{env: env, groups: newGroups(env), applied: map[stream.StreamID]applied{}}
}

// announce makes the nodes that respond learn of a stream's new state.
func (s *Standby) announce(ctx context.Context) {
	fanout.AwaitMetadata(ctx, s.env.Broker, cluster.QueryTimeout)
}

// kind returns nil for a kind that this version does not know.
func (s *Standby) kind(name string) mirrored.Kind {
	if name == groupKind {
		return s.groups
	}
	return s.env.Mirrored[name]
}

// find returns a stream after a read barrier.
func (s *Standby) find(ctx context.Context, name string) (mirrored.Stream, error) {
	info, err := s.env.Broker.Latest(ctx, name)
	realm, _ := s.env.Home.Split(name)
	return mirrored.Stream{Name: name, ID: info.ID, Realm: realm}, err
}

// list returns a stream with everything that reads it.
func (s *Standby) list(ctx context.Context, name string) (of mirrored.Stream, all []mirrored.Resource, err error) {
	if of, err = s.find(ctx, name); err != nil {
		return of, nil, err
	}
	for _, kind := range append([]string{groupKind}, slices.Sorted(maps.Keys(s.env.Mirrored))...) {
		some, err := s.kind(kind).List(ctx, of)
		if err != nil {
			return of, nil, err
		}
		for _, r := range some {
			r.Kind = kind
			all = append(all, r)
		}
	}
	return of, all, nil
}

// about names the resource in an error, which may be nil.
func about(r mirrored.Resource, err error) error {
	if err == nil {
		return nil
	}
	return stream.Errorf(stream.CodeUnavailable, "%s %s: %v", r.Kind, r.Name, err)
}
