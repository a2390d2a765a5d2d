package logsvc

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/logsvc/internal/pattern"
	"github.com/runnel-io/runnel/service/logsvc/internal/store"
)

// A token names a direction, and a place between two events. It grants nothing, so it needs no signature.
const (
	tokenFormat       = "%c/%d.%d.%d"
	forward, backward = 'f', 'b'
	endOfTimeMs       = 1 << 62
)

func token(direction rune, at store.Order) string {
	return fmt.Sprintf(tokenFormat, direction, at.TimeMs, at.Position, at.Index)
}

// readQuery returns the query for the events before endMs, and the place of its token or else its start.
// Without data protection policies nothing is masked, so unmask has no effect.
func readQuery(r *awsapi.Request, endMs int64, fromHead bool) (q store.Query, at store.Order, _ error) {
	q = store.Query{Backward: !fromHead, Limit: int(r.Int("limit", store.MaxBatchEvents))}
	q.From.TimeMs, q.Before.TimeMs = r.Int("startTime", 0), endMs
	if !r.Has("nextToken") {
		return q, q.From, nil
	}
	var direction rune
	_, err := fmt.Sscanf(r.Text("nextToken"), tokenFormat, &direction, &at.TimeMs, &at.Position, &at.Index)
	if err != nil || direction != forward && direction != backward || token(direction, at) != r.Text("nextToken") {
		return q, at, errToken
	}
	if q.Backward = direction == backward; q.Backward {
		q.Before = store.Earlier(q.Before, at)
	} else {
		q.From = store.Later(q.From, at)
	}
	return q, at, nil
}

func (s *Service) getEvents(ctx context.Context, r *awsapi.Request, g *store.Group) (shape.Reply, error) {
	q, at, err := readQuery(r, r.Int("endTime", endOfTimeMs), r.Bool("startFromHead"))
	if err != nil {
		return nil, err
	}
	if q.Stream, err = s.store.Stream(ctx, g, r.Text("logStreamName")); err != nil {
		return nil, err
	}
	page, err := s.store.Search(ctx, g, q)
	if q.Backward {
		slices.Reverse(page.Events)
	}
	// Clients recognize the end by getting their own token back.
	shown := store.Range{From: at, Before: at}
	if n := len(page.Events); n > 0 {
		shown = store.Range{From: page.Events[0].Order, Before: page.Events[n-1].Next()}
	} else if page.More && q.Backward {
		shown = store.Range{From: page.From, Before: page.From}
	} else if page.More {
		shown.Before = page.Before
	}
	return func(o shape.Out) {
		shapes.WriteList(o, "events", page.Events, writeEvent)
		o.Text("nextForwardToken", token(forward, shown.Before))
		o.Text("nextBackwardToken", token(backward, shown.From))
	}, err
}

func (s *Service) filterEvents(ctx context.Context, r *awsapi.Request, g *store.Group) (shape.Reply, error) {
	// Unlike GetLogEvents, this operation includes endTime, and begins at the head by default.
	q, _, err := readQuery(r, min(r.Int("endTime", endOfTimeMs), endOfTimeMs)+1, r.Bool("startFromHead") || !r.Has("startFromHead"))
	if err != nil {
		return nil, err
	}
	names, prefix := shapes.Texts(r.Get("logStreamNames")), r.Text("logStreamNamePrefix")
	if names != nil && prefix != "" {
		return nil, invalid("Specify logStreamNames or logStreamNamePrefix, but not both.")
	}
	q.StreamNames = func(name string) bool {
		return strings.HasPrefix(name, prefix) && (names == nil || slices.Contains(names, name))
	}
	if q.Messages, err = pattern.Compile(r.Text("filterPattern")); err != nil {
		return nil, err
	}
	page, err := s.store.Search(ctx, g, q)
	return func(o shape.Out) {
		shapes.WriteList(o, "events", page.Events, func(o shape.Out, e store.Event) {
			o.Text("logStreamName", e.Stream)
			writeEvent(o, e)
			o.Text("eventId", e.ID())
		})
		o.Texts("searchedLogStreams") // always empty, as on AWS
		if page.More && q.Backward {
			o.Text("nextToken", token(backward, page.From))
		} else if page.More {
			o.Text("nextToken", token(forward, page.Before))
		}
	}, err
}

func writeEvent(o shape.Out, e store.Event) {
	o.Int("timestamp", e.TimeMs)
	o.Text("message", e.Message)
	o.Int("ingestionTime", e.IngestedMs)
}
