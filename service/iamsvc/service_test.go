package iamsvc_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/aws/principal"
	"github.com/runnel-io/runnel/internal/config/appconfig"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/iamsvc/internal/store"
	"github.com/runnel-io/runnel/service/internal/awscall"
	"github.com/runnel-io/runnel/stream"
)

func TestChangesApplyAtOnceOnEveryNode(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		f := start(t, 3, appconfig.Roles{})
		ann := f.user("ann", "sts:AssumeRole")
		everywhere := func(key aws.Credentials, want string) {
			t.Helper()
			for i := range f.nodes {
				f.expect(f.put(2-i, key), want)
			}
		}
		f.createRole("writer", trustAccount, "kinesis:*")
		session := f.assume(1, ann.Credentials, "writer")
		everywhere(session, succeeds)
		testcluster.Create(t, f.grpc(2, session), "over-grpc", 1)
		f.grant("writer", "s3:*")
		everywhere(session, "assumed-role/writer/test is not authorized")

		f.nodes[2].Stop() // and misses a change
		time.Sleep(10 * time.Second)
		f.grant("writer", "kinesis:*")
		f.nodes[2].Restart(f.listen)
		time.Sleep(5 * time.Second)
		everywhere(session, succeeds)

		f.deleteRole("writer")
		f.createRole("writer", trustAccount, "*")
		everywhere(session, auth.CodeUnrecognized)

		chained := f.assume(2, f.assume(1, ann.Credentials, "writer"), "writer")
		everywhere(chained, succeeds)
		f.expect(f.nodes[0].Client(t).DeleteKey(t.Context(), ann.AccessKeyID), succeeds)
		time.Sleep(time.Second)
		everywhere(chained, auth.CodeUnrecognized)

		// A node that is cut off cannot know whether a role has been deleted.
		owner := principal.Of(f.caller(f.assume(0, f.admin.Credentials, "writer"))).Caller(realm)
		f.nodes[1].Stop()
		f.nodes[2].Stop()
		time.Sleep(10 * time.Second)
		f.expect(f.env(0).Guard.Good(owner), succeeds)
		time.Sleep(time.Minute)
		f.expect(f.env(0).Guard.Good(owner), "no current copy")
	})
}

func TestRoleNeverMakesAnOperator(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		f := start(t, 1, appconfig.Roles{})
		ann := f.user("ann", "sts:*", "iam:*")
		f.createRole("all", `"Principal":{"AWS":"`+account+`","Service":"cloudformation.amazonaws.com"}`, "*")
		f.nodes[0].Stop()
		f.nodes[0].Restart(f.listen, func(cfg *node.Config) { cfg.NoLocalOperators = true })
		time.Sleep(time.Second)
		guard, session := f.env(0).Guard, f.assume(0, f.admin.Credentials, "all")

		_, err := f.grpc(0, f.admin.Credentials).CreateKey(t.Context(), client.KeySpec{})
		f.expect(err, succeeds)
		_, err = f.grpc(0, session).CreateKey(t.Context(), client.KeySpec{})
		f.expect(err, "never makes an operator")
		_, err = guard.SessionToken(f.caller(session))
		f.expect(err, "console does not accept")

		stack, err := f.env(0).Roles.Bind(t.Context(), f.admin.caller, principal.Binding{RoleARN: rolePrefix + "all", Service: "cloudformation.amazonaws.com"})
		f.expect(err, succeeds)
		issued, err := f.env(0).Roles.Credentials(t.Context(), stack.StartedBy(f.admin.caller), realm, time.Hour)
		f.expect(err, succeeds)
		ofAnn := f.assume(0, ann.Credentials, "all")
		for c, uploading := range map[*auth.Caller]string{
			f.caller(session): succeeds,
			stack.StartedBy(f.caller(session)).Caller(realm): succeeds,
			f.caller(ofAnn):                                 "user/ann, whose access key began",
			f.caller(f.assume(0, ofAnn, "all")):             "user/ann, whose access key began",
			stack.StartedBy(f.caller(ofAnn)).Caller(realm):  "user/ann, whose access key began",
			stack.Caller(realm):                             "execution role cannot upload",
			f.caller(f.assume(0, issuedKey(issued), "all")): "execution role cannot upload",
		} {
			f.expect(guard.Authorize(c, upload, functionARN), uploading)
			f.expect(f.iam(c, "CreateOpenIDConnectProvider", "Url", issuer), "never makes an operator")
		}
		f.expect(f.iam(ann.caller, "CreateOpenIDConnectProvider", "Url", issuer), "runnel:ManageIdentityProviders")
	})
}

func issuedKey(c principal.Credentials) aws.Credentials {
	return aws.Credentials{AccessKeyID: c.AccessKeyID, SecretAccessKey: c.Secret, SessionToken: c.SessionToken}
}

func TestBind(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		f := start(t, 1, appconfig.Roles{})
		ann, bob := f.user("ann", "iam:PassRole"), f.user("bob", "firehose:*")
		f.createRole("deliver", `"Principal":{"Service":"firehose.amazonaws.com"},`+
			`"Condition":{"StringEquals":{"sts:ExternalId":"`+account+`"},"ArnLike":{"aws:SourceArn":"arn:aws:firehose:*:*:*/orders"}}`, "kinesis:*")
		bind := func(u user, role, service, name, want string) *principal.Principal {
			t.Helper()
			p, err := f.env(0).Roles.Bind(t.Context(), u.caller, principal.Binding{
				RoleARN: rolePrefix + role, Service: service + ".amazonaws.com", SourceARN: awsarn.New("firehose", realm, "deliverystream/"+name),
			})
			f.expect(err, want)
			return p
		}
		if p := bind(bob, "any", "firehose", "orders", succeeds); p != nil {
			t.Errorf("a role that does not exist was bound: %v", p)
		}
		bind(bob, "deliver", "firehose", "orders", "iam:PassRole")
		bind(ann, "deliver", "lambda", "orders", "trust policy")
		bind(ann, "deliver", "firehose", "bills", "trust policy")
		p := bind(ann, "deliver", "firehose", "orders", succeeds)

		f.expect(f.nodes[0].Client(t).DeleteKey(t.Context(), ann.AccessKeyID), succeeds)
		issued, err := f.env(0).Roles.Credentials(t.Context(), *p, realm, 5*time.Second)
		f.expect(err, succeeds)
		f.expect(f.put(0, issuedKey(issued)), succeeds)
		guard, owner := f.env(0).Guard, principal.Of(f.caller(issuedKey(issued)))
		time.Sleep(5 * time.Second)
		f.expect(f.put(0, issuedKey(issued)), auth.CodeExpired)
		f.expect(guard.Authorize(owner.Caller(realm), "kinesis:ListStreams", "*"), succeeds)
		f.expect(guard.Authorize(p.Caller(realm), "s3:ListAllMyBuckets", "*"), "assumed-role/deliver/orders is not authorized")
		f.expect(guard.Good(p.Caller(stream.Realm{Account: "111111111111"})), "invalid")

		f.deleteRole("deliver")
		f.createRole("deliver", trustAccount, "*")
		f.expect(guard.Good(p.Caller(realm)), "role/deliver has been deleted")

		f.nodes[0].Stop()
		f.nodes[0].Restart(f.listen, func(cfg *node.Config) { cfg.Applications.Roles.Required = true })
		bind(f.admin, "any", "firehose", "orders", "--require-roles")
	})
}

func TestAccountSizeLimit(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		f := start(t, 1, appconfig.Roles{})
		roles := store.New(&service.Env{Broker: f.env(0).Broker, KV: f.env(0).KV}).Roles
		large := &store.Role{Trust: strings.Repeat(" ", 900<<10)}
		for i, want := range []string{succeeds, succeeds, succeeds, succeeds, "would exceed 4 MiB"} {
			f.expect(roles.Create(t.Context(), account, fmt.Sprint(i), large), want)
		}
		f.expect(roles.Create(t.Context(), "111111111111", "0", large), succeeds)
		f.expect(roles.Change(t.Context(), account, "0", func(*store.Role, *kv.Txn) (*store.Role, error) { return nil, nil }), succeeds)
		f.expect(roles.Create(t.Context(), account, "4", large), succeeds)
	})
}

func TestNewPolicyElementsNeedFormatVersion6(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		f := &fixture{t: t}
		f.nodes = append(f.nodes, testcluster.Start(t, broker.Config{}, f.listen, func(cfg *node.Config) { cfg.Broker.Supports = 5 }))
		c, env := f.nodes[0].Client(t), f.env(0)
		testcluster.Create(t, c, "orders", 1)
		for members, want := range map[string]string{
			`"Action":"*","Resource":"*","Condition":{"Null":{"aws:SourceIp":"true"}}`:  succeeds,
			`"Action":"*","Resource":"*","Condition":{"Null":{"aws:SourceArn":"true"}}`: "requires format version 6",
			`"Action":"iot:*","Resource":"${iot:ClientId}"`:                             "requires format version 6",
		} {
			start := `{"Statement":{"Effect":"Allow",` + members
			_, err := c.CreateKey(t.Context(), client.KeySpec{Policies: []string{start + `}}`}})
			f.expect(err, want)
			input := map[string]any{"ResourceARN": env.Home.ARN("orders"), "Policy": start + `,"Principal":"*"}}`}
			call := awscall.Call{API: "Kinesis_20131202", Operation: "PutResourcePolicy", Input: input}
			f.expect(env.AWS.As("test", &auth.Caller{Realm: env.Home}).Do(t.Context(), call, nil), want)
		}
	})
}
