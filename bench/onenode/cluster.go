package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/bench/onenode/internal/host"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/freeport"
)

// evenAfter is for how long nothing must have moved in a new cluster.
const evenAfter = 4 * time.Second

// startCluster runs nodes of a new cluster and returns the first, which has the
// others. given: clients call one node each, which forwards what others lead.
func startCluster(ctx context.Context, program, dir string, count int, given bool) (*node, error) {
	peers, err := freeport.Addrs(count)
	if err != nil {
		return nil, err
	}
	nodes := make([]*node, count)
	var all errgroup.Group
	for i := range nodes {
		all.Go(func() (err error) {
			nodes[i], err = startProcess(ctx, program, "server", "--data-dir", filepath.Join(dir, "node-"+strconv.Itoa(i+1)),
				"--peer", peers[i], "--join", strings.Join(peers, ","), "--bootstrap-expect", strconv.Itoa(count))
			return err
		})
	}
	err = all.Wait()
	first := nodes[0]
	for i, n := range nodes {
		if n == nil {
			continue
		}
		if err != nil {
			err = errors.Join(err, n.kill())
		} else if i > 0 {
			first.others = append(first.others, n)
		}
	}
	if err != nil {
		return nil, err
	}
	if err := first.balance(ctx); err != nil {
		return nil, errors.Join(err, first.kill())
	}
	if !given {
		return first, nil
	}
	first.given = true
	for _, o := range first.others {
		o.given = true
		c, err := o.connect(connections)
		if err != nil {
			return nil, errors.Join(err, first.kill())
		}
		first.spread = append(first.spread, c)
	}
	return first, nil
}

// also are clients of the other nodes, if one does not call them all.
func (n *node) also() []*client.Client { return n.spread }

// balance returns when replicas and leaders are where they stay.
func (n *node) balance(ctx context.Context) error {
	c, err := n.connect(1)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	if err := c.Balance(ctx); err != nil {
		return err
	}
	for last, since := "", time.Now(); time.Since(since) < evenAfter; {
		s, err := c.ClusterStatus(ctx)
		if err != nil {
			return err
		}
		now := ""
		for _, g := range s.Groups {
			now += fmt.Sprint(g.Leader, g.Members)
		}
		if now != last || len(s.Todo) > 0 {
			last, since = now, time.Now()
		}
		if err := host.Pause(ctx, 200*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}
