package grpcapi

import (
	"context"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
)

// session is a call with many messages. The caller is authenticated once. It is authorized once for each stream
// and consumer that it names, and again every watchEvery and after each change of Access.Revision.
type session struct {
	gate    *gate
	caller  auth.Caller
	action  string
	lasting bool // it goes on by itself once it is allowed: it ends when it is not any more

	mu      sync.Mutex
	allowed map[broker.Resource]uint64 // the Access.Revision at which each was allowed
}

const (
	// watchEvery is how often it is looked whether a caller may go on.
	watchEvery = 300 * time.Millisecond
	// maxAllowed is for how many resources a session remembers it.
	maxAllowed = 1024
)

type sessionKey struct{}

// guardedStream is a stream whose context ends when its caller is locked out.
type guardedStream struct {
	grpc.ServerStream
	ctx context.Context
}

func (s *guardedStream) Context() context.Context { return s.ctx }

func (g *gate) stream(srv any, ss grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
	r, ruled := g.cfg.Rules[info.FullMethod]
	switch {
	case !ruled || r.about != nil: // the rule of a unary method cannot check a stream
		return wire.Status(errNoRule)
	case r.each != nil:
		return g.checked(srv, ss, info.FullMethod, &r, handle)
	}
	ctx := context.WithValue(ss.Context(), gateKey{}, g)
	if !g.cfg.Guard.Decides() {
		return handle(srv, &guardedStream{ss, ctx})
	}
	s := &session{
		gate: g, caller: g.caller(ss.Context()), action: r.actions(nil)[0], allowed: map[broker.Resource]uint64{},
		lasting: info.FullMethod == runnelv1.RecordService_Subscribe_FullMethodName,
	}
	if err := g.authenticate(ss.Context(), &s.caller, info.FullMethod); err != nil {
		ss.SetTrailer(metadata.Pairs(wire.PutsRead, "0"))
		return wire.Status(err)
	}
	ctx, end := context.WithCancelCause(context.WithValue(ctx, sessionKey{}, s))
	defer end(nil)
	go watch(ctx, s.review, end)
	return handle(srv, &guardedStream{ss, ctx})
}

// allow tells whether the caller of a session may do what it does with a stream, or as a
// consumer of it. Outside of sessions everybody may.
func allow(ctx context.Context, r broker.Resource) error {
	if err := reached(ctx, r.Stream); err != nil {
		return err
	}
	s, ok := ctx.Value(sessionKey{}).(*session)
	if !ok {
		return nil
	}
	var revision uint64 // read before the policies, so that a change in between is noticed next time
	if current := s.gate.cfg.Revision; current != nil {
		revision = current()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	at, known := s.allowed[r]
	if known && at == revision {
		return nil
	}
	if err := s.ask(r); err != nil {
		return err
	}
	if !known && len(s.allowed) >= maxAllowed {
		clear(s.allowed)
	}
	s.allowed[r] = revision
	return nil
}

func (s *session) ask(r broker.Resource) error {
	arn, err := s.gate.arn(r.Stream)
	if err != nil {
		return err
	}
	if r.Consumer != "" {
		arn = s.gate.cfg.ConsumerARN(r.Stream, r.Consumer)
	}
	return refusal(s.gate.cfg.Guard.Authorize(&s.caller, s.action, arn))
}

// watch reviews the rights of a streaming call until ctx ends, and ends the call with the first error.
func watch(ctx context.Context, review func() error, end context.CancelCauseFunc) {
	tick := time.NewTicker(watchEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		if err := review(); err != nil {
			end(err)
			return
		}
	}
}

// review forgets what is not allowed any more, and tells whether the session must end.
func (s *session) review() error {
	if err := s.gate.cfg.Guard.Good(&s.caller); err != nil {
		return refusal(err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for r := range s.allowed {
		if err := s.ask(r); err != nil {
			if s.lasting {
				return err
			}
			delete(s.allowed, r)
		}
	}
	return nil
}
