package service

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/grpcapi"
)

// Set is the services of one node. It is not safe for concurrent use.
type Set struct {
	services []Service
	registry Registry
	running  []running
}

type running struct {
	Service
	cancel context.CancelFunc
	done   chan struct{}
}

// Open registers the services in order, and checks that everything they serve is unambiguous and
// has an access rule.
func Open(metrics prometheus.Registerer, services ...Service) (*Set, error) {
	s := &Set{services: services, registry: Registry{rules: grpcapi.Rules{}, metrics: metrics, monitors: grpcMonitors{}}}
	r := &s.registry
	for _, one := range services {
		if err := errors.Join(one.Register(r), errors.Join(r.errs...)); err != nil {
			return nil, fmt.Errorf("register %s: %w", nameOf(one), err)
		}
	}
	if err := awsapi.Check(r.aws); err != nil {
		return nil, fmt.Errorf("register services: %w", err)
	}
	return s, nil
}

// AWS returns what the AWS port serves.
func (s *Set) AWS() []awsapi.Service { return s.registry.aws }

// GRPCServer returns a server with the gRPC services behind their access rules. The interceptors in
// before run ahead of the access check, and those in after behind it.
func (s *Set) GRPCServer(access grpcapi.Access, before, after []grpc.ServerOption) *grpc.Server {
	access.Rules = s.registry.rules
	monitors := s.registry.monitors
	server := grpc.NewServer(slices.Concat(grpcapi.Options(), monitors.aroundRules(), before, grpcapi.Guarded(access), after, monitors.aroundHandlers())...)
	for _, one := range s.registry.grpc {
		server.RegisterService(one.desc, one.impl)
	}
	return server
}

// Start calls Run of each service in its own goroutine. failed receives the errors that they return
// before they are stopped; a Supervised service returns none.
func (s *Set) Start(failed func(error)) {
	for _, one := range s.services {
		ctx, cancel := context.WithCancel(context.Background())
		r := running{one, cancel, make(chan struct{})}
		s.running = append(s.running, r)
		go func() {
			defer close(r.done)
			if err := one.Run(ctx); err != nil && ctx.Err() == nil {
				failed(fmt.Errorf("run %s: %w", nameOf(one), err))
			}
		}()
	}
}

// Stop stops the services one by one, the last first, so that a service can use those before it
// until it has stopped. When ctx ends, Stop cancels the rest without waiting for them.
func (s *Set) Stop(ctx context.Context) (err error) {
	for _, r := range slices.Backward(s.running) {
		r.cancel()
		select {
		case <-r.done:
			continue // also if ctx has ended
		default:
		}
		select {
		case <-r.done:
		case <-ctx.Done():
			if err == nil {
				err = fmt.Errorf("stop %s: %w", nameOf(r.Service), ctx.Err())
			}
		}
	}
	return err
}
