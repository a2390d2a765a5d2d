package resourcetypes_test

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/directory"
	"github.com/runnel-io/runnel/internal/aws/unkept"
	"github.com/runnel-io/runnel/internal/lake/warehouses"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/stacksvc/internal/provider"
	"github.com/runnel-io/runnel/service/stacksvc/internal/resourcetypes"
	"github.com/runnel-io/runnel/service/stacksvc/internal/resourcetypes/internal/props"
	"github.com/runnel-io/runnel/stream"
)

type object = props.Object

var errKilled = errors.New("killed")

// harness stands in for the engine, on a strict node and in a region other than the node's own.
type harness struct {
	t     *testing.T // the running subtest
	node  *testcluster.Node
	env   *service.Env
	types map[string]*provider.Type
	call  provider.Call

	variables []string // pairs for a strings.Replacer
	serial    int
	fuse      int // the calls and saves until the kill, or 0
}

func start(t *testing.T, nodes int) *harness {
	server := httptest.NewServer(&endpoint{resources: map[string]*remote{}})
	t.Cleanup(server.Close)
	at, ring := &url.URL{Scheme: "http", Host: server.Listener.Addr().String()}, &keyring.Ring{}
	at.Host = cmp.Or(os.Getenv("RUNNEL_TEST_MESSAGING"), at.Host) // HOST:PORT of a real SQS and SNS substitute
	h := &harness{t: t, variables: []string{"$WAREHOUSE", at.Host}}
	_, err := ring.Create(keyring.DefaultAlias, time.Now())
	h.must(err)
	dir := t.TempDir()
	files, err := directory.Open(dir)
	h.must(err)
	t.Cleanup(func() { _ = files.Close() })
	var envs sync.Map
	configure := func(cfg *node.Config) {
		cfg.Auth, cfg.Keys, cfg.Delivery.Place.Dir, cfg.Functions.Enabled = auth.Strict, ring, dir, true
		cfg.Functions.Runtimes = []string{"python*=false"} // no function runs, so the tests need no Python
		cfg.Applications.Unkept.Accepted, cfg.Applications.Messaging.SQS, cfg.Applications.Messaging.SNS = unkept.Names(), at, at
		cfg.Delivery.Buckets = func(name, _ string) (destination.Store, error) { return destination.Under(files, name), nil }
		cfg.Services = append(cfg.Services, func(env *service.Env) service.Service {
			envs.Store(env.NodeID, env)
			return idle{}
		})
	}
	if nodes == 1 {
		h.node = testcluster.Start(t, broker.Config{}, configure)
	} else {
		h.node = testcluster.StartCluster(t, nodes, configure, func(cfg *node.Config) { cfg.Broker.LifecycleDelay = 5 * time.Millisecond })[1]
	}
	env, _ := envs.Load(h.node.ID())
	h.env = env.(*service.Env)
	h.types = resourcetypes.Interruptible(h.env, warehouses.List{{Name: "default", Host: at.Hostname(), Port: at.Port(), SSLMode: "prefer"}}, h.tick)
	h.actAs("*")
	for name := range strings.FieldsSeq("athena cloudwatch dynamodb glue kinesis kms lambda logs") {
		h.variables = append(h.variables, "$ARN:"+name+":", awsarn.New(name, h.call.Caller.Realm, ""))
	}
	return h
}

type idle struct{}

func (idle) Register(*service.Registry) error { return nil }
func (idle) Run(context.Context) error        { return nil }

// actAs continues with a new key that allows only the given actions.
func (h *harness) actAs(actions ...string) {
	policy := props.JSON(object{"Statement": object{"Effect": "Allow", "Action": actions, "Resource": "*"}})
	key, err := h.node.Client(h.t).CreateKey(h.t.Context(), client.KeySpec{User: "ann", Policies: []string{policy}})
	h.must(err)
	caller := &auth.Caller{Realm: stream.Realm{Account: "000000000000", Region: "eu-west-1"}, AccessKeyID: key.ID, User: "ann"}
	h.call = provider.Call{AWS: h.env.AWS.As("stacks", caller), Caller: caller, StackName: "Stack", Warn: func(string) {}}
}

func (h *harness) must(err error) {
	if h.t.Helper(); err != nil {
		h.t.Fatal(err)
	}
}

func (h *harness) tick() error {
	if h.fuse--; h.fuse == 0 {
		return errKilled
	}
	return nil
}

func (h *harness) do(typeName, operation string, input object) object {
	h.t.Helper()
	output, err := resourcetypes.Do(h.t.Context(), h.env, &h.call, typeName, operation, input)
	h.must(err)
	return output
}

// managed is a resource as the engine has stored it.
type managed struct {
	*harness
	provider.Resource

	kind *provider.Type
}

func (h *harness) declare(typeName string, properties object) *managed {
	h.serial++
	token := fmt.Sprintf("%.16x", sha256.Sum256(fmt.Append(nil, h.serial)))
	return &managed{h, provider.Resource{LogicalID: "Resource", Token: token, Properties: properties, State: map[string]string{}}, h.types[typeName]}
}

func (h *harness) created(typeName, properties string) *managed {
	h.t.Helper()
	m := h.declare(typeName, props.Decode(properties))
	h.must(m.create())
	return m
}

// run makes one attempt. A kill loses whatever the attempt has not saved.
func (m *managed) run(f func(context.Context, *provider.Call, *provider.Resource) error) error {
	clone := func(r provider.Resource) provider.Resource {
		r.State = maps.Clone(r.State)
		return r
	}
	working, call, before := clone(m.Resource), m.call, props.JSON(m.Properties)
	call.Save = func(context.Context) error {
		m.Resource = clone(working)
		return m.tick()
	}
	err := f(m.t.Context(), &call, &working)
	if !errors.Is(err, errKilled) {
		m.Resource = working
	}
	if props.JSON(m.Properties) != before {
		m.t.Errorf("the properties were modified: %v", m.Properties)
	}
	return err
}

func (m *managed) create() error { return m.run(m.kind.Create) }
func (m *managed) delete() error { return m.run(m.kind.Delete) }

func (m *managed) update(from, to object) func() error {
	return func() error {
		m.Properties = to
		return m.run(func(ctx context.Context, c *provider.Call, r *provider.Resource) error {
			return m.kind.Update(ctx, c, r, from)
		})
	}
}
