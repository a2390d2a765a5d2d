// Package tiercheck protects tiered records from a --tier-to that is dropped, changed, or different
// on each node. It compares what the locations contain, not how they are spelled: two URLs can name one
// bucket, and one path can name a different directory on each machine.
package tiercheck

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/stream"
)

const (
	probePrefix  = "probes/"
	probeTimeout = 10 * time.Second
	// confirmedFor is how long the result of a successful probe is trusted.
	confirmedFor = time.Minute
)

type probeRequest struct {
	Name string `json:"Name"`
}

type probeResponse struct {
	Problem string `json:"Problem"` // completes "node N ..."; "" if the node has read the object
}

var probeCall = cluster.Call[probeRequest, probeResponse]{Name: "tier.probe", Idempotent: true}

// SharedStore is a tier.Store that is changed only while the other nodes use the same store.
// Otherwise all replicas would drop records whose only copy a single node can reach.
type SharedStore struct {
	tier.Store // nil on a node without --tier-to, which only responds to probes

	cluster     *cluster.Cluster
	probing     chan struct{} // holds a value during a probe
	confirmedAt time.Time     // guarded by probing
}

// NewSharedStore wraps store, which may be nil. Register must be called before the result is used.
func NewSharedStore(store tier.Store) *SharedStore {
	return &SharedStore{Store: store, probing: make(chan struct{}, 1)}
}

// Register connects s to a cluster that is about to open.
func (s *SharedStore) Register(c *cluster.Cluster) {
	s.cluster = c
	cluster.Handle(c, probeCall, s.serveProbe)
}

// Put implements tier.Store.
func (s *SharedStore) Put(ctx context.Context, name string, write func(io.Writer) error) error {
	if err := s.confirm(ctx, s.otherNodes()); err != nil {
		return err
	}
	return s.Store.Put(ctx, name, write)
}

// Remove implements tier.Store. In the wrong store it would succeed, and leave the object behind forever.
func (s *SharedStore) Remove(ctx context.Context, name string) error {
	// An object that is present needs no probe, which a full store would reject.
	if body, err := s.Store.OpenRange(ctx, name, 0, 1); err == nil {
		_ = body.Close()
	} else if err := s.confirm(ctx, s.otherNodes()); err != nil {
		return err
	}
	return s.Store.Remove(ctx, name)
}

// OpenRange implements tier.Store. It logs failures, because clients are not told their causes.
func (s *SharedStore) OpenRange(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	body, err := s.Store.OpenRange(ctx, name, offset, length)
	if err != nil && context.Cause(ctx) != context.Canceled {
		s.cluster.Logger().Warn("cannot read from tiered storage", "object", name, "error", err)
	}
	return body, err
}

func (s *SharedStore) otherNodes() (ids []string) {
	if s.cluster.Standalone() {
		return nil
	}
	for _, n := range s.cluster.Topology().Nodes {
		if n.State != metadata.NodeRemoved && n.ID != s.cluster.NodeID() {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// confirm writes an object with a random name and has the other nodes read it.
func (s *SharedStore) confirm(ctx context.Context, others []string) error {
	if len(others) == 0 {
		return nil
	}
	select {
	case s.probing <- struct{}{}:
		defer func() { <-s.probing }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if time.Since(s.confirmedAt) < confirmedFor {
		return nil
	}
	prefix := probePrefix + s.cluster.NodeID() + "-"
	name := prefix + rand.Text()
	err := s.Store.Put(ctx, name, func(w io.Writer) error {
		_, err := io.WriteString(w, "Runnel checks that all nodes can read this object.\n")
		return err
	})
	if err != nil {
		return err
	}
	if err := errors.Join(s.ask(ctx, others, name), s.removeAll(ctx, prefix)); err != nil {
		return err
	}
	s.confirmedAt = time.Now()
	return nil
}

// ask succeeds if a majority of all nodes can read an object and no node reports that it cannot.
// Nodes that are down must not stop uploads.
func (s *SharedStore) ask(ctx context.Context, others []string, name string) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var calls sync.WaitGroup
	problems, silent := make([]error, len(others)), make([]string, len(others))
	for i, node := range others {
		calls.Go(func() {
			if response, err := cluster.AtNode(ctx, s.cluster, node, probeCall, probeRequest{name}); err != nil {
				silent[i] = node
			} else if response.Problem != "" {
				problems[i] = fmt.Errorf("node %s %s", node, response.Problem)
			}
		})
	}
	calls.Wait()
	if err := errors.Join(problems...); err != nil {
		return fmt.Errorf("--tier-to must name the same bucket or shared directory on every node, but %w", err)
	}
	if silent = slices.DeleteFunc(silent, func(node string) bool { return node == "" }); 2*len(silent) >= len(others)+1 {
		return fmt.Errorf("cannot confirm that a majority of nodes share --tier-to: no response from %s", strings.Join(silent, ", "))
	}
	return nil
}

// removeAll removes this node's probes, including any that a crash left behind.
func (s *SharedStore) removeAll(ctx context.Context, prefix string) error {
	for name, err := range s.List(ctx, prefix) {
		if err == nil {
			err = s.Store.Remove(ctx, name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *SharedStore) serveProbe(ctx context.Context, req probeRequest) (probeResponse, error) {
	if !strings.HasPrefix(req.Name, probePrefix) {
		return probeResponse{}, stream.Errorf(stream.CodeInvalidArgument, "%.100q is not the name of a probe", req.Name)
	}
	if s.Store == nil {
		return probeResponse{"was started without --tier-to"}, nil
	}
	body, err := s.Store.OpenRange(ctx, req.Name, 0, 1)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return probeResponse{"does not see the objects that this node writes"}, nil
	case err != nil:
		return probeResponse{"cannot read from its location: " + err.Error()}, nil
	}
	return probeResponse{}, body.Close()
}
