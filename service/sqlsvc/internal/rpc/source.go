package rpc

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/syntax"
	"github.com/runnel-io/runnel/stream"
)

// findSource returns the stream, or else the delivery stream, that a query names in FROM. Its
// errors do not reveal whether a source that the caller may not read exists.
func (s *Server) findSource(ctx context.Context, of stream.Realm, name syntax.Name) (app.Resource, error) {
	if name.Text == "" {
		return app.Resource{}, invalid("the code names no source: select one (--source), or write a single query that names a stream in FROM")
	}
	spellings := []string{name.Text}
	if !name.Quoted {
		spellings = slices.Compact([]string{name.Spelling, strings.ToLower(name.Text), name.Text})
	}
	mayRead := func(r app.Resource) error {
		return s.Manager.AuthorizeInputs(ctx, rights(ctx), &app.Definition{Input: &app.Input{Source: r}})
	}
	intended := app.NewResource(app.Stream, of, spellings[0])
	if intended.Check() != nil {
		return intended, syntax.Errorf(name, "%s is not a valid stream name; the region is selected outside the query", syntax.Quote(spellings[0]))
	}
	for _, spelling := range spellings {
		for _, kind := range []app.Kind{app.Stream, app.Delivery} {
			candidate := app.NewResource(kind, of, spelling)
			if candidate.Check() != nil || mayRead(candidate) != nil {
				continue
			}
			if err := s.lookUp(ctx, candidate); err == nil || stream.CodeOf(err) != stream.CodeNotFound {
				return candidate, err
			}
		}
	}
	if err := mayRead(intended); err != nil {
		return intended, err
	}
	message := fmt.Sprintf("no stream or delivery stream named %s exists in %s", spellings[0], of.Region)
	if _, strict := grpcapi.Caller(ctx); !strict { // policies may hide other regions
		if elsewhere := s.Manager.Broker.FindName(spellings[0], false); len(elsewhere) > 0 {
			realm, _ := s.Manager.Home.Split(elsewhere[0])
			message += fmt.Sprintf(", but one does in region %s of account %s", realm.Region, realm.Account)
		}
	}
	return intended, &stream.Error{Code: stream.CodeNotFound, Message: message}
}

// lookUp returns an error unless a source exists, even if another node has only just created it.
func (s *Server) lookUp(ctx context.Context, source app.Resource) (err error) {
	if full := source.FullName(s.Manager.Home); source.Kind == app.Stream {
		_, err = s.Manager.Broker.Latest(ctx, full)
	} else {
		_, err = s.Manager.Broker.LatestDelivery(ctx, full)
	}
	return err
}
