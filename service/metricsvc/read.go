package metricsvc

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/service/internal/fanout"
	"github.com/runnel-io/runnel/service/metricsvc/internal/cloudwatch"
	"github.com/runnel-io/runnel/service/metricsvc/internal/series"
	"github.com/runnel-io/runnel/stream"
)

const (
	peerTimeout   = 3 * time.Second
	listWarnEvery = time.Minute
)

// reader reads the whole cluster's metrics for one request.
//
// It must ask the nodes before the store. A node releases a chunk only after saving it, so in that
// order a chunk is found in at least one of the two places.
type reader struct {
	*metrics

	nodes  []string // that have responded so far; a failed one is not waited for again
	failed []string
}

// NewReader implements cloudwatch.Backend.
func (s *metrics) NewReader() cloudwatch.Reader { return s.newReader() }

func (s *metrics) newReader() *reader {
	return &reader{metrics: s, nodes: fanout.Nodes(s.local.cluster)}
}

// askAll runs a call on all nodes at once and returns the responses that arrive.
func askAll[Req, Resp any](ctx context.Context, r *reader, call cluster.Call[Req, Resp], req Req) (responses []Resp) {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	ask := func(node string) (Resp, error) { return cluster.AtNode(ctx, r.local.cluster, node, call, req) }
	for _, result := range fanout.Ask(ctx, r.nodes, ask) {
		if result.Err != nil {
			r.log.Debug("cannot read a node's metrics", "node", result.Node, "error", result.Err)
			r.failed = append(r.failed, result.Node)
		} else {
			responses = append(responses, result.Value)
		}
	}
	r.nodes = slices.DeleteFunc(r.nodes, func(node string) bool { return slices.Contains(r.failed, node) })
	return responses
}

// Read implements cloudwatch.Reader.
func (r *reader) Read(ctx context.Context, w series.Window) (series.Result, error) {
	m := w.ID.Metric()
	builtIn := series.Reserved(m.Namespace)
	if !recorded(m) {
		reason := fmt.Sprintf("Runnel does not record %s of %s with these dimensions", m.Name, m.Namespace)
		return series.Result{Gaps: []series.Gap{{Reason: reason, ToMs: math.MaxInt64}}}, nil
	}
	newest := r.env.Now().UnixMilli()/series.HourMs + series.MaxFutureHours + 1 // another node's clock may be ahead
	req := readRequest{w.ID, max(w.From/series.HourMinutes, r.firstHour()), min((w.To-1)/series.HourMinutes, newest)}
	if req.FirstHour > req.LastHour {
		return series.Result{}, nil
	}
	sum, counted, lostBeforeMs := series.NewSum(w), map[uint64]bool{}, int64(0)
	var running []uint64
	var crashes []span
	for _, response := range askAll(ctx, r, callRead, req) {
		running, crashes = append(running, response.Process), append(crashes, response.Crashes...)
		lostBeforeMs = max(lostBeforeMs, response.LostBeforeMs)
		for _, c := range response.Chunks {
			counted[c.Tag] = true
			if err := sum.Add(c); err != nil {
				return series.Result{}, err
			}
		}
	}
	gaps := []series.Gap{{Reason: "not every node has its samples from before " + formatTime(lostBeforeMs), ToMs: lostBeforeMs, Horizon: true}}
	if builtIn {
		return series.Result{Points: sum.Points(), Gaps: within(w, r.builtInGaps(m, len(counted) > 0, gaps, crashes))}, nil
	}
	unsaved, err := r.unsaved(ctx, w, running)
	if err != nil {
		return series.Result{}, err
	}
	err = r.store.Chunks(ctx, w.ID, req.FirstHour, req.LastHour, func(c series.Chunk) error {
		if counted[c.Tag] {
			return nil
		}
		return sum.Add(c)
	})
	return series.Result{Points: sum.Points(), Gaps: within(w, append(unsaved, gaps...))}, err
}

// List implements cloudwatch.Backend.
func (s *metrics) List(ctx context.Context, f series.Filter) (ids []series.ID, next series.ID, err error) {
	limit := f.Limit
	f.Limit++ // shows whether there is another page
	r := s.newReader()
	for _, response := range askAll(ctx, r, callList, f) {
		ids = append(ids, response.IDs...)
	}
	if !series.Reserved(f.Namespace) || len(r.failed) > 0 && s.savesNames() {
		var saved []series.ID
		if saved, next, err = s.store.List(ctx, f); err != nil {
			return nil, "", err
		}
		ids = slices.DeleteFunc(append(ids, saved...), func(id series.ID) bool { return next != "" && id > next })
	}
	// A listing has no status, and failing every one would blind dashboards while a node is down. But an
	// empty one would claim that metrics do not exist which only the silent node may know.
	inStore := s.savesNames() || f.Namespace != "" && !series.Reserved(f.Namespace) && s.env.KV.InUse()
	if len(ids) == 0 && f.After == "" && next == "" && len(r.failed) > 0 && !inStore {
		return nil, "", stream.Errorf(stream.CodeUnavailable, "No matching metric was found, but node %s did not respond and may have some. Try again.", r.failed[0])
	}
	if len(r.failed) > 0 {
		s.warnOfPartialList(r.failed)
	}
	if ids = series.First(ids, f.Limit); len(ids) > limit {
		return ids[:limit], ids[limit-1], nil
	}
	return ids, next, nil
}

// warnOfPartialList logs what the response of ListMetrics has no field for. Dashboards repeat that call often.
func (s *metrics) warnOfPartialList(silent []string) {
	now := s.env.Now()
	if last := s.listWarned.Load(); (last == nil || now.Sub(*last) >= listWarnEvery) && s.listWarned.CompareAndSwap(last, &now) {
		s.log.Warn("ListMetrics may have omitted metrics, because nodes did not respond", "nodes", silent)
	}
}
