package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/runnel-io/runnel/bench/onenode/internal/host"
)

// metric reads one number without labels from the node's metrics.
func (n *node) metric(ctx context.Context, name string) (float64, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, n.admin+"/metrics", nil)
	if err != nil {
		return 0, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, fmt.Errorf("metrics: %w", err)
	}
	defer func() { _ = resp.Body.Close() }()
	lines := bufio.NewScanner(resp.Body)
	for lines.Scan() {
		if v, ok := strings.CutPrefix(lines.Text(), name+" "); ok {
			return strconv.ParseFloat(v, 64)
		}
	}
	return 0, errors.Join(lines.Err(), fmt.Errorf("the node has no metric %s", name))
}

const (
	drainQuiet    = 12 * time.Second // nothing was written for so long: compactions, which may wait for 10, are done
	drainPatience = 10 * time.Minute
	drainNoise    = 1 << 20 // watermarks and the like
)

// drain waits until the node has nothing more to write and tells how many bytes
// it has written since it began.
func (n *node) drain(ctx context.Context) (int64, error) {
	deadline := time.Now().Add(drainPatience)
	before, err := host.WrittenBytes(n.pid())
	if err != nil {
		return 0, err
	}
	for {
		if err := host.Pause(ctx, drainQuiet); err != nil {
			return 0, err
		}
		now, err := host.WrittenBytes(n.pid())
		if err != nil {
			return 0, err
		}
		if now-before < drainNoise {
			return now, nil
		}
		if time.Now().After(deadline) {
			return 0, fmt.Errorf("the node is still writing to disk after %v", drainPatience)
		}
		before = now
	}
}

// ownTime is the processor time that the node's process has used.
func (n *node) ownTime() (time.Duration, error) { return host.TimeOf(n.pid()) }

// processorTime is that of all nodes of the cluster.
func (n *node) processorTime() (all time.Duration, err error) {
	for _, one := range append([]*node{n}, n.others...) {
		t, err := one.ownTime()
		if err != nil {
			return 0, err
		}
		all += t
	}
	return all, nil
}
