package runner

import (
	"context"
	"strings"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/engine"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
	"github.com/runnel-io/runnel/stream"
)

// TailBatch is consecutive rows of an in-application stream.
type TailBatch struct {
	Columns []value.Column
	Rows    []value.Row
	Skipped int64 // rows before these that the reader was too slow for
}

type tailRequest struct {
	Application string `json:"application"` // its ID
	Version     int64  `json:"version"`
	Stream      string `json:"stream"`
	// Tap and Next are those of the last response. With an unknown tap, the call returns at once.
	Tap  string `json:"tap"`
	Next int64  `json:"next"`
}

type tailResponse struct {
	Tap     string         `json:"tap"` // empty if the node does not run that version
	Next    int64          `json:"next"`
	Columns []value.Column `json:"columns,omitempty"` // only if Tap is not the request's
	Rows    []byte         `json:"rows"`              // encoded values: ROWTIME and the columns of each row
	Skipped int64          `json:"skipped"`
}

const callTail broker.ServiceCall[tailRequest, tailResponse] = "sql.tail"

// Tail passes the rows of an in-application stream to f until ctx ends, f fails or the application
// stops. The first batch is empty and means that later rows will be seen.
//
// The caller was authorized for the source of one version, so an update ends Tail with
// CodeUnavailable.
//
// Tail shows rows before they are committed and never slows the application. Rows can be missed or
// repeated when the application moves to another node.
func (r *Runner) Tail(ctx context.Context, a app.Summary, name string, f func(TailBatch) error) error {
	req := tailRequest{Application: a.ID, Version: a.Version, Stream: name}
	var columns []value.Column
	for ; ; retry.Sleep(ctx, settlePause) {
		resp, err := atOwner(ctx, r, a, callTail, req)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if stream.CodeOf(err).Retryable() || err == nil && resp.Tap == "" {
			if err = r.checkRunning(ctx, a); err == nil {
				continue
			}
		}
		if err != nil {
			return err
		}
		attached := resp.Tap != req.Tap
		if req.Tap, req.Next = resp.Tap, resp.Next; attached {
			columns = resp.Columns
		}
		rows, err := decodeRows(resp.Rows, len(columns))
		if err == nil && (attached || len(rows) > 0) {
			err = f(TailBatch{columns, rows, resp.Skipped})
		}
		if err != nil {
			return err
		}
	}
}

// checkRunning returns an error if the application is known to have stopped or changed.
func (r *Runner) checkRunning(ctx context.Context, a app.Summary) error {
	now, err := r.cfg.Apps.Get(ctx, a.Key)
	switch {
	case stream.CodeOf(err) == stream.CodeNotFound || err == nil && now.ID != a.ID:
		return stream.Errorf(stream.CodeNotFound, "Application %s was deleted.", a.Name)
	case err == nil && !now.Status.Active():
		return notRunning(now.Summary)
	case err == nil && now.Version != a.Version:
		return stream.Errorf(stream.CodeUnavailable, "Application %s has been updated.", a.Name)
	}
	return nil
}

func decodeRows(data []byte, width int) (rows []value.Row, err error) {
	for len(data) > 0 {
		values := make([]value.Value, 1+width)
		for i := range values {
			if values[i], data, err = value.Decode(data); err != nil {
				return nil, err
			}
		}
		rows = append(rows, value.Row{Time: values[0].Int(), Values: values[1:]})
	}
	return rows, nil
}

func (r *Runner) handleTail(ctx context.Context, req tailRequest) (tailResponse, error) {
	s, err := r.session(req.Application)
	if err != nil || s.app.Version != req.Version {
		return tailResponse{}, nil // an error would be retried, which delays the end of a Tail
	}
	from, ok := findStream(s.program, req.Stream)
	if !ok {
		names := lists.Map(s.program.Streams(), func(other engine.Stream) string { return other.Name })
		return tailResponse{}, stream.Errorf(stream.CodeNotFound, "Application %s has no stream named %q. It has %s.", s.app.Name, req.Stream, strings.Join(names, ", "))
	}
	t, err := s.taps.open(s.ctx, from.Name, s.showsAllColumns(from.Name))
	if err != nil {
		return tailResponse{}, err
	}
	if t.id != req.Tap {
		return tailResponse{Tap: t.id, Next: t.end(), Columns: from.Columns}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, tapTimeout/4)
	defer cancel()
	defer context.AfterFunc(s.ctx, cancel)()
	return t.read(ctx, req.Next), nil
}
