package videosvc

import (
	"context"
	"math"

	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/service/videosvc/internal/store"
)

// position is where GetMedia continues: at the first fragment after a number that reaches a time.
type position struct {
	after  uint64
	by     store.Clock
	timeMs int64
}

func (p position) reachedBy(f store.Fragment) bool {
	return f.TimeMs(p.by)+max(1, f.DurationMs) > p.timeMs
}

func (s *Service) seek(ctx context.Context, v *store.Stream, selector shape.Struct) (p position, err error) {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	switch kind := selector.Text("StartSelectorType"); kind {
	case "FRAGMENT_NUMBER":
		p.after, err = parseNumber("AfterFragmentNumber", selector.Text("AfterFragmentNumber"))
	case "CONTINUATION_TOKEN":
		p.after, err = parseNumber("ContinuationToken", selector.Text("ContinuationToken"))
	case "NOW":
		newest, err := s.newest(ctx, v)
		return position{after: max(1, newest.Number) - 1}, err
	case "PRODUCER_TIMESTAMP", "SERVER_TIMESTAMP":
		if !selector.Has("StartTimestamp") {
			return p, invalid("StartSelectorType %s needs StartTimestamp.", kind)
		}
		return s.seekTime(ctx, v, position{by: clockOf(kind), timeMs: max(0, selector.Int("StartTimestamp", 0))})
	}
	return p, err
}

// newest returns the zero Fragment for an empty stream.
func (s *Service) newest(ctx context.Context, v *store.Stream) (store.Fragment, error) {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	latest, err := s.store.Latest(ctx, v, 1)
	if len(latest) == 0 {
		return store.Fragment{}, err
	}
	return latest[0], err
}

// seekTime moves p to the latest fragment that contains its time, or else to the next one, which may not exist yet.
// Of fragments that start at the same time, it picks the first that was uploaded.
func (s *Service) seekTime(ctx context.Context, v *store.Stream, p position) (position, error) {
	newest, err := s.newest(ctx, v)
	if err != nil {
		return p, err
	}
	p.after = newest.Number
	longestMs := 2 * maxFragmentDuration.Milliseconds() // with the duration of the last frame
	q := store.Query{By: p.by, FromMs: max(0, p.timeMs-longestMs), ToMs: math.MaxInt64, Limit: 100}
	for foundMs := int64(-1); ; {
		page, err := s.store.List(ctx, v, q)
		for _, f := range page {
			startMs := f.TimeMs(p.by)
			if startMs > p.timeMs && foundMs >= 0 {
				return p, nil
			}
			if startMs > foundMs && p.reachedBy(f) {
				p.after, foundMs = f.Number-1, startMs
			}
			q.FromMs, q.After = startMs, f.Number
		}
		if err != nil || len(page) < q.Limit {
			return p, err
		}
	}
}
