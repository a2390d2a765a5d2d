// Package rpc serves runnel.v1.SqlService, which the command line and the web console use.
package rpc

import (
	"cmp"
	"context"
	"strings"
	"sync"
	"time"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/internal/host/supervise"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/control"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/preview"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/runner"
	"github.com/runnel-io/runnel/stream"
)

const (
	usualResponseBytes = 256 << 10
	// reviewEvery is how often a preview or tail checks that its caller still has the rights it used.
	reviewEvery = time.Second
)

// Server is runnel.v1.SqlService.
type Server struct {
	runnelv1.UnimplementedSqlServiceServer
	Manager  *control.Manager
	Runner   *runner.Runner
	Previews *preview.Pool
	Stopping <-chan struct{} // closed when the node begins to shut down
}

type (
	applicationRequest interface{ GetApplication() string }
	// adHocRequest is about code or data that belongs to no application.
	adHocRequest interface{ GetRegion() string }
)

// Rules returns the access rules of the methods.
func (s *Server) Rules() grpcapi.Rules {
	const prefix = "kinesisanalytics:"
	setRegion := func(c *auth.Caller, req any) { c.Region = cmp.Or(s.region(req), c.Region) }
	unary := func(action string) grpcapi.Rule {
		return grpcapi.Allow(s.resource, prefix+action).WithCaller(setRegion)
	}
	streaming := func(action string) grpcapi.Rule {
		return grpcapi.AllowStream(s.resource, prefix+action).InRegion(s.region)
	}
	return grpcapi.Rules{
		runnelv1.SqlService_DiscoverInputSchema_FullMethodName: unary("DiscoverInputSchema").Bounded(usualResponseBytes),
		runnelv1.SqlService_ValidateSql_FullMethodName:         unary("DiscoverInputSchema").Unaudited().Bounded(usualResponseBytes),
		runnelv1.SqlService_GetSqlVocabulary_FullMethodName:    unary("DiscoverInputSchema").Unaudited(),
		runnelv1.SqlService_PreviewSql_FullMethodName:          streaming("PreviewSql"),
		runnelv1.SqlService_ListApplications_FullMethodName:    unary("ListApplications").Bounded(usualResponseBytes),
		runnelv1.SqlService_DescribeApplication_FullMethodName: unary("DescribeApplication").Bounded(usualResponseBytes),
		runnelv1.SqlService_CreateApplication_FullMethodName:   unary("CreateApplication"),
		runnelv1.SqlService_UpdateApplication_FullMethodName:   unary("UpdateApplication"),
		runnelv1.SqlService_StartApplication_FullMethodName:    unary("StartApplication"),
		runnelv1.SqlService_StopApplication_FullMethodName:     unary("StopApplication"),
		runnelv1.SqlService_DeleteApplication_FullMethodName:   unary("DeleteApplication"),
		runnelv1.SqlService_TailApplication_FullMethodName:     streaming("TailApplication"),
	}
}

func (s *Server) resource(_ context.Context, req any) (string, error) {
	if req, ok := req.(applicationRequest); ok {
		key, err := s.key(req.GetApplication())
		return key.ARN(), err
	}
	return "*", nil
}

// region returns the region to which an AWS client would have sent the request, which policies must
// see. It is empty for a list, whose region comes from a header.
func (s *Server) region(req any) string {
	switch req := req.(type) {
	case applicationRequest:
		realm, _ := s.Manager.Home.Split(req.GetApplication())
		return realm.Region
	case adHocRequest:
		return s.requestedRealm(req, s.Manager.Home.Account).Region
	}
	return ""
}

func (s *Server) key(full string) (app.Key, error) {
	realm, name := s.Manager.Home.Split(full)
	return app.Key{Realm: realm, Name: name}, cmp.Or(control.CheckName(name), checkRealm(realm))
}

func checkRealm(of stream.Realm) error {
	if probe := of.Account + "/" + of.Region + "/name"; stream.CheckFullName(probe) != nil || stream.Hidden(probe) {
		return invalid("invalid account %.100q or region %.100q: use 12 digits and a name such as eu-west-1", of.Account, of.Region)
	}
	return nil
}

// requestedRealm returns the realm in the source's full name or ARN, or else the request's region.
func (s *Server) requestedRealm(req adHocRequest, account string) stream.Realm {
	var source *runnelv1.SqlResource
	switch req := req.(type) {
	case *runnelv1.DiscoverInputSchemaRequest:
		source = req.GetSource()
	case interface {
		GetDefinition() *runnelv1.SqlDefinition
	}:
		source = req.GetDefinition().GetInput().GetSource()
	}
	of := stream.Realm{Account: account, Region: cmp.Or(req.GetRegion(), s.Manager.Home.Region)}
	named, _ := resourceOf(of, source).Split()
	return cmp.Or(named, of)
}

// realm returns where an ad-hoc request runs. Objects are opened on behalf of that account, so in
// strict mode it must be the caller's.
func (s *Server) realm(ctx context.Context, req adHocRequest) (stream.Realm, error) {
	caller, strict := grpcapi.Caller(ctx)
	of := s.requestedRealm(req, cmp.Or(caller.Account, s.Manager.Home.Account))
	if strict && of.Account != caller.Account {
		return of, stream.Errorf(stream.CodeAccessDenied, "access denied: SQL can read only sources of the caller's own account, %s", caller.Account)
	}
	return of, checkRealm(of)
}

func rights(ctx context.Context) control.Authorize {
	return func(action, arn string) error { return grpcapi.AuthorizeAsOwner(ctx, action, arn) }
}

// readRights is rights for a call that returns the data of its sources. It audits each source once.
func readRights(ctx context.Context) control.Authorize {
	var audited sync.Map
	return func(action, arn string) error {
		err := grpcapi.AuthorizeAsOwner(ctx, action, arn)
		if _, again := audited.LoadOrStore([2]string{action, arn}, nil); again {
			return err
		}
		return grpcapi.AuditRead(ctx, action, arn, err)
	}
}

// supervise runs the handler of a long call. The handler's context ends when the node shuts down,
// or when the caller loses a right that may has granted.
func (s *Server) supervise(ctx context.Context, handle func(ctx context.Context, may control.Authorize) error) error {
	type right struct{ action, arn string }
	var granted sync.Map
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	var review <-chan time.Time
	if _, strict := grpcapi.Caller(ctx); strict {
		review = time.Tick(reviewEvery)
	}
	supervise.Go(ctx, func() {
		for ctx.Err() == nil {
			select {
			case <-ctx.Done():
			case <-s.Stopping:
				end(stream.Errorf(stream.CodeUnavailable, "the node is shutting down"))
			case <-review:
				for r := range granted.Range {
					if err := grpcapi.AuthorizeAsOwner(ctx, r.(right).action, r.(right).arn); err != nil {
						end(err)
					}
				}
			}
		}
	})
	may := readRights(ctx)
	err := handle(ctx, func(action, arn string) error {
		err := may(action, arn)
		if err == nil {
			granted.Store(right{action, arn}, nil)
		}
		return err
	})
	if err == nil {
		return nil
	}
	return cmp.Or(context.Cause(ctx), err)
}

func invalid(format string, args ...any) error {
	return stream.Errorf(stream.CodeInvalidArgument, format, args...)
}

// validText is for text that may quote a record, because a protobuf string must be UTF-8.
func validText(text string) string { return strings.ToValidUTF8(text, "\uFFFD") }
