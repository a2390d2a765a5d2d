// Package arch keeps the shape of the house: which room may import which,
// how packages are named, and what no package may do. It holds rules and
// their reasons only; its tests run them over the whole module.
package arch

import (
	"slices"
	"strings"
)

const self = "github.com/runnel-io/runnel/"

// A rule forbids some packages some imports.
type rule struct {
	name    string
	why     string
	applies func(pkg string) bool // pkg is relative to the module
	allows  func(imp string) bool // imp is a full import path
	planted planted               // a violation, for the test of the rule
	inTests bool                  // the rule binds tests too
}

type planted struct{ in, imports string }

// under tells whether pkg is one of the trees or below it.
func under(pkg string, trees ...string) bool {
	for _, t := range trees {
		if pkg == t || strings.HasPrefix(pkg, t+"/") {
			return true
		}
	}
	return false
}

func ours(imp string) (string, bool) { return strings.CutPrefix(imp, self) }

func standard(imp string) bool {
	first, _, _ := strings.Cut(imp, "/")
	return !strings.Contains(first, ".")
}

// testOnly are libraries that any test may use.
func testOnly(imp string) bool {
	return imp == "pgregory.net/rapid" || imp == "go.uber.org/goleak" || imp == "github.com/cockroachdb/datadriven" ||
		imp == self+"internal/testkit/testenv"
}

// stateMachines lists the packages that hold a state machine, each with its files that are not part of it.
var stateMachines = map[string][]string{
	"broker/metadata": nil, "broker/shardlog": nil, "kv": {"relay.go", "sender.go"},
	"broker/internal/attempts":          nil,
	"broker/internal/contents":          nil,
	"broker/internal/dedup":             nil,
	"broker/internal/handover":          nil,
	"broker/internal/runindex":          nil,
	"broker/internal/holders":           nil,
	"broker/internal/shardstate":        nil,
	"broker/internal/staterows":         nil,
	"broker/internal/tierstate":         nil,
	"kv/internal/rowform":               nil,
	"kv/internal/slots":                 nil,
	"service/sqlsvc/internal/aggregate": nil,
	"service/sqlsvc/internal/engine":    nil,
	"service/sqlsvc/internal/expr":      nil,
	"service/sqlsvc/internal/operator":  nil,
}

// metadataUsers are the service packages that may import broker/metadata. The list may only shrink.
var metadataUsers = []string{
	"service/internal/shardscan", "service/internal/standin", "service/internal/fanout",
	"service/browsesvc", "service/catalogsvc", "service/deliverysvc",
	"service/functionsvc/internal/mapping", "service/functionsvc/internal/poller", "service/metricsvc",
	"service/queuesvc/internal/control", "service/queuesvc/internal/dispatch", "service/queuesvc/internal/feed",
	"service/sqlsvc/internal/control", "service/sqlsvc/internal/runner", "service/sqlsvc/internal/source",
	"service/tablesvc/internal/store", "service/trafficsvc",
}

var rules = []rule{
	{
		name:    "libraries know no Runnel",
		why:     "internal/lib holds small libraries; code that needs more belongs in another folder of internal",
		applies: func(p string) bool { return under(p, "internal/lib") },
		allows: func(imp string) bool {
			o, mine := ours(imp)
			return !mine || under(o, "internal/lib")
		},
		planted: planted{"internal/lib/retry", self + "stream"},
	},
	{
		name: "test kits are for tests",
		why:  "the product must not link what only tests and benchmarks need",
		applies: func(p string) bool {
			return !under(p, "internal/testkit", "test", "bench/onenode", "bench/internal", "broker/internal/testnode",
				"client/clienttest", "delivery/deliverytest", "node/testcluster")
		},
		allows:  func(imp string) bool { return !strings.HasPrefix(imp, self+"internal/testkit/") },
		planted: planted{"node", self + "internal/testkit/testenv"},
	},
	{
		name: "new services keep out of the metadata",
		why:  "every node holds all metadata in memory, and streams depend on it; use service/internal/resource",
		applies: func(p string) bool {
			return under(p, "service") && !slices.Contains(metadataUsers, p)
		},
		allows:  func(imp string) bool { return imp != self+"broker/metadata" },
		planted: planted{"service/logsvc", self + "broker/metadata"},
	},
	{
		name:    "pure packages",
		inTests: true,
		why:     "the vocabulary, the pure decisions and the keeper of keys depend on nothing but the standard library and stream",
		applies: func(p string) bool {
			return p == "broker/placement" || under(p, "stream", "keyring", "storage/key", "broker/quota", "broker/scaling", "broker/consumergroup")
		},
		allows: func(imp string) bool {
			o, mine := ours(imp)
			if mine && under(o, "stream", "storage/key", "broker/placement", "broker/quota", "broker/scaling", "broker/consumergroup") {
				return true
			}
			return standard(imp) || testOnly(imp)
		},
		planted: planted{"stream", self + "storage"},
	},
	{
		name:    "what cluster imports of broker stands alone",
		why:     "cluster imports these packages against the layers, so they must not bring the rest of broker along",
		applies: func(p string) bool { return under(p, upward["cluster"]...) },
		allows: func(imp string) bool {
			o, mine := ours(imp)
			return !mine || under(o, upward["cluster"]...) || !under(o, "broker", "cluster")
		},
		planted: planted{"broker/metadata", self + "broker/shardlog"},
	},
	{
		name:    "one door to consensus",
		inTests: true,
		why:     "only raftlog knows hashicorp/raft and its rules",
		applies: func(p string) bool { return !under(p, "raftlog") },
		allows:  func(imp string) bool { return !strings.HasPrefix(imp, "github.com/hashicorp/") },
		planted: planted{"broker", "github.com/hashicorp/raft"},
	},
	{
		name:    "one door to Pebble",
		inTests: true,
		why:     "only storage knows Pebble and its rules",
		applies: func(p string) bool { return !under(p, "storage") },
		allows:  func(imp string) bool { return !strings.HasPrefix(imp, "github.com/cockroachdb/pebble") },
		planted: planted{"raftlog/logstore", "github.com/cockroachdb/pebble/v2"},
	},
	{
		name:    "storage and raftlog know no streams",
		inTests: true,
		why:     "they move entries and rows; what a shard is, is said above them",
		applies: func(p string) bool { return p == "storage" || under(p, "raftlog") },
		allows: func(imp string) bool {
			o, mine := ours(imp)
			return !mine || !under(o, "stream", "broker", "api", "client", "delivery")
		},
		planted: planted{"raftlog", self + "stream"},
	},
	{
		name: "nothing below api knows its errors",
		why:  "there is one error catalogue; status codes and AWS errors are made at the edge",
		applies: func(p string) bool {
			return under(p, "stream", "storage", "raftlog", "cluster", "kv", "broker") && p != "raftlog/transport"
		},
		allows: func(imp string) bool {
			o, mine := ours(imp)
			if mine {
				return !under(o, "api", "client", "cmd", "proto/runnel")
			}
			return !strings.HasPrefix(imp, "google.golang.org/grpc") && !strings.HasPrefix(imp, "github.com/aws/")
		},
		planted: planted{"broker", "google.golang.org/grpc/status"},
	},
	{
		name:    "Raft's transport speaks gRPC and nothing else of the edge",
		why:     "Raft's messages between nodes are a gRPC service of their own; what users are told is not its business",
		applies: func(p string) bool { return p == "raftlog/transport" },
		allows: func(imp string) bool {
			o, mine := ours(imp)
			if mine {
				return !under(o, "api", "client", "cmd", "proto/runnel")
			}
			return !strings.HasPrefix(imp, "github.com/aws/")
		},
		planted: planted{"raftlog/transport", self + "proto/runnel/wire"},
	},
	{
		name:    "who may what is decided without the broker",
		why:     "what decides over access is small, knows keys through an interface, and can be read and tested on its own",
		applies: func(p string) bool { return under(p, "auth") },
		allows: func(imp string) bool {
			o, mine := ours(imp)
			if mine {
				return under(o, "auth", "stream")
			}
			return standard(imp)
		},
		planted: planted{"auth", self + "broker"},
	},
	{
		name:    "users come through the client",
		why:     "delivery and bench are users like any other",
		applies: func(p string) bool { return under(p, "delivery", "bench") },
		allows: func(imp string) bool {
			o, mine := ours(imp)
			return !mine || !under(o, "storage", "raftlog", "broker", "api")
		},
		planted: planted{"bench/onenode", self + "broker"},
	},
	{
		name:    "the client knows no server",
		why:     "people import it into their programs",
		applies: func(p string) bool { return under(p, "client") && p != "client/clienttest" },
		allows: func(imp string) bool {
			o, mine := ours(imp)
			return !mine || under(o, "client", "stream", "proto/runnel", "internal/lib/bufpool", "internal/lib/frames", "internal/lib/planted", "internal/lib/prefetch", "internal/lib/retry",
				"internal/lib/wake", "internal/lib/packed", "internal/core/borrow", "internal/core/invocation")
		},
		planted: planted{"client", self + "broker"},
	},
	{
		name:    "the client's tests know no server",
		inTests: true,
		why:     "go mod tidy adds what they import to the go.sum of the client's users; tests that need a node belong in test/client",
		applies: func(p string) bool { return under(p, "client") && p != "client/clienttest" },
		allows: func(imp string) bool {
			o, mine := ours(imp)
			return !mine || testOnly(imp) || under(o, "client", "stream", "proto/runnel", "internal/lib", "internal/core/borrow", "internal/core/invocation") && o != "client/clienttest"
		},
		planted: planted{"client/producer", self + "client/clienttest"},
	},
	{
		name:    "planted bugs bring no dependency",
		why:     "the client imports internal/lib/planted, so it is compiled into users' programs",
		applies: func(p string) bool { return p == "internal/lib/planted" },
		allows:  func(imp string) bool { return imp == "os" }, // only with the tag planted
		planted: planted{"internal/lib/planted", "testing"},
	},
	{
		name:    "the node for tests is for tests",
		why:     "client/clienttest brings a whole node along; no program is to have one by accident",
		applies: func(string) bool { return true },
		allows:  func(imp string) bool { return imp != self+"client/clienttest" },
		planted: planted{"client", self + "client/clienttest"},
	},
	{
		name: "flags belong to cmd",
		why:  "only cmd and internal/config read flags; a library that does cannot be embedded",
		applies: func(p string) bool {
			return !under(p, "cmd", "internal/config", "internal/testkit/testenv", "bench", "test")
		},
		allows:  func(imp string) bool { return imp != "flag" && imp != "github.com/spf13/cobra" },
		planted: planted{"broker", "flag"},
	},
}
