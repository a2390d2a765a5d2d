package rpc

import (
	"cmp"
	"context"
	"strconv"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/metadata"

	"github.com/runnel-io/runnel/api/grpcapi"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/service/querysvc/internal/execution"
	"github.com/runnel-io/runnel/service/querysvc/internal/executor"
)

// RunQuery implements runnelv1.QueryServiceServer.
func (s *Server) RunQuery(req *runnelv1.RunQueryRequest, call runnelv1.QueryService_RunQueryServer) error {
	return wire.Status(s.run(req, call))
}

func (s *Server) run(req *runnelv1.RunQueryRequest, call runnelv1.QueryService_RunQueryServer) error {
	ctx, began := call.Context(), time.Now()
	realm, err := s.realm(ctx, req)
	if err := cmp.Or(err, checkName("workgroup", req.GetWorkgroup())); err != nil {
		return err
	}
	out := &sink{ctx: ctx, stopping: s.Stopping, send: call.Send, maxRows: req.GetMaxRows(), pending: &runnelv1.RunQueryResponse{}}
	if inWarehouse(req) {
		return s.runScript(ctx, realm.Account, req, out)
	}
	records, err := streamRange(req.GetStream())
	if err != nil {
		return err
	}
	if records != nil {
		records.Warn = (&headerWarning{call: call}).offer
	}
	warning := &headerWarning{call: call}
	id, stats, err := s.Queries.Run(ctx, execution.Request{
		Request: executor.Request{
			Caller:   executor.Caller{Realm: realm, Authorize: authorizer(ctx), Probe: prober(ctx)},
			Database: req.GetDatabase(), SQL: req.GetSql(), Parameters: req.GetParameters(), Stream: records,
			ReadOnly: req.GetReadOnly() || req.GetSkipHistory(), // every change shows in the history
			Warn:     warning.offer,
		},
		WorkGroup: req.GetWorkgroup(), SkipHistory: req.GetSkipHistory(),
	}, out)
	if err != nil {
		return err
	}
	if req.GetSkipHistory() {
		id = ""
	}
	out.pending.Summary = &runnelv1.QuerySummary{
		Id: id, Rows: out.rows, Truncated: out.truncated, ElapsedMs: uint64(time.Since(began).Milliseconds()),
		ScannedFiles: uint64(stats.ScannedFiles), ScannedBytes: uint64(stats.ScannedBytes), WrittenRows: uint64(stats.WrittenRows),
		Warnings: warning.unsent(stats.Warning),
	}
	return out.flush()
}

// headerWarning sends a warning in the call's header, so that even a client that stops reading gets it.
type headerWarning struct {
	call runnelv1.QueryService_RunQueryServer
	once sync.Once
	sent string
}

// offer sends the first text that it receives, unless the header has already gone with the first rows.
func (w *headerWarning) offer(text string) {
	w.once.Do(func() {
		if w.call.SetHeader(metadata.Pairs(wire.Warning, headerValue(text))) == nil {
			w.sent = text
		}
	})
}

// unsent returns what the header lacks of a finished query's warning, which grows at its end.
func (w *headerWarning) unsent(final string) []string {
	if rest := strings.TrimSpace(strings.TrimPrefix(final, w.sent)); rest != "" {
		return []string{validText(rest)}
	}
	return nil
}

// headerValue escapes all but printable ASCII, because gRPC drops other headers. It keeps the value within
// the limits of proxies.
func headerValue(text string) string {
	const maxBytes = 2 << 10
	var out strings.Builder
	for _, r := range text {
		switch {
		case out.Len() > maxBytes:
			return out.String() + "..."
		case r < ' ' || r > '~':
			out.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		default:
			out.WriteRune(r)
		}
	}
	return out.String()
}

func streamRange(r *runnelv1.QueryStreamRange) (*executor.Range, error) {
	if r == nil {
		return nil, nil
	}
	if r.Name == "" {
		return nil, invalid("a time range needs the name of a stream")
	}
	if r.FromMs < 0 || r.ToMs != 0 && r.ToMs < r.FromMs {
		return nil, invalid("the time range of a stream must not begin before 1970 or end before it begins")
	}
	instant := func(ms int64) time.Time {
		if ms == 0 {
			return time.Time{}
		}
		return time.UnixMilli(ms)
	}
	return &executor.Range{Name: r.Name, From: instant(r.FromMs), To: instant(r.ToMs)}, checkName("stream", r.Name)
}

// prober returns the check of a query's rights that the audit log does not show.
func prober(ctx context.Context) func(action, arn string) error {
	return func(action, arn string) error { return grpcapi.AuthorizeAsOwner(ctx, action, arn) }
}

// authorizer returns the check of a query's rights, which also audits what a user of the console
// reads. A query can read thousands of objects, so each bucket is audited once.
func authorizer(ctx context.Context) func(action, arn string) error {
	type entry struct {
		action, arn string
		allowed     bool
	}
	var audited sync.Map
	return func(action, arn string) error {
		err := grpcapi.AuthorizeAsOwner(ctx, action, arn)
		if strings.HasPrefix(action, "s3:") {
			arn, _, _ = strings.Cut(arn, "/")
		}
		if _, again := audited.LoadOrStore(entry{action, arn, err == nil}, nil); again {
			return err
		}
		return grpcapi.AuditRead(ctx, action, arn, err)
	}
}
