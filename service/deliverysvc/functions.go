package deliverysvc

import (
	"strings"

	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/function"
	"github.com/runnel-io/runnel/delivery/processing"
	"github.com/runnel-io/runnel/stream"
)

// FunctionResolver adds uploaded functions to Config.Functions.
type FunctionResolver interface {
	// For returns all functions that a realm may call.
	For(owner stream.Realm) processing.Functions
	// AuthorizeUse returns an error unless a caller may name the function in a delivery stream of owner.
	AuthorizeUse(owner stream.Realm, arn string, authorize func(action, resource string) error) error
}

// UseFunctions makes the service find functions through r. It must be called before the node serves.
func (s *Service) UseFunctions(r FunctionResolver) { s.resolver = r }

// FunctionsOf returns the functions that a realm may call. They work until Run returns.
func (s *Service) FunctionsOf(owner stream.Realm) processing.Functions {
	switch {
	case s.resolver != nil:
		return s.resolver.For(owner)
	case s.cfg.Functions != nil && owner.Account == s.env.Home.Account:
		return s.cfg.Functions
	}
	return function.First{}
}

// OperatorFunctions divides Config.Functions into local and remote functions.
func (s *Service) OperatorFunctions() (installed, remote processing.Functions) {
	all, ok := s.cfg.Functions.(function.First)
	if !ok {
		all = function.First{s.cfg.Functions}
	}
	var local, servers function.First
	for _, place := range all {
		if _, isServer := place.(*function.Endpoint); isServer {
			servers = append(servers, place)
		} else if place != nil {
			local = append(local, place)
		}
	}
	return local, servers
}

// authorizeFunctions returns an error unless the caller may use the functions that d names. name is
// the delivery stream's full name.
func (s *Service) authorizeFunctions(name string, d *definition.Definition, authorize func(action, resource string) error) error {
	if s.resolver == nil || !d.Processing.Enabled {
		return nil
	}
	owner, _ := s.env.Home.Split(name)
	for _, processor := range d.Processing.Processors {
		for _, p := range processor.Parameters {
			if p.Name != "LambdaArn" {
				continue
			}
			if err := s.resolver.AuthorizeUse(owner, strings.TrimSpace(p.Value), authorize); err != nil {
				return err
			}
		}
	}
	return nil
}
