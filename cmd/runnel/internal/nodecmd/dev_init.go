package nodecmd

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/functionzip"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/lib/termsafe"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/stacksvc/stackfile"
)

const (
	// initUser owns the access key that deploys the templates under --auth strict. Nobody sees its secret.
	initUser    = "runnel-init"
	initTimeout = 15 * time.Minute
)

// initializer deploys the templates of --init. It joins a node as a service, to call the node's APIs in process.
type initializer struct {
	bundles    []*stackfile.Bundle
	parameters map[string]string
	env        atomic.Pointer[service.Env]
}

func (*initializer) Register(*service.Registry) error { return nil }
func (*initializer) Run(context.Context) error        { return nil }

// loadTemplates runs before the node starts, so that a wrong file changes nothing.
func loadTemplates(cfg *config.Dev) (*initializer, error) {
	in, unused := &initializer{parameters: cfg.StackParameters}, maps.Clone(cfg.StackParameters)
	for _, file := range cfg.Init {
		bundle, err := stackfile.Load(file, func(path string) ([]byte, error) {
			// The code's folder may contain the data directory, whose key ring must not reach functions or backups.
			code, err := functionzip.PackForTemplate(path, cfg.FunctionSettings().Hidden)
			if err != nil {
				return nil, err
			}
			return code.Zip, nil
		})
		if err != nil {
			return nil, cli.Usage("--init: %w", err)
		}
		if slices.ContainsFunc(in.bundles, func(other *stackfile.Bundle) bool { return other.Name == bundle.Name }) {
			return nil, cli.Usage("--init: %s would be a second stack named %s; file names must differ before their first dot", file, bundle.Name)
		}
		maps.DeleteFunc(unused, func(name, _ string) bool { return slices.Contains(bundle.Parameters, name) })
		in.bundles = append(in.bundles, bundle)
	}
	if len(unused) > 0 && len(cfg.Init) > 0 {
		return nil, cli.Usage("--stack-parameters: no template has the parameters %q", slices.Sorted(maps.Keys(unused)))
	}
	return in, nil
}

// services returns the value for node.Config.Services.
func (in *initializer) services() []func(*service.Env) service.Service {
	if len(in.bundles) == 0 {
		return nil
	}
	return []func(*service.Env) service.Service{func(env *service.Env) service.Service {
		in.env.Store(env)
		return in
	}}
}

// deploy reports on standard error, because scripts take the URLs on standard output for endpoints.
func (in *initializer) deploy(ctx context.Context, log io.Writer) error {
	if in == nil || len(in.bundles) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, initTimeout)
	defer cancel()
	env := in.env.Load()
	caller, err := initCaller(ctx, env)
	if err != nil {
		return fmt.Errorf("--init: %w", err)
	}
	for _, bundle := range in.bundles {
		result, err := bundle.Deploy(ctx, env.AWS.As("init", caller), in.parameters)
		if err != nil {
			return fmt.Errorf("--init: stack %s: %w", bundle.Name, err)
		}
		fmt.Fprintf(log, "stack %s: %s\n", bundle.Name, result.Change)
		for _, warning := range result.Warnings {
			fmt.Fprintln(log, "  warning:", termsafe.Line(warning))
		}
		for _, o := range result.Outputs {
			fmt.Fprintf(log, "  %s = %s\n", o.OutputKey, termsafe.Line(o.OutputValue))
		}
	}
	in.bundles = nil // they hold the functions' code
	return nil
}

// initCaller keeps its key between runs, because a trigger without a role acts as the key that created it.
func initCaller(ctx context.Context, env *service.Env) (*auth.Caller, error) {
	caller := &auth.Caller{Realm: env.Home, AccessKeyID: initUser, User: initUser, Secure: true}
	if !env.Strict {
		return caller, nil
	}
	caller.AccessKeyID = "AKIARUNNELINIT000000"
	if _, exists := env.Broker.Key(caller.AccessKeyID); exists {
		return caller, nil
	}
	return caller, env.Broker.AddKey(ctx, broker.AccessKey{
		ID: caller.AccessKeyID, Secret: rand.Text(), Note: initUser,
		Policies: []string{`{"Statement": {"Effect": "Allow", "Action": "*", "Resource": "*"}}`},
	})
}
