package rpc

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/runnel-io/runnel/internal/lib/retry"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/control"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/preview"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/runner"
	"github.com/runnel-io/runnel/stream"
)

const reattachPause = 100 * time.Millisecond

func (s *Server) TailApplication(req *runnelv1.TailApplicationRequest, out runnelv1.SqlService_TailApplicationServer) error {
	return s.with(req, func(key app.Key) error {
		place, err := s.Previews.Admit(key.Realm.Account)
		if err != nil {
			return err
		}
		defer place.Close()
		return s.supervise(out.Context(), func(ctx context.Context, may control.Authorize) error {
			for {
				if err := s.tailVersion(ctx, may, key, req, out); err != nil && stream.CodeOf(err) != stream.CodeUnavailable {
					return err
				}
				if err := retry.Wait(ctx, reattachPause); err != nil {
					return err
				}
			}
		})
	})
}

// tailVersion sends rows until the application is updated, stops or moves. An update can change the
// source, so each version is authorized.
func (s *Server) tailVersion(ctx context.Context, may control.Authorize, key app.Key, req *runnelv1.TailApplicationRequest, out runnelv1.SqlService_TailApplicationServer) error {
	a, err := s.Manager.Apps.Get(ctx, key)
	if err != nil {
		return err
	}
	if err := s.Manager.AuthorizeInputs(ctx, may, &a.Definition); err != nil {
		return err
	}
	if !a.Status.Active() {
		return stream.Errorf(stream.CodeInUse, "application %s is not running: %s", a.Name, cmp.Or(a.StopReason, "its status is "+string(a.Status)))
	}
	code, err := s.Previews.Compile(ctx, &a.Definition, preview.CompileApplication)
	if err != nil {
		return err
	}
	streams, err := code.Find(cmp.Or(req.GetSqlStream(), code.Main))
	code.Release() // a tail keeps only the columns of its stream
	if err != nil {
		return err
	}
	started := &runnelv1.SqlStarted{Streams: streamMessages(streams, code.Inputs)}
	buffer := newRowBuffer(streams, req.GetMaxRowsPerSecond(), func(rows *runnelv1.SqlRows) error {
		return out.Send(&runnelv1.TailApplicationResponse{Event: &runnelv1.TailApplicationResponse_Rows{Rows: rows}})
	})
	err = s.Runner.Tail(ctx, a.Summary, streams[0].Name, func(batch runner.TailBatch) error {
		if len(batch.Rows) == 0 && batch.Skipped == 0 { // attached, perhaps again after a gap
			return out.Send(&runnelv1.TailApplicationResponse{Event: &runnelv1.TailApplicationResponse_Started{Started: started}})
		}
		buffer.streams[0].skipped += uint64(batch.Skipped)
		for _, row := range batch.Rows {
			if buffer.Add(0, row) {
				if err := buffer.Flush(); err != nil {
					return err
				}
			}
		}
		return buffer.flush(true)
	})
	if stopped, ok := errors.AsType[*stream.Error](err); ok && stopped.Code == stream.CodeInvalidArgument {
		return stream.Errorf(stream.CodeInUse, "%s", stopped.Message) // the same code as before attaching
	}
	return err
}
