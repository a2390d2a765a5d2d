package service_test

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/internal/awscall"
	"github.com/runnel-io/runnel/service/internal/example"
	"github.com/runnel-io/runnel/stream"
)

// TestService runs the example on three strict nodes, in a region other than the cluster's own.
func TestService(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		var mu sync.Mutex
		envs := map[string]*service.Env{}
		nodes := testcluster.StartCluster(t, 3, func(cfg *node.Config) {
			cfg.Auth = auth.Strict
			cfg.Services = append(cfg.Services, func(env *service.Env) service.Service {
				mu.Lock()
				defer mu.Unlock()
				envs[env.NodeID] = env
				return example.New(env)
			})
		})
		allow := func(action string) string {
			return `{"Statement": {"Effect": "Allow", "Action": "` + action + `", "Resource": "*"}}`
		}
		realm := stream.Realm{Account: "000000000000", Region: "eu-west-1"}
		user := func(name string, policies ...string) *auth.Caller {
			key, err := nodes[0].Client(t).CreateKey(t.Context(), client.KeySpec{User: name, Policies: policies})
			if err != nil {
				t.Fatal(err)
			}
			return &auth.Caller{Realm: realm, AccessKeyID: key.ID, User: name}
		}
		ann, bob := user("ann", allow("*")), user("bob", allow("events:*"))
		time.Sleep(time.Second) // for the keys to reach the other nodes
		via := nodes[1]
		expect := func(as *auth.Caller, operation, input, want string) {
			t.Helper()
			api := "AWSEvents"
			if strings.Contains(operation, "Stream") {
				api = "Kinesis_20131202"
			}
			var output json.RawMessage
			err := envs[via.ID()].AWS.As("test", as).Do(t.Context(), awscall.Call{API: api, Operation: operation, Input: []byte(input)}, &output)
			if got := fmt.Sprintf("%s %v", output, err); !strings.Contains(got, want) {
				t.Fatalf("%s %s: got %s, want %s", operation, input, got, want)
			}
		}

		const arn = "arn:aws:events:eu-west-1:000000000000:event-bus/orders"
		const orders = `{"ResourceARN": "` + arn + `"`
		expect(ann, "CreateEventBus", `{"Name": "orders", "Tags": [{"Key": "a", "Value": "1"}]}`, arn)
		expect(bob, "CreateEventBus", `{"Name": "denied"}`, "event-bus/denied")
		expect(ann, "CreateEventBus", `{"Name": "orders"}`, "Event bus orders already exists")
		expect(ann, "CreateEventBus", `{"Name": "no spaces"}`, "regular expression pattern")
		expect(ann, "CreateEventBus", `{"Name": "x", "KmsKeyIdentifier": "k"}`, "KmsKeyIdentifier is not supported")
		expect(ann, "TagResource", orders+`, "Tags": [{"Key": "b", "Value": "2"}]}`, "<nil>")
		expect(ann, "TagResource", orders+`, "Tags": [{"Key": "aws:b", "Value": "2"}]}`, "reserved")
		expect(ann, "UntagResource", orders+`, "TagKeys": ["a"]}`, "<nil>")
		expect(ann, "ListTagsForResource", orders+`}`, `{"Tags":[{"Key":"b","Value":"2"}]}`)
		expect(ann, "ListTagsForResource", strings.Replace(orders, "eu-west-1", "us-east-1", 1)+`}`, "caller's account and region")
		expect(ann, "ListEventBuses", `{"Limit": 1}`, `{"EventBuses":[{"Name":"denied"}],"NextToken":"denied"}`)
		expect(ann, "ListEventBuses", `{"NextToken": "denied"}`, `{"EventBuses":[{"Name":"orders"}]}`)

		// The job has only its owner's rights, and runs whichever node is down.
		for i, down := range nodes {
			down.Stop()
			time.Sleep(10 * time.Second)
			via = nodes[(i+1)%len(nodes)]
			expect(ann, "CreateEventBus", fmt.Sprintf(`{"Name": "bus%d"}`, i), "<nil>")
			time.Sleep(20 * time.Second)
			expect(ann, "DescribeStreamSummary", fmt.Sprintf(`{"StreamName": "bus%d"}`, i), "ACTIVE")
			down.Restart()
		}
		expect(ann, "ListStreams", `{}`, `"StreamNames":["bus0","bus1","bus2","orders"]`)
		expect(ann, "DeleteEventBus", `{"Name": "orders"}`, "<nil>")
		expect(ann, "ListTagsForResource", orders+`}`, "ResourceNotFoundException")
	})
}

func TestContributingShowsTheExample(t *testing.T) {
	source, err := os.ReadFile("internal/example/example.go")
	if err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(string(source), "\n"); n >= 200 {
		t.Errorf("the example has %d lines; keep it under 200", n)
	}
	page, err := os.ReadFile("../CONTRIBUTING.md")
	if err != nil {
		t.Fatal(err)
	}
	if _, code, ok := strings.Cut(string(source), "\n)\n\n"); !ok || !strings.Contains(string(page), "```go\n"+code+"```") {
		t.Error("CONTRIBUTING.md must show example.go from the end of its imports")
	}
}
