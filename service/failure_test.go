package service_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// faulty is a service that calls fault in the place that at names.
type faulty struct {
	at    atomic.Value
	fault func()
}

func (f *faulty) pass(place string) {
	if f.at.CompareAndSwap(place, "") {
		f.fault()
	}
}

func (f *faulty) work(ctx context.Context) error {
	f.pass("handler")
	if f.at.CompareAndSwap("goroutine", "") {
		supervise.Go(ctx, f.fault)
		<-ctx.Done()
	}
	if f.at.CompareAndSwap("error", "") {
		return stream.Errorf(stream.CodeInternal, "unexpected")
	}
	return nil
}

func (f *faulty) Register(r *service.Registry) error {
	resource := func(*awsapi.Request) (string, error) { f.pass("rule"); return "*", nil }
	r.AWS(awsapi.Service{Protocol: awsapi.JSON10, Target: "Faulty", SigningName: "faulty", Namespace: "faulty", Operations: []awsapi.Operation{{
		Name: "Call", Input: &shape.Shape{Kind: shape.Structure}, Resource: resource,
		Handle: func(ctx context.Context, _ *awsapi.Request) (shape.Reply, error) {
			return func(shape.Out) { f.pass("reply") }, f.work(ctx)
		},
	}}})
	r.HTTP(awsapi.Operation{Name: "Page", Route: "GET /_faulty", Public: true, Serve: func(ctx context.Context, _ http.ResponseWriter, _ *awsapi.Request) error {
		return f.work(ctx)
	}})
	rule := func(context.Context, *message) (string, error) { f.pass("rule"); return "*", nil }
	r.GRPC(grpcapi.Rules{"/test.Faulty/One": grpcapi.Allow(rule, "faulty:One"), "/test.Faulty/Many": grpcapi.AllowStream(rule, "faulty:Many")}).RegisterService(&grpc.ServiceDesc{
		ServiceName: "test.Faulty",
		Methods:     []grpc.MethodDesc{{MethodName: "One", Handler: f.unary}},
		Streams:     []grpc.StreamDesc{{StreamName: "Many", ClientStreams: true, ServerStreams: true, Handler: f.streaming}},
	}, nil)
	r.Metrics().MustRegister(prometheus.CollectorFunc(func(chan<- prometheus.Metric) { f.pass("collector") }))
	return r.Metrics().Register(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "faulty"}, func() float64 { f.pass("metric"); return 1 }))
}

func (f *faulty) unary(_ any, ctx context.Context, decode func(any) error, intercept grpc.UnaryServerInterceptor) (any, error) {
	req := &message{}
	if err := decode(req); err != nil {
		return nil, err
	}
	return intercept(ctx, req, &grpc.UnaryServerInfo{FullMethod: "/test.Faulty/One"}, func(ctx context.Context, _ any) (any, error) { return req, f.work(ctx) })
}

func (f *faulty) streaming(_ any, s grpc.ServerStream) error {
	if err := errors.Join(s.RecvMsg(&message{}), f.work(s.Context())); err != nil {
		return err
	}
	return s.SendMsg(&message{})
}

func (*faulty) Run(context.Context) error { return nil }

func (f *faulty) install(cfg *node.Config) {
	cfg.Services = append(cfg.Services, func(*service.Env) service.Service { return f })
}

func supervisorOf(n *testcluster.Node) *supervise.Supervisor {
	return n.Broker().Cluster().Supervisor()
}

// failures returns the messages of a node's alarms about services.
func failures(n *testcluster.Node) (messages string) {
	for _, c := range n.Broker().Cluster().Health().Conditions() {
		if c.Kind == health.ServiceFailed {
			messages += c.Message + "\n"
		}
	}
	return messages
}

func (n *testNode) target(name, jsonVersion, body string) *http.Request {
	r := n.request("POST", n.url, body)
	r.Header.Set("X-Amz-Target", name)
	r.Header.Set("Content-Type", "application/x-amz-json-"+jsonVersion)
	return r
}

func TestFailingHandlerFailsOnlyItsCall(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		f := &faulty{fault: func() { panic("secret") }}
		n := startNode(t, auth.Strict, f.install)
		defer supervisorOf(n.Node).TakePanics()
		key := n.key(client.KeySpec{Policies: []string{`{"Statement": [{"Effect": "Allow", "Action": "*", "Resource": "*"}]}`}})
		try := func(call func(fails bool), places ...string) {
			t.Helper()
			for _, place := range places {
				before := failures(n.Node)
				f.at.Store(place)
				if call(true); failures(n.Node) == before {
					t.Errorf("a failure in the %s raised no alarm", place)
				}
				call(false)
			}
		}
		wantError := func(err error, fails bool) {
			if (err != nil) != fails || fails && strings.Contains(err.Error(), "secret") {
				t.Errorf("got %v; failure expected: %v", err, fails)
			}
		}
		code := map[bool]int{false: 200, true: 500}
		try(func(fails bool) {
			n.expect(n.signed(n.target("Faulty.Call", "1.0", "{}"), key, "faulty", "{}"), code[fails], "")
		}, "rule", "handler", "goroutine", "error", "reply")
		try(func(fails bool) { n.expect(n.request("GET", n.url+"/_faulty", ""), code[fails], "") }, "handler", "goroutine", "error")
		for _, method := range []string{"/test.Faulty/One", "/test.Faulty/Many"} {
			try(func(fails bool) {
				_, err := exchange(n.call(key, method), true, "a")
				wantError(err, fails)
			}, "rule", "handler", "goroutine", "error")
		}
		try(func(bool) { n.expect(n.request("GET", n.admin+"/metrics", ""), 200, "runnel_") }, "metric", "collector")
		n.expect(n.request("GET", n.admin+"/metrics", ""), 200, "faulty 1")

		const peerCall broker.RawServiceCall = "queue.faulty"
		peerCall.Handle(n.Broker(), func(ctx context.Context, _ []byte) ([]byte, error) { return nil, f.work(ctx) })
		try(func(fails bool) {
			if _, err := peerCall.At(t.Context(), n.Broker(), "", nil); supervise.IsPanic(err) != fails {
				t.Errorf("the peer call returned %v", err)
			}
		}, "handler", "goroutine")
	})
}

func TestFailingRunIsRestarted(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		f, places, done := &faulty{fault: func() { panic("bug") }}, []string{"handler", "goroutine", "error"}, make(chan struct{})
		n := testcluster.Start(t, broker.Config{}, func(cfg *node.Config) {
			cfg.Services = nodeWith(funcs{run: func(ctx context.Context) error {
				if len(places) == 0 {
					close(done)
					return nil
				}
				f.at.Store(places[0])
				places = places[1:]
				return f.work(ctx)
			}}).Services
		})
		<-done
		if got := failures(n); !strings.Contains(got, "failed 3 times") || supervisorOf(n).TakePanics() != 2 {
			t.Errorf("alarms: %q", got)
		}
		testcluster.Create(t, n.Client(t), "s", 1)
	})
}

func TestPanicInStorageOrAStateMachineStopsTheNode(t *testing.T) {
	t.Parallel()
	for where, fault := range map[string]func(){
		"storage.":         func() { _, _, _, _ = (*storage.Store)(nil).Space() },
		"broker/metadata.": func() { (*metadata.Machine)(nil).Stream("s") },
	} {
		testnet.Simulate(t, func(t *testing.T) {
			f, caller := &faulty{fault: fault}, &testNode{t: t}
			cfg := nodeWith(f)
			caller.serveAWS(&cfg)
			n, err := node.Start(t.Context(), cfg)
			must(t, err)
			f.at.Store("handler")
			caller.expect(caller.request("GET", caller.url+"/_faulty", ""), 500, "")
			if err := n.Err(); err == nil || !strings.Contains(err.Error(), "panic in "+where) {
				t.Errorf("the node failed with %v, want a panic in %s", err, where)
			}
			must(t, n.Close(t.Context()))
		})
	}
}

func TestBuiltInServicesWorkAfterARestart(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		n, p := &testNode{t: t}, newPipelines(t)
		n.Node = testcluster.Start(t, broker.Config{}, p.configure, n.serveAWS)
		p.create(n)
		p.put(n)
		p.await(n)
		for _, name := range []string{
			supervise.Crawlers, supervise.Delivery, supervise.Functions, supervise.Metrics, supervise.Queries, supervise.Queues, supervise.SQL,
		} {
			supervisorOf(n.Node).Service(name).Interrupt(errors.New("planted"))
			testenv.Eventually(t, name+" has failed", func() bool { return strings.Contains(failures(n.Node), "service "+name) })
		}
		p.put(n)
		p.await(n)
		n.putSample()
		n.awaitSum(customMetric, 1, "")
	})
}
