package stacksvc_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/service/internal/awscall"
	"github.com/runnel-io/runnel/service/stacksvc/internal/state"
)

// application returns a template with count resources of four real types.
func application(prefix string, count int) string {
	text := "Resources:\n"
	for i := range count / 4 {
		text += fmt.Sprintf(`
  Stream%[2]d: {Type: 'AWS::Kinesis::Stream', Properties: {Name: %[1]s%[2]d, ShardCount: 1}}
  Role%[2]d: {Type: 'AWS::IAM::Role', Properties: {RoleName: %[1]s%[2]d, AssumeRolePolicyDocument: %[3]s}}
  Log%[2]d: {Type: 'AWS::Logs::LogGroup', Properties: {LogGroupName: %[1]s%[2]d}}
  Name%[2]d: {Type: 'AWS::SSM::Parameter', Properties: {Name: %[1]s%[2]d, Type: String, Value: !Ref Stream%[2]d}}`, prefix, i, trust)
	}
	return text
}

const trust = `{"Statement": {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "cloudformation.amazonaws.com"}}}`

func allow(actions ...string) string {
	return `{"Statement": {"Effect": "Allow", "Action": ["` + strings.Join(actions, `", "`) + `"], "Resource": "*"}}`
}

func (c *cluster) json(api, operation, input string, args ...any) string {
	return c.do(awscall.Call{API: api, Operation: operation, Input: fmt.Appendf(nil, input, args...)})
}

// TestRoleOnThreeStrictNodes stops the node that runs an operation, which acts with rights that its caller lacks.
func TestRoleOnThreeStrictNodes(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		c := start(t, 3, func(cfg *node.Config) { cfg.Auth = auth.Strict })
		user := func(policies ...string) *auth.Caller {
			key, err := c.via.Client(t).CreateKey(t.Context(), client.KeySpec{Policies: policies})
			if err != nil {
				t.Fatal(err)
			}
			return &auth.Caller{Realm: c.caller.Realm, AccessKeyID: key.ID, User: key.ID}
		}
		const denyApp = `{"Statement": {"Effect": "Deny", "Action": "*", "Resource": "arn:aws:cloudformation:*:*:stack/app/*"}}`
		admin, deployer, other := user(allow("*")), user(allow("cloudformation:*", "iam:PassRole")), user(allow("cloudformation:*"), denyApp)
		updater := user(allow("cloudformation:*"))
		time.Sleep(time.Second) // for the keys to reach the other nodes
		c.caller = admin
		c.want(c.query("iam", "CreateRole", "RoleName", "deploy", "AssumeRolePolicyDocument", trust), "ok: ")
		c.want(c.query("iam", "PutRolePolicy", "RoleName", "deploy", "PolicyName", "p", "PolicyDocument", allow("*")), "ok: ")
		c.upload("private", resources("A: Name: a"))

		const role = "arn:aws:iam::000000000000:role/deploy"
		text := application("shop", 8) + "\n  Slow: {Type: 'Test::Thing', Properties: {Name: s, Value: slow}}"
		create := []string{body, text, "Capabilities.member.1", "CAPABILITY_NAMED_IAM"}
		c.caller = other
		c.want(c.call("CreateStack", "own", body, text), "InsufficientCapabilitiesException")
		c.want(c.call("CreateStack", "own", "TemplateURL", "s3://templates/private"), "AccessDenied")
		c.want(c.call("CreateStack", "own", append(create, "RoleARN", role)...), "iam:PassRole")
		c.want(c.run("CreateStack", "own", state.RollbackComplete, create...), "not authorized")

		c.caller = deployer
		c.want(c.call("CreateStack", "app", append(create, "RoleARN", role)...), "ok: ")
		time.Sleep(500 * time.Millisecond)
		owner := slices.IndexFunc(c.nodes, func(n *testcluster.Node) bool { return n.KV().Leads(state.Partition) })
		c.nodes[owner].Stop()
		c.via = c.nodes[(owner+1)%3]
		arn := regexp.MustCompile(`arn:[^<]*`).FindString(c.want(c.wait("app"), state.CreateComplete))
		c.wantThings("s=slow")

		c.caller = updater
		c.want(c.call("UpdateStack", "app", body, resources("A: Name: a")), "iam:PassRole")
		c.caller = other
		c.want(c.call("DeleteStack", "app")+c.call("DeleteStack", arn), "explicit deny", "!ok: ")
		c.want(c.call("DescribeStacks", ""), ">own<", "!>app<")
		c.caller = admin
		c.want(c.json("Kinesis_20131202", "ListStreams", "{}"), `["shop0","shop1"]`)
		c.caller = deployer
		c.run("DeleteStack", "app", state.DeleteComplete)
		c.want(c.call("DescribeStacks", arn), state.DeleteComplete)
		c.caller = admin
		c.want(c.json("Kinesis_20131202", "ListStreams", "{}")+c.query("iam", "ListRoles"), "!error", "!shop")
	})
}

// BenchmarkCreate compares a stack with the calls that create the same resources one after another, on a real disk.
func BenchmarkCreate(b *testing.B) {
	c := start(b, 1, func(cfg *node.Config) { cfg.DataDir = b.TempDir() })
	deploy := func(name string, count int) {
		c.run("CreateStack", name, state.CreateComplete, body, application(name+"x", count), "Capabilities.member.1", "CAPABILITY_NAMED_IAM")
	}
	callDirectly := func(prefix string) {
		for i := range 5 {
			name := fmt.Sprint(prefix, "x", i)
			c.want(c.json("Kinesis_20131202", "CreateStream", `{"StreamName": %q, "ShardCount": 1}`, name)+
				c.query("iam", "CreateRole", "RoleName", name, "AssumeRolePolicyDocument", trust)+
				c.json("Logs_20140328", "CreateLogGroup", `{"logGroupName": %q}`, name)+
				c.json("AmazonSSM", "PutParameter", `{"Name": %q, "Type": "String", "Value": "v"}`, name), "!error")
			for !strings.Contains(c.json("Kinesis_20131202", "DescribeStreamSummary", `{"StreamName": %q}`, name), "ACTIVE") {
				time.Sleep(time.Millisecond)
			}
		}
	}
	deploy("warm", 4)
	totals := map[string]time.Duration{}
	for round := 0; b.Loop(); round++ {
		measure := func(name string, f func(string)) {
			begun := time.Now()
			f(fmt.Sprint(name, "-", round))
			totals[name] += time.Since(begun)
		}
		measure("calls20", callDirectly)
		measure("stack20", func(name string) { deploy(name, 20) })
		measure("stack200", func(name string) { deploy(name, 200) })
	}
	for name, total := range totals {
		b.ReportMetric(float64(total.Milliseconds())/float64(b.N), name+"-ms")
	}
}
