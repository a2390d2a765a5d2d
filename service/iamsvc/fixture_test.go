package iamsvc_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/aws/aws-sdk-go-v2/service/sts/types"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/config/appconfig"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/awscall"
	"github.com/runnel-io/runnel/stream"
)

const (
	account     = "000000000000"
	rolePrefix  = "arn:aws:iam::" + account + ":role/"
	functionARN = "arn:aws:lambda:eu-west-1:" + account + ":function:resize"
	upload      = "runnel:UploadFunctionCode"
	succeeds    = "<nil>"
)

var realm = stream.Realm{Account: account, Region: "eu-west-1"}

// fixture is a strict cluster with a stream named orders, and an operator's key.
type fixture struct {
	t          testing.TB
	nodes      []*testcluster.Node
	envs, urls sync.Map // by node ID
	http       *http.Client
	admin      user
}

type user struct {
	aws.Credentials
	caller *auth.Caller
}

func start(t testing.TB, nodes int, roles appconfig.Roles) *fixture {
	f := &fixture{t: t, http: testnet.HTTPClient(t)}
	configure := func(cfg *node.Config) { cfg.Auth, cfg.Applications.Roles = auth.Strict, roles }
	if nodes == 1 {
		f.nodes = append(f.nodes, testcluster.Start(t, broker.Config{}, configure, f.listen))
	} else {
		f.nodes = testcluster.StartCluster(t, nodes, configure, f.listen)
	}
	f.admin = f.user("admin", "*")
	testcluster.Create(t, f.grpc(0, f.admin.Credentials), "orders", 1)
	return f
}

// listen gives a node the AWS listener that it needs for each start, and captures its Env.
func (f *fixture) listen(cfg *node.Config) {
	l := testnet.Listen(f.t)
	cfg.HTTP = l
	cfg.Services = []func(*service.Env) service.Service{func(env *service.Env) service.Service {
		f.envs.Store(env.NodeID, env)
		f.urls.Store(env.NodeID, "http://"+l.Addr().String())
		return idle{}
	}}
}

type idle struct{}

func (idle) Register(*service.Registry) error { return nil }
func (idle) Run(context.Context) error        { return nil }

func (f *fixture) env(i int) *service.Env {
	env, _ := f.envs.Load(f.nodes[i].ID())
	return env.(*service.Env)
}

func (f *fixture) url(i int) *string {
	url, _ := f.urls.Load(f.nodes[i].ID())
	return new(url.(string))
}

func (f *fixture) expect(err error, want string) {
	f.t.Helper()
	if got := fmt.Sprint(err); !strings.Contains(got, want) || want == succeeds && err != nil {
		f.t.Fatalf("got %s, want %s", got, want)
	}
}

func allow(actions ...string) string {
	return `{"Statement":{"Effect":"Allow","Action":["` + strings.Join(actions, `","`) + `"],"Resource":"*"}}`
}

func (f *fixture) user(name string, actions ...string) user {
	key, err := f.nodes[0].Client(f.t).CreateKey(f.t.Context(), client.KeySpec{User: name, Policies: []string{allow(actions...)}})
	f.expect(err, succeeds)
	time.Sleep(time.Second) // for the key to reach the other nodes
	return user{aws.Credentials{AccessKeyID: key.ID, SecretAccessKey: key.Secret}, &auth.Caller{Realm: realm, AccessKeyID: key.ID, User: name}}
}

// iam calls an operation through the first node. params holds names and values alternately.
func (f *fixture) iam(as *auth.Caller, operation string, params ...string) error {
	form := url.Values{}
	for pair := range slices.Chunk(params, 2) {
		form.Set(pair[0], pair[1])
	}
	return f.env(0).AWS.As("test", as).Do(f.t.Context(), awscall.Call{API: "iam", Operation: operation, Params: form}, nil)
}

func (f *fixture) must(operation string, params ...string) {
	f.t.Helper()
	f.expect(f.iam(f.admin.caller, operation, params...), succeeds)
}

const trustAccount = `"Principal":{"AWS":"` + account + `"}`

func (f *fixture) createRole(name, trust, action string) {
	f.t.Helper()
	f.must("CreateRole", "RoleName", name, "AssumeRolePolicyDocument", `{"Statement":{"Effect":"Allow","Action":"sts:*",`+trust+`}}`)
	f.grant(name, action)
}

func (f *fixture) grant(role, action string) {
	f.must("PutRolePolicy", "RoleName", role, "PolicyName", "p", "PolicyDocument", allow(action))
}

func (f *fixture) deleteRole(name string) {
	f.must("DeleteRolePolicy", "RoleName", name, "PolicyName", "p")
	f.must("DeleteRole", "RoleName", name)
}

func (f *fixture) sts(i int, key aws.Credentials) *sts.Client {
	return sts.New(sts.Options{
		Region: realm.Region, BaseEndpoint: f.url(i), HTTPClient: f.http, Retryer: aws.NopRetryer{}, Credentials: credentials.StaticCredentialsProvider{Value: key},
	})
}

func (f *fixture) grpc(i int, key aws.Credentials) *client.Client {
	return f.nodes[i].Client(f.t, client.WithKey(key.AccessKeyID, key.SecretAccessKey, key.SessionToken))
}

func (f *fixture) assume(i int, key aws.Credentials, role string) aws.Credentials {
	f.t.Helper()
	out, err := f.sts(i, key).AssumeRole(f.t.Context(), &sts.AssumeRoleInput{RoleArn: new(rolePrefix + role), RoleSessionName: new("test")})
	f.expect(err, succeeds)
	return keyOf(out.Credentials)
}

func keyOf(c *types.Credentials) aws.Credentials {
	return aws.Credentials{AccessKeyID: *c.AccessKeyId, SecretAccessKey: *c.SecretAccessKey, SessionToken: *c.SessionToken}
}

const putBody = `{"StreamName":"orders","PartitionKey":"a","Data":"YQ=="}`

func (f *fixture) putRequest(i int, key aws.Credentials) *http.Request {
	r, err := http.NewRequestWithContext(f.t.Context(), http.MethodPost, *f.url(i), strings.NewReader(putBody))
	f.expect(err, succeeds)
	r.Header = http.Header{"X-Amz-Target": {"Kinesis_20131202.PutRecord"}, "Content-Type": {"application/x-amz-json-1.1"}}
	hash := fmt.Sprintf("%x", sha256.Sum256([]byte(putBody)))
	f.expect(v4.NewSigner().SignHTTP(f.t.Context(), key, r, hash, "kinesis", "us-east-1", time.Now()), succeeds)
	return r
}

// put puts a record through a node's AWS port, without retries.
func (f *fixture) put(i int, key aws.Credentials) error {
	response, err := f.http.Do(f.putRequest(i, key))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return errors.New(string(body))
	}
	return err
}

// caller returns who the first node takes a key for.
func (f *fixture) caller(key aws.Credentials) *auth.Caller {
	guard := f.env(0).Guard
	c, err := guard.Authenticate(f.putRequest(0, key), guard.Payload([]byte(putBody)), "kinesis")
	f.expect(err, succeeds)
	return &c
}
