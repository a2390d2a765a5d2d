package querysvc

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/lake/trinoclient"
	"github.com/runnel-io/runnel/service/querysvc/internal/execution"
	"github.com/runnel-io/runnel/service/querysvc/internal/executor"
	"github.com/runnel-io/runnel/service/querysvc/internal/trino"
	"github.com/runnel-io/runnel/service/querysvc/internal/trino/gateway"
)

const trinoCloseTimeout = 2 * time.Second

// openTrino returns nil if the operator has named no Trino.
func (s *Service) openTrino(local *executor.Executor) (*execution.Engine, error) {
	cfg := s.cfg
	if cfg.Trino == "" {
		return nil, nil
	}
	client, err := trinoclient.New(trinoclient.Config{URL: cfg.Trino, CAFile: cfg.TrinoCA, PasswordFile: cfg.TrinoPasswordFile, TokenFile: cfg.TrinoTokenFile})
	if err != nil || cfg.TrinoCallback == "" {
		return nil, cmp.Or(err, errors.New("--trino needs --http, because Trino reads tables through that address"))
	}
	s.trino = &trino.Engine{Client: client, Catalog: s.catalog, Lake: s.lake, Local: local, Timeout: cfg.Timeout, Gateway: gateway.New(gateway.Config{
		Client: client, Catalog: s.catalog, Endpoint: cfg.TrinoCallback, NodeID: s.env.NodeID,
		API: awsapi.Config{Logger: s.env.Logger.With("part", "query"), BodyMemory: s.env.Memory.Share(memory.ServiceRequests)},
	})}
	return &execution.Engine{Execute: s.trino.Run, Classify: trino.Classify}, nil
}

// WithGateway returns a handler for the AWS port that serves Trino's requests, and passes others to next.
// Trino signs them with secrets of running queries, which the node's guard does not know. Call it after Register.
func (s *Service) WithGateway(next http.Handler) http.Handler {
	if s.trino == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, gateway.Path) {
			s.trino.Gateway.ServeHTTP(w, r)
		} else {
			next.ServeHTTP(w, r)
		}
	})
}

func (s *Service) closeTrino(ctx context.Context) {
	if s.trino == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), trinoCloseTimeout)
	defer cancel()
	if err := s.trino.Gateway.Close(ctx); err != nil {
		s.env.Logger.Info("cannot drop this node's catalogs in Trino; its next query there will", "error", err)
	}
	s.trino.Client.Close()
}
