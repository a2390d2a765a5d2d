package stacksvc_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/stacksvc/internal/state"
)

// nest returns the resource Child, a nested stack with an uploaded template.
func nest(key string) string {
	return "  Child: {Type: 'AWS::CloudFormation::Stack', Properties: {TemplateURL: !Sub 's3://templates/" + key + "'}}\n"
}

const failsAfterChild = "Z: Name: z, Value: bad; DependsOn: Child"

func (c *cluster) must(err error) {
	if c.Helper(); err != nil {
		c.Fatal(err)
	}
}

func (c *cluster) env() *service.Env {
	env, _ := c.envs.Load(c.via.ID())
	return env.(*service.Env)
}

func TestFailedReplacementKeepsDeletionPolicy(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.run("CreateStack", "app", state.CreateComplete, body, resources("A: Name: a; DeletionPolicy: Retain"))
		c.run("UpdateStack", "app", state.UpdateFailed, body, resources("A: Name: a2, Value: bad; DeletionPolicy: Retain"), "DisableRollback", "true")
		c.run("UpdateStack", "app", state.UpdateComplete, body, resources("B: Name: b"))
		c.wantThings("a b")
	})
}

func TestEarlierTemplateReturnsToReplacedResource(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.run("CreateStack", "app", state.CreateComplete, body, resources("A: Name: a"))
		c.run("UpdateStack", "app", state.UpdateFailed, body, resources("A: Name: a2", "Z: Name: z, Value: bad; DependsOn: A"), "DisableRollback", "true")
		c.run("UpdateStack", "app", state.UpdateComplete, body, resources("A: Name: a"))
		c.wantThings("a")
	})
}

func TestCorrectedNestedStackKeepsItsResources(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.upload("child", resources("A: Name: a; DeletionPolicy: Retain", "B: Name: b, Value: bad; DependsOn: A"))
		c.run("CreateStack", "app", state.CreateFailed, body, resources()+nest("child"), "DisableRollback", "true")
		c.upload("child", resources("A: Name: a; DeletionPolicy: Retain", "B: Name: b"))
		c.run("UpdateStack", "app", state.UpdateComplete, body, resources()+nest("child"))
		c.want(c.call("DescribeStacks", ""), "!IN_PROGRESS<")
		c.wantThings("a b")
	})
}

func TestRetentionInNestedStacks(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.upload("inner", resources("A: Name: a; DeletionPolicy: RetainExceptOnCreate", "B: Name: b"))
		c.upload("outer", resources()+nest("inner"))
		c.run("CreateStack", "first", state.RollbackComplete, body, resources(failsAfterChild)+nest("outer"))
		c.wantThings("")
		c.run("CreateStack", "second", state.CreateFailed, body, resources(failsAfterChild)+nest("outer"), "DisableRollback", "true")
		c.run("RollbackStack", "second", state.RollbackComplete)
		c.wantThings("")
		c.run("CreateStack", "app", state.CreateComplete, body, resources()+nest("outer"))
		c.want(c.call("DeleteStack", "app", "RetainResources.member.1", "Child.Child.Typo"), "no resource Child.Child.Typo")
		c.run("DeleteStack", "app", state.DeleteComplete, "RetainResources.member.1", "Child.Child.B")
		c.wantThings("a b")
	})
}

// TestPausedOperationWithoutItsKey gives a running operation what a restore gives it: another cluster, and no key.
func TestPausedOperationWithoutItsKey(t *testing.T) {
	simulate(t, func(c *cluster) {
		operator, store := c.via.Client(c), state.New(c.env())
		newKey := func() {
			key, err := operator.CreateKey(c.Context(), client.KeySpec{Policies: []string{allow("*")}})
			c.must(err)
			c.caller = &auth.Caller{Realm: c.caller.Realm, AccessKeyID: key.ID, User: key.ID}
		}
		restoreDuring := func(operation string, pairs ...string) {
			c.want(c.call(operation, "app", pairs...), "ok: ")
			time.Sleep(500 * time.Millisecond)
			s, err := store.Find(c.Context(), c.caller.Realm, "app")
			c.must(err)
			_, err = store.Work.Change(c.Context(), s.Realm, "app/"+s.ID, func(w *state.Work, _ *kv.Txn) (*state.Work, error) {
				w.Cluster = "original"
				return w, nil
			})
			c.must(err)
			c.must(operator.DeleteKey(c.Context(), c.caller.AccessKeyID))
			newKey()
			paused, err := c.via.Broker().Cluster().Health().Resume(c.Context(), false)
			c.want(fmt.Sprintf("%#v %v", paused, err), "access key")
			time.Sleep(20 * time.Second)
			c.want(c.call("DescribeStacks", "app"), "IN_PROGRESS<")
		}
		const parameter = "  P: {Type: 'AWS::SSM::Parameter', Properties: {Name: p, Type: String, Value: v}}"
		newKey()
		c.upload("one", resources("A: Name: a")+parameter)
		c.upload("two", resources("A: Name: a", "B: Name: b, Value: stalled; DependsOn: P")+parameter)
		c.run("CreateStack", "app", state.CreateComplete, body, resources()+nest("one"))
		restoreDuring("UpdateStack", body, resources()+nest("two"))
		c.run("CancelUpdateStack", "app", state.UpdateRollbackComplete)
		c.run("UpdateStack", "app", state.UpdateComplete, body, resources("C: Name: c, Value: stalled")+nest("two"))
		restoreDuring("UpdateStack", body, resources("K: Name: k")+nest("two"))
		c.run("ContinueUpdateRollback", "app", state.UpdateComplete)
		restoreDuring("DeleteStack", "RetainResources.member.1", "Child.A")
		c.run("DeleteStack", "app", state.DeleteComplete)
		c.wantThings("a")
	}, func(cfg *node.Config) { cfg.Auth = auth.Strict })
}
