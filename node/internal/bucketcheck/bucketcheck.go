// Package bucketcheck finds out whether the nodes see the same directory of buckets, and holds back
// everything that uses buckets until they do. Like package tiercheck, it compares contents and not paths.
//
// In a round, one node creates a file with a random name, has the others look for it, and sends them
// the verdict. A node runs a round when it starts, and when it has not been part of one for its interval.
// The intervals differ, so normally one node runs them all and the traffic is linear in the nodes.
package bucketcheck

import (
	"context"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/stream"
)

const (
	// firstVerdictWait is how long a call waits for the first round after a start.
	firstVerdictWait = 5 * time.Second
	// problemLifetime is how long a problem outlasts good verdicts that do not cover its nodes. It exceeds
	// every interval, so that a node which reaches only some others cannot keep clearing the alarm.
	problemLifetime = 30 * time.Second

	remedy = "restart the nodes with a --delivery-to that is one shared directory or object store, and copy into it what was written elsewhere"
)

// Place is where a node keeps its buckets. A node with the zero Place takes no part.
type Place struct {
	Dir    string
	Remote bool // an object store
}

// Checker holds a node's knowledge of whether its buckets are shared. It is safe for concurrent use.
type Checker struct {
	cluster *cluster.Cluster
	place   Place
	root    *os.Root      // of place.Dir
	looking chan struct{} // bounds the goroutines that a hanging file system can hold
	decided chan struct{} // closed by the first verdict

	mu        sync.Mutex
	seen      map[string]string // the last probe that this node has found, by its writer
	lastRound time.Time         // of any node
	problem   verdict           // the last bad one, until it is cleared
	problemAt time.Time
	// unusable is why this node's last access to the directory failed. It says nothing about the other
	// nodes, which keep using their buckets.
	unusable error
	// unwritable is why this node could not write its last probe. Finding another node's does not clear it.
	unwritable error
}

// Open returns a checker, which must be registered before it is used.
func Open(place Place) (k *Checker, err error) {
	k = &Checker{place: place, looking: make(chan struct{}, 16), decided: make(chan struct{}), seen: map[string]string{}, lastRound: time.Now()}
	if place.Dir != "" {
		k.root, err = os.OpenRoot(place.Dir)
	}
	return k, err
}

// Close releases the directory. A nil Checker has none.
func (k *Checker) Close() error {
	if k == nil || k.root == nil {
		return nil
	}
	return k.root.Close()
}

// Register connects k to a cluster that is about to open.
func (k *Checker) Register(c *cluster.Cluster) {
	k.cluster = c
	if !k.takesPart() {
		close(k.decided)
	}
	cluster.Handle(c, probeCall, k.serveProbe)
	cluster.Handle(c, verdictCall, func(_ context.Context, v verdict) (cluster.Empty, error) {
		k.receive(v)
		return cluster.Empty{}, nil
	})
	c.Health().Add(k.conditions)
}

func (k *Checker) takesPart() bool { return k.place != Place{} && !k.cluster.Standalone() }

func (k *Checker) isDecided() bool {
	select {
	case <-k.decided:
		return true
	default:
		return false
	}
}

// Await returns nil if the buckets may be used, and otherwise an error with stream.CodeUnavailable that
// is fit for users. It waits briefly for the first verdict.
func (k *Checker) Await(ctx context.Context) error {
	if !k.isDecided() {
		ctx, cancel := context.WithTimeout(ctx, firstVerdictWait)
		defer cancel()
		select {
		case <-k.decided:
		case <-ctx.Done():
			return stream.Errorf(stream.CodeUnavailable, "this node has not confirmed yet that the other nodes see the same buckets; retry shortly")
		}
	}
	if k.Unshared() {
		return stream.Errorf(stream.CodeUnavailable,
			`the nodes do not share one --delivery-to, so each would see only some of the objects; an operator can find the cause with "runnel cluster status"`)
	}
	return nil
}

// Unshared reports whether the nodes are known to see different buckets. It does not block.
func (k *Checker) Unshared() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.problem.Problem != ""
}

func (k *Checker) conditions() []health.Condition {
	k.mu.Lock()
	defer k.mu.Unlock()
	node := "node " + k.cluster.NodeID()
	c := health.Condition{Kind: health.BucketsUnshared, Subject: "--delivery-to of " + node}
	switch {
	case k.problem.Problem != "":
		c.Subject, c.Remedy = "--delivery-to", remedy
		c.Message = "the nodes do not share --delivery-to, so delivery to buckets waits, and queries and S3 calls fail: " + k.problem.Problem
	case k.unusable != nil:
		c.Message = node + " cannot use --delivery-to: " + k.unusable.Error()
		c.Remedy = "repair the mount, and restart the node"
	case k.unwritable != nil:
		c.Message = node + " cannot write to the --delivery-to directory " + k.place.Dir + ": " + k.unwritable.Error()
		c.Remedy = "make the directory writable; if you mount it again, restart the node"
	default:
		return nil
	}
	return []health.Condition{c}
}

// receive applies another node's verdict. A good one counts only if this process has found that probe.
func (k *Checker) receive(v verdict) {
	k.mu.Lock()
	found := k.seen[v.Writer] == v.Name
	k.mu.Unlock()
	if k.takesPart() && (found || v.Problem != "") {
		k.apply(v)
	}
}

func (k *Checker) apply(v verdict) {
	k.mu.Lock()
	defer k.mu.Unlock()
	uncovered := func(node string) bool { return !slices.Contains(v.Nodes, node) }
	switch had := k.problem.Problem != ""; {
	case v.Problem != "":
		if !had {
			k.cluster.Logger().Error("the nodes do not share --delivery-to; buckets are unavailable until they do", "problem", v.Problem)
		}
		k.problem, k.problemAt = v, time.Now()
	case had && (!slices.ContainsFunc(k.problem.Nodes, uncovered) || time.Since(k.problemAt) >= problemLifetime):
		k.cluster.Logger().Info("the nodes share --delivery-to again")
		k.problem = verdict{}
	}
	if !k.isDecided() {
		close(k.decided)
	}
}
