package metricsvc

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/internal/fanout"
	"github.com/runnel-io/runnel/service/metricsvc/internal/cloudwatch"
	"github.com/runnel-io/runnel/service/metricsvc/internal/series"
	"github.com/runnel-io/runnel/service/metricsvc/internal/usage"
	"github.com/runnel-io/runnel/stream"
)

const peerTimeout = 3 * time.Second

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
	builtIn := cloudwatch.Reserved(m.Namespace)
	if !recorded(m) {
		return series.Result{Gaps: []string{fmt.Sprintf("Runnel does not record %s of %s with these dimensions", m.Name, m.Namespace)}}, nil
	}
	newest := r.env.Now().UnixMilli()/series.HourMs + cloudwatch.MaxFutureHours + 1 // another node's clock may be ahead
	req := readRequest{w.ID, max(w.From/series.HourMinutes, r.firstHour()), min((w.To-1)/series.HourMinutes, newest)}
	if req.FirstHour > req.LastHour {
		return series.Result{}, nil
	}
	sum, counted, lostBeforeMs := series.NewSum(w), map[uint64]bool{}, int64(0)
	var running []uint64
	for _, response := range askAll(ctx, r, callRead, req) {
		running = append(running, response.Process)
		lostBeforeMs = max(lostBeforeMs, response.LostBeforeMs)
		for _, c := range response.Chunks {
			counted[c.Tag] = true
			if err := sum.Add(c); err != nil {
				return series.Result{}, err
			}
		}
	}
	fromMs := w.From * series.MinuteMs
	if builtIn {
		createdMs := r.createdMs(m)
		lookedUp := m.Namespace == usage.Kinesis || m.Namespace == usage.Firehose
		if lookedUp && createdMs == 0 && len(counted) == 0 { // nothing suggests that the resource ever existed
			createdMs = math.MaxInt64
		}
		gaps := r.gaps(max(fromMs, createdMs), max(lostBeforeMs, r.nodeRemovedMs.Load()))
		return series.Result{Points: sum.Points(), Gaps: gaps}, nil
	}
	lost, err := r.lost(ctx, w, running)
	if err != nil {
		return series.Result{}, err
	}
	err = r.store.Chunks(ctx, w.ID, req.FirstHour, req.LastHour, func(c series.Chunk) error {
		if counted[c.Tag] {
			return nil
		}
		return sum.Add(c)
	})
	return series.Result{Points: sum.Points(), Gaps: append(r.gaps(fromMs, lostBeforeMs), lost...)}, err
}

// lost returns a reason if a process that is not among those running may have had unsaved samples in w.
// It must be called before the chunks are read, because a marker goes once they are saved.
func (r *reader) lost(ctx context.Context, w series.Window, running []uint64) ([]string, error) {
	markers, err := r.store.Markers(ctx, w.ID.Metric().Realm)
	firstMs, lastMs := int64(math.MaxInt64), int64(0)
	for _, m := range markers {
		if m.EndMs == 0 && (slices.Contains(running, m.Process) || slices.Contains(r.failed, m.Node)) { // gaps names a failed node
			continue
		}
		untilMs := cmp.Or(m.EndMs, r.env.Now().UnixMilli()) + m.AheadMs
		if m.FromMs < w.To*series.MinuteMs && w.From*series.MinuteMs <= untilMs {
			firstMs, lastMs = min(firstMs, m.FromMs), max(lastMs, untilMs)
		}
	}
	if firstMs > lastMs {
		return nil, err
	}
	const reason = "samples from %s to %s may be lost, because a node was still receiving metrics when it crashed or was backed up"
	return []string{fmt.Sprintf(reason, formatTime(firstMs), formatTime(lastMs))}, err
}

func formatTime(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) }

// gaps returns the reasons why samples since fromMs may be missing.
func (r *reader) gaps(fromMs, lostBeforeMs int64) []string {
	gaps := lists.Map(r.failed, func(node string) string { return "node " + node + " did not respond" })
	if fromMs < lostBeforeMs {
		gaps = append(gaps, "not every node has its samples from before "+formatTime(lostBeforeMs))
	}
	return gaps
}

// createdMs returns when the resource of a built-in metric was created, or 0 if it does not exist.
func (r *reader) createdMs(m series.Metric) int64 {
	for _, d := range m.Dimensions {
		if stream.CheckName(d.Value) != nil { // it could be the full name of another account's resource
			continue
		}
		switch name := r.env.Home.Full(m.Realm, d.Value); d.Name {
		case usage.StreamName:
			if s, ok := r.local.cluster.Metadata().Stream(name); ok && m.Namespace == usage.Kinesis { // Lookup could wait for an election in every query
				return s.CreatedMs
			}
		case usage.DeliveryStreamName:
			if info, err := r.env.Broker.LookupDelivery(name); err == nil {
				return info.CreatedMs
			}
		}
	}
	return 0
}

// List implements cloudwatch.Backend.
func (s *metrics) List(ctx context.Context, f series.Filter) (ids []series.ID, next series.ID, err error) {
	limit := f.Limit
	f.Limit++ // shows whether there is another page
	r := s.newReader()
	for _, response := range askAll(ctx, r, callList, f) {
		ids = append(ids, response.IDs...)
	}
	if !cloudwatch.Reserved(f.Namespace) {
		var saved []series.ID
		if saved, next, err = s.store.List(ctx, f); err != nil {
			return nil, "", err
		}
		ids = slices.DeleteFunc(append(ids, saved...), func(id series.ID) bool { return next != "" && id > next })
	}
	// A listing has no status, and failing every one would blind dashboards while a node is down. But an
	// empty one would claim that metrics do not exist which only the silent node may know.
	inStore := f.Namespace != "" && !cloudwatch.Reserved(f.Namespace) && s.env.KV.InUse()
	if len(ids) == 0 && f.After == "" && next == "" && len(r.failed) > 0 && !inStore {
		return nil, "", stream.Errorf(stream.CodeUnavailable, "No matching metric was found, but node %s did not respond and may have some. Try again.", r.failed[0])
	}
	if ids = series.First(ids, f.Limit); len(ids) > limit {
		return ids[:limit], ids[limit-1], nil
	}
	return ids, next, nil
}
