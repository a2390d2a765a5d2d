package rpc

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/lib/retry"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/internal/mirrored"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/connect"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/reverse"
	"github.com/runnel-io/runnel/stream"
)

// rejoinTimeout is how long ReverseMirror waits for the kept streams to become copies.
const rejoinTimeout = time.Minute

// reversal is one call of ReverseMirror.
type reversal struct {
	*Server
	req *runnelv1.ReverseMirrorRequest
	out runnelv1.MirrorService_ReverseMirrorServer
	// last is held back, because it carries the warnings. An older client would show a response that has only
	// those as a stream.
	last     *runnelv1.ReverseMirrorResponse
	warnings []string
}

func (s *Server) ReverseMirror(req *runnelv1.ReverseMirrorRequest, out runnelv1.MirrorService_ReverseMirrorServer) error {
	r := &reversal{Server: s, req: req, out: out}
	return s.untilStopping(out.Context(), func(ctx context.Context) error {
		warnings, err := s.create(ctx, req.GetName(), req.GetSpec(), r.prepare)
		if err == nil {
			r.awaitRejoin(ctx)
		}
		if warnings = append(warnings, r.warnings...); len(warnings) > 0 {
			if r.last == nil {
				r.last = &runnelv1.ReverseMirrorResponse{}
			}
			r.last.Warnings = warnings
		}
		if sendErr := r.send(nil); err == nil {
			return sendErr
		}
		return err
	})
}

// send sends the previous response, and holds back next.
func (r *reversal) send(next *runnelv1.ReverseMirrorResponse) (err error) {
	if r.last != nil {
		err = r.out.Send(r.last)
	}
	r.last = next
	return err
}

// prepare stops or deletes the local streams, and notes those that are kept in m. Its planner makes copies of them.
func (r *reversal) prepare(ctx context.Context, m *definition.Mirror, source *connect.Source) error {
	if source.Runnel == nil {
		return stream.Errorf(stream.CodeInvalidArgument, "only a mirror between Runnel clusters can be reversed, and %s offers no such gRPC API", m.Spec.From)
	}
	if err := r.checkTablesFree(ctx, m); err != nil {
		return err
	}
	cfg := r.Planners.Reversal(m, source)
	cfg.Export, cfg.ClearText = r.req.GetExport(), r.req.GetExportClearText()
	for _, st := range m.Streams {
		local := r.Store.LocalName(m, st.Name)
		if err := reverse.Check(ctx, cfg, local, st.Name); err != nil {
			return err
		}
		if mirrored.StateOf(r.Env.Broker, r.Env.Broker.Incarnation(local)) == mirror.Copying {
			return stream.Errorf(stream.CodeInUse, "stream %s is already the copy of another mirror; select only the other streams with --stream", local)
		}
	}
	if err := r.takeOverLeases(ctx, m, source); err != nil {
		return err
	}
	for i := range m.Streams {
		if err := r.prepareStream(ctx, cfg, r.Store.LocalName(m, m.Streams[i].Name), &m.Streams[i]); err != nil {
			return err
		}
	}
	m.CreatedMs = r.Env.Now().UnixMilli() // the export may have taken long
	replaced := *m
	replaced.Streams = slices.DeleteFunc(slices.Clone(m.Streams), func(st definition.Stream) bool { return st.Copy != 0 })
	return r.checkNamesFree(ctx, &replaced, source)
}

func (r *reversal) prepareStream(ctx context.Context, cfg reverse.Config, local string, st *definition.Stream) error {
	result, err := reverse.Prepare(ctx, cfg, local, st.Name)
	if err != nil {
		return err
	}
	if st.Copy, st.Identity = result.Kept, result.Source; st.Copy != 0 {
		groups, err := r.Standby.GroupsInUse(ctx, local)
		if err != nil {
			return err
		}
		if len(groups) > 0 {
			r.warnings = append(r.warnings, fmt.Sprintf("consumer groups of stream %s still have members here, which will process the copied records too: %.1000s",
				st.Name, strings.Join(groups, ", ")))
		}
	}
	return r.send(&runnelv1.ReverseMirrorResponse{
		Stream: st.Name, Records: result.Records, Bytes: result.Bytes, Location: result.Location, Kept: st.Copy != 0, ReplacedBecause: result.ReplacedBecause,
	})
}

// awaitRejoin lets a script use the kept streams as copies as soon as the call has returned.
func (r *reversal) awaitRejoin(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, rejoinTimeout)
	defer cancel()
	for waiting := true; waiting; {
		m, err := r.Store.Get(ctx, r.req.GetName())
		waiting = err != nil || slices.ContainsFunc(m.Streams, func(st definition.Stream) bool {
			return st.Copy != 0 && st.Stop == nil && r.Store.Copy(m, st.Name) == nil
		})
		if waiting && !retry.Sleep(ctx, 50*time.Millisecond) {
			r.warnings = append(r.warnings, `some streams have not become copies yet; see "runnel mirror status"`)
			return
		}
	}
}
