package service_test

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/storage"
)

// funcs is a service made of two functions, either of which may be nil.
type funcs struct {
	register func(*service.Registry)
	run      func(context.Context) error
}

func (f funcs) Register(r *service.Registry) error {
	if f.register != nil {
		f.register(r)
	}
	return nil
}

func (f funcs) Run(ctx context.Context) error {
	if f.run == nil {
		return nil
	}
	return f.run(ctx)
}

func TestOpenRejectsWhatIsUnguardedOrAmbiguous(t *testing.T) {
	t.Parallel()
	changed := func(s awsapi.Service, change func(*awsapi.Operation)) func(*service.Registry) {
		change(&s.Operations[0])
		return func(r *service.Registry) { r.AWS(s) }
	}
	withRule := func(method string, rule grpcapi.Rule) func(*service.Registry) {
		rules := echoRules()
		rules[method] = rule
		return func(r *service.Registry) { r.GRPC(rules).RegisterService(&echoDesc, nil) }
	}
	route := func(op awsapi.Operation) func(*service.Registry) {
		op.Name, op.Serve = "Page", say("")
		return func(r *service.Registry) { r.HTTP(op) }
	}
	twice := func(register func(*service.Registry)) func(*service.Registry) {
		return func(r *service.Registry) { register(r); register(r) }
	}
	unguarded := func(op *awsapi.Operation) { op.Resource = nil }
	for want, register := range map[string]func(*service.Registry){
		"dynamodb:PutItem: it has no access rule":      changed(miniTables(), unguarded),
		"sts:GetCallerIdentity: it has no access rule": changed(miniSTS(), unguarded),
		"lambda:Invoke: it has no access rule":         changed(miniLambda(), unguarded),
		"runnel:Page: it has no access rule":           route(awsapi.Operation{Route: "GET /_page"}),
		"only an HTTP route":                           changed(miniLambda(), func(op *awsapi.Operation) { op.Resource, op.Public = nil, true }),
		`must begin with "/_"`:                         route(awsapi.Operation{Route: "GET /page", Public: true}),
		"Route must look like":                         route(awsapi.Operation{Route: "GET /_page/{a+}/b", Public: true}),
		"exactly one of Handle":                        changed(miniSTS(), func(op *awsapi.Operation) { op.Handle = nil }),
		"same requests as lambda:Invoke":               changed(miniLambda(), func(op *awsapi.Operation) { op.Route = "DELETE /2015-03-31/functions/{Other}/" }),
		"same requests as dynamodb:PutItem":            twice(func(r *service.Registry) { r.AWS(miniTables()) }),
		"/test.Echo/One has no access rule":            withRule(echoOne, grpcapi.Rule{}),
		"/test.Echo/Eager has no access rule":          func(r *service.Registry) { r.GRPC(nil).RegisterService(&echoDesc, nil) },
		"/test.Echo/Many is streaming":                 withRule(echoMany, grpcapi.ForOperators("echo:Many")),
		"/test.Echo/One is unary":                      withRule(echoOne, echoRules()[echoMany]),
		"test.Echo is registered twice":                twice(withRule(echoOne, echoRules()[echoOne])),
	} {
		if _, err := service.Open(prometheus.NewRegistry(), funcs{register: register}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func nodeWith(s service.Service) node.Config {
	return node.Config{DataDir: "data", FS: storage.NewCrashableMem(), Services: []func(*service.Env) service.Service{func(*service.Env) service.Service { return s }}}
}

// The check does not depend on the mode or on listeners, so a developer meets it at once.
func TestNodeDoesNotStartWithAnUnguardedMethod(t *testing.T) {
	t.Parallel()
	_, err := node.Start(t.Context(), nodeWith(funcs{register: func(r *service.Registry) { r.GRPC(nil).RegisterService(&echoDesc, nil) }}))
	if err == nil || !strings.Contains(err.Error(), "has no access rule") {
		t.Fatal(err)
	}
}

func TestUnsupervisedFailureIsPassedOn(t *testing.T) {
	t.Parallel()
	broken, failed := errors.New("broken"), make(chan error)
	set, err := service.Open(prometheus.NewRegistry(), funcs{run: func(context.Context) error { return broken }})
	if err != nil {
		t.Fatal(err)
	}
	set.Start(func(err error) { failed <- err })
	if got, err := <-failed, set.Stop(t.Context()); err != nil || !errors.Is(got, broken) {
		t.Errorf("failed with %v, stopped with %v", got, err)
	}
}

func TestServiceCanUseTheBrokerWhileItStops(t *testing.T) {
	t.Parallel()
	result := errors.New("Run did not return")
	n := testcluster.Start(t, broker.Config{}, func(cfg *node.Config) {
		cfg.Services = append(cfg.Services, func(env *service.Env) service.Service {
			return funcs{run: func(ctx context.Context) error {
				<-ctx.Done()
				var c *client.Client
				if c, result = env.Client(); result == nil {
					result = c.CreateStream(t.Context(), "last", client.StreamSpec{Shards: 1})
				}
				return nil
			}}
		})
	})
	if n.Stop(); result != nil {
		t.Error(result)
	}
}

func TestHandlerCanUseTheClientWhileServersDrain(t *testing.T) {
	t.Parallel()
	entered, result := make(chan struct{}), make(chan error, 1)
	n := startNode(t, auth.Form, func(cfg *node.Config) {
		cfg.Services = append(cfg.Services, func(env *service.Env) service.Service {
			serve := func(context.Context, http.ResponseWriter, *awsapi.Request) error {
				close(entered)
				<-env.Stopping
				c, err := env.Client()
				if err == nil {
					err = c.CreateStream(t.Context(), "last", client.StreamSpec{Shards: 1})
				}
				result <- err
				return nil
			}
			return funcs{register: func(r *service.Registry) {
				r.HTTP(awsapi.Operation{Name: "Drain", Route: "GET /_drain", Public: true, Serve: serve})
			}}
		})
	})
	go func() {
		if response, err := http.Get(n.url + "/_drain"); err == nil {
			_ = response.Body.Close()
		}
	}()
	<-entered
	n.Stop()
	if err := <-result; err != nil {
		t.Error(err)
	}
}

func TestStopOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stopped := make(chan string, 3)
		slow := func(name string, d time.Duration) service.Service {
			return funcs{run: func(ctx context.Context) error {
				<-ctx.Done()
				time.Sleep(d)
				stopped <- name
				return ctx.Err()
			}}
		}
		set, err := service.Open(prometheus.NewRegistry(), slow("first", 0), slow("stuck", time.Hour), slow("last", time.Second))
		if err != nil {
			t.Fatal(err)
		}
		set.Start(func(err error) { t.Errorf("a service that was stopped failed the node: %v", err) })
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := set.Stop(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Stop returned %v", err)
		}
		if got := []string{<-stopped, <-stopped, <-stopped}; !slices.Equal(got, []string{"last", "first", "stuck"}) {
			t.Errorf("stopped in the order %v", got)
		}
	})
}

// TestEveryPublicMethodIsServed checks that some service registers each method of the public API,
// which it cannot do without an access rule.
func TestEveryPublicMethodIsServed(t *testing.T) {
	t.Parallel()
	n, methods := startNode(t, auth.Strict), 0
	protoregistry.GlobalFiles.RangeFilesByPackage("runnel.v1", func(f protoreflect.FileDescriptor) bool {
		for i := range f.Services().Len() {
			s := f.Services().Get(i)
			for j := range s.Methods().Len() {
				name := "/" + string(s.FullName()) + "/" + string(s.Methods().Get(j).Name())
				methods++
				_, err := exchange(n.call(aws.Credentials{}, name), true, "")
				if status.Code(err) == codes.Unimplemented {
					t.Errorf("%s: %v", name, err)
				}
			}
		}
		return true
	})
	if _, err := exchange(n.call(aws.Credentials{}, "/runnel.v1.NoService/Method"), true, ""); methods == 0 || status.Code(err) != codes.Unimplemented {
		t.Errorf("%d methods were tried, and one that does not exist returns %v", methods, err)
	}
}
