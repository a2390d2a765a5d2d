package remote

import (
	"strings"
	"testing"

	"github.com/runnel-io/runnel/client"
)

func TestAWSAddresses(t *testing.T) {
	cluster := []client.ClusterNode{{GRPC: "a:1", HTTP: "a:2"}, {GRPC: "b:1", HTTP: "b:2"}, {GRPC: "c:1", HTTP: "c:2"}}
	for _, c := range []struct {
		name, endpoints, own string
		nodes                []client.ClusterNode
		want                 string
	}{
		{"standalone", "localhost:1", "127.0.0.1:1 127.0.0.1:2", nil, "localhost:2"},
		{"wildcard", "a:7070", "[::]:7070 0.0.0.0:2", nil, "a:2"},
		{"advertised", "a:1", "a:1 proxy:443", nil, "proxy:443"},
		{"older node", "a:7070", "", nil, "a:4567"},
		{"mapped ports", "localhost:9", "a:1 a:2", cluster, ""},
		{"one of a cluster", "b:1", "b:1 b:2", cluster, "b:2 a:2 c:2"},
		{"first is silent", "a:1,b:1", "b:1 b:2", cluster, "b:2 c:2 a:2"},
	} {
		if got := strings.Join(awsAddresses(c.endpoints, strings.Fields(c.own), c.nodes), " "); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
