package bucketcheck

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

const (
	// The first member's interval is minInterval, and the last one's almost twice that.
	minInterval = 10 * time.Second
	callTimeout = 3 * time.Second
	// retryDelay separates a node's attempts to get its first verdict.
	retryDelay = time.Second
	// unwritableWait is how long a node that cannot write waits for the probe of one that can.
	unwritableWait = 30 * time.Second
	maxNamedNodes  = 3
)

// Run runs rounds until ctx ends.
func (k *Checker) Run(ctx context.Context) {
	if !k.takesPart() {
		return
	}
	for !k.isDecided() && ctx.Err() == nil {
		t := k.cluster.Topology()
		// Outdated metadata might lack the very nodes that differ.
		if t.Formed && k.cluster.ReadBarrier(ctx) == nil {
			k.round(ctx)
		}
		select {
		case <-k.decided:
		case <-t.Superseded():
		case <-time.After(retryDelay):
		case <-ctx.Done():
		}
	}
	for retry.Sleep(ctx, k.untilDue()) && ctx.Err() == nil {
		if k.untilDue() <= 0 {
			k.setLastRound()
			k.round(ctx)
		} else {
			k.checkWritable(ctx)
		}
	}
}

func (k *Checker) setLastRound() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.lastRound = time.Now()
}

func (k *Checker) sinceLastRound() time.Duration {
	k.mu.Lock()
	defer k.mu.Unlock()
	return time.Since(k.lastRound)
}

func (k *Checker) untilDue() time.Duration {
	members := k.members()
	rank := max(0, slices.Index(members, k.cluster.NodeID()))
	return minInterval + minInterval*time.Duration(rank)/time.Duration(max(1, len(members))) - k.sinceLastRound()
}

func (k *Checker) members() (ids []string) {
	for _, n := range k.cluster.Topology().Nodes {
		if n.State != metadata.NodeRemoved {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// round reaches a verdict if some node has a problem, or a majority of the metadata's voters has none. Nodes that are down
// change nothing.
func (k *Checker) round(ctx context.Context) {
	members := k.members()
	p := k.newProbe()
	if slices.Equal(members, []string{p.Writer}) {
		k.apply(verdict{probe: p, Nodes: members})
		k.retryWrite(ctx)
		return
	}
	if err := k.write(ctx, p); err != nil {
		// If no node can write, none can scatter objects, and users must be able to read and delete them.
		if !k.isDecided() && k.sinceLastRound() >= unwritableWait {
			k.cluster.Logger().Warn("cannot write to the directory of the buckets to check that it is shared; assuming that it is", "error", err)
			k.apply(verdict{probe: p})
		}
		return
	}
	responses, errs := askAll(ctx, k.cluster, members, probeCall, p)
	k.remove(ctx, p)
	_, voters := k.cluster.LinkMembers()
	v, ok := judge(p, members, voters, responses, errs)
	if !ok {
		return
	}
	k.apply(v)
	var others []string
	for i, node := range members {
		if errs[i] == nil && !responses[i].Abstains && node != p.Writer {
			others = append(others, node)
		}
	}
	askAll(ctx, k.cluster, others, verdictCall, v) // a node that misses it gets the next one
}

func judge(p probe, members, voters []string, responses []probeResponse, errs []error) (v verdict, ok bool) {
	agreeing, differing := []string{}, []string{p.Writer}
	var problems []string
	responded := 0
	for i, node := range members {
		switch {
		case stream.CodeOf(errs[i]) == stream.CodeInvalidArgument: // its release does not know the call
		case errs[i] != nil:
			continue
		case responses[i].Problem != "":
			differing, problems = append(differing, node), append(problems, "node "+node+" "+responses[i].Problem)
		case !responses[i].Abstains:
			agreeing = append(agreeing, node)
		}
		if slices.Contains(voters, node) {
			responded++
		}
	}
	if len(problems) == 0 {
		return verdict{probe: p, Nodes: agreeing}, 2*responded > len(voters)
	}
	if more := len(problems) - maxNamedNodes; more > 0 {
		problems = append(problems[:maxNamedNodes], fmt.Sprintf("%d more nodes differ", more))
	}
	return verdict{probe: p, Problem: strings.Join(problems, ", and "), Nodes: differing}, true
}

func askAll[Req, Resp any](ctx context.Context, c *cluster.Cluster, nodes []string, call cluster.Call[Req, Resp], req Req) ([]Resp, []error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	responses, errs := make([]Resp, len(nodes)), make([]error, len(nodes))
	var calls sync.WaitGroup
	for i, node := range nodes {
		calls.Go(func() { responses[i], errs[i] = cluster.AtNode(ctx, c, node, call, req) })
	}
	calls.Wait()
	return responses, errs
}
