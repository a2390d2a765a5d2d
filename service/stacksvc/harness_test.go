package stacksvc_test

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/url"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/internal/testkit/clustertest"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/awscall"
	"github.com/runnel-io/runnel/service/stacksvc/internal/provider"
	"github.com/runnel-io/runnel/service/stacksvc/internal/resourcetypes"
	"github.com/runnel-io/runnel/service/stacksvc/internal/state"
	"github.com/runnel-io/runnel/service/stacksvc/internal/template"
	"github.com/runnel-io/runnel/stream"
)

// things is a type that records what the engine does. A thing with the Value "bad" fails after it has taken
// effect, and one whose name is locked can be neither updated nor deleted.
type things struct {
	mu      sync.Mutex
	all     map[string]thing
	created int
	locked  string
	// fuse counts down at each step of a worker, and kills the worker at zero.
	fuse atomic.Int64
}

type thing struct{ token, value string }

func (w *things) step() {
	if w.fuse.Add(-1) == 0 {
		panic("the worker is killed")
	}
}

// now is the node's clock. The worker reads it before it commits each event.
func (w *things) now() time.Time {
	if w.fuse.Load() > 0 {
		if _, file, _, _ := runtime.Caller(1); strings.HasSuffix(file, "state/txn.go") && bytes.Contains(debug.Stack(), []byte("engine.(*worker)")) {
			w.step()
		}
	}
	return time.Now()
}

func (w *things) change(r *provider.Resource, remove bool) error {
	w.step()
	switch r.Properties["Value"] {
	case "slow":
		time.Sleep(time.Second)
	case "stalled": // until the node has noticed a change of its jobs
		time.Sleep(15 * time.Second)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	name, value := fmt.Sprint(r.Properties["Name"]), fmt.Sprint(cmp.Or[any](r.Properties["Value"], ""))
	switch old, exists := w.all[name]; {
	case remove && old.token != r.Token:
		return nil
	case exists && old.token != r.Token:
		return fmt.Errorf("%s already exists", name)
	case name == w.locked:
		return fmt.Errorf("%s is locked", name)
	case remove:
		delete(w.all, name)
		return nil
	case !exists:
		w.created++
	}
	w.all[name], r.Ref, r.Attributes = thing{r.Token, value}, name, map[string]any{"Value": value}
	if strings.HasPrefix(value, "bad") {
		return fmt.Errorf("the value %q is bad", value)
	}
	return nil
}

func (w *things) kind() *provider.Type {
	return &provider.Type{
		Support: provider.Real, Attributes: []string{"Value"},
		Replaces: func(property string, _, _ any) bool { return property == "Name" },
		Create:   func(_ context.Context, _ *provider.Call, r *provider.Resource) error { return w.change(r, false) },
		Update: func(_ context.Context, _ *provider.Call, r *provider.Resource, _ map[string]any) error {
			return w.change(r, false)
		},
		Delete: func(_ context.Context, _ *provider.Call, r *provider.Resource) error { return w.change(r, true) },
	}
}

func (w *things) lock(name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.locked = name
}

// cluster is nodes, and a caller in a region other than their own.
type cluster struct {
	testing.TB
	things
	nodes  []*testcluster.Node
	via    *testcluster.Node
	envs   sync.Map
	caller *auth.Caller
}

type idle struct{}

func (idle) Register(*service.Registry) error { return nil }
func (idle) Run(context.Context) error        { return nil }

func start(t testing.TB, count int, change ...func(*node.Config)) *cluster {
	c := &cluster{TB: t, caller: &auth.Caller{Realm: stream.Realm{Account: "000000000000", Region: "eu-west-1"}}}
	c.all = map[string]thing{}
	resourcetypes.ForTests = map[string]*provider.Type{"Test::Thing": c.kind()}
	t.Cleanup(func() { resourcetypes.ForTests = nil })
	ring, buckets := clustertest.Keys(t), t.TempDir()
	c.nodes = testcluster.StartCluster(t, count, append([]func(*node.Config){func(cfg *node.Config) {
		cfg.Keys, cfg.Broker.Now, cfg.Logger = ring, c.now, slog.New(slog.DiscardHandler)
		cfg.Delivery.Place.Dir = buckets
		cfg.Services = append(cfg.Services, func(env *service.Env) service.Service {
			c.envs.Store(env.NodeID, env)
			return idle{}
		})
	}}, change...)...)
	c.via = c.nodes[0]
	return c
}

func simulate(t *testing.T, f func(*cluster), change ...func(*node.Config)) {
	testnet.Simulate(t, func(t *testing.T) { f(start(t, 1, change...)) })
}

// do returns the response's body, or the error.
func (c *cluster) do(call awscall.Call) string {
	env, _ := c.envs.Load(c.via.ID())
	var body []byte
	if err := env.(*service.Env).AWS.As("test", c.caller).Do(c.Context(), call, &body); err != nil {
		return "error: " + err.Error()
	}
	return "ok: " + string(body)
}

func (c *cluster) query(api, operation string, pairs ...string) string {
	params := url.Values{}
	for pair := range slices.Chunk(pairs, 2) {
		params.Set(pair[0], pair[1])
	}
	return c.do(awscall.Call{API: api, Operation: operation, Params: params})
}

func (c *cluster) call(operation, stack string, pairs ...string) string {
	return c.query("cloudformation", operation, append(pairs, "StackName", stack)...)
}

func (c *cluster) want(got string, parts ...string) string {
	c.Helper()
	for _, part := range parts {
		if absent, negated := strings.CutPrefix(part, "!"); strings.Contains(got, absent) == negated {
			c.Fatalf("want %q in:\n%s", part, got)
		}
	}
	return got
}

// wait returns the description of a stack once its operation has ended.
func (c *cluster) wait(stack string) (description string) {
	for attempt := 1; attempt < 2000; attempt++ {
		if description = c.call("DescribeStacks", stack); !strings.Contains(description, "IN_PROGRESS</StackStatus>") {
			break
		}
		time.Sleep(time.Duration(attempt) * time.Millisecond)
	}
	return description
}

// run makes a call, and checks the status that its operation ends in.
func (c *cluster) run(operation, stack, status string, pairs ...string) string {
	c.Helper()
	c.want(c.call(operation, stack, pairs...), "ok: ")
	if status == state.DeleteComplete {
		return c.want(c.wait(stack), "Stack with id "+stack+" does not exist")
	}
	return c.want(c.wait(stack), "<StackStatus>"+status+"<")
}

func (c *cluster) wantThings(want string) {
	c.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	var got []string
	for _, name := range template.Keys(c.all) {
		got = append(got, strings.TrimSuffix(name+"="+c.all[name].value, "="))
	}
	if strings.Join(got, " ") != want {
		c.Fatalf("the things are %q, want %q", got, want)
	}
}

func (c *cluster) upload(key, body string) {
	c.Helper()
	c.do(awscall.Call{API: "s3", Operation: "CreateBucket", Params: url.Values{"Bucket": {"templates"}}})
	c.want(c.do(awscall.Call{API: "s3", Operation: "PutObject", Params: url.Values{"Bucket": {"templates"}, "Key": {key}}, Input: []byte(body)}), "ok: ")
}

// resources returns a template with a thing for each "ID: PROPERTIES; ATTRIBUTES".
func resources(entries ...string) string {
	text := "Resources:\n"
	for _, entry := range entries {
		id, rest, _ := strings.Cut(entry, ": ")
		properties, attributes, _ := strings.Cut(rest, "; ")
		text += fmt.Sprintf("  %s: {Type: 'Test::Thing', Properties: {%s}, %s}\n", id, properties, attributes)
	}
	return text
}

const body = "TemplateBody"
