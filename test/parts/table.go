package main

import (
	"fmt"
	"slices"
	"time"
)

// A part is a piece of the long test suite.
type part struct {
	name, about string
	// command is run by bash in the repository's root. $PACKAGES lists the part's packages.
	command string
	// budget replaces partBudget for a part that is meant to take longer.
	budget time.Duration

	// The remaining fields are the part's inputs. Each is a list of trees, as selects reads them.

	// packages are the Go packages whose tests the part runs. What they import is an input too.
	packages []string
	// server is set if the part runs the runnel binary, and names the services under service/ that it
	// calls, without the suffix "svc". The rest of the binary is always an input then.
	server []string
	// files are any other inputs.
	files []string
}

// Values of part.server.
var (
	everyService = []string{"."}
	streamsOnly  = []string{}
)

// Commands that several parts share.
const (
	fullSize = "RUNNEL_FULL=1 .ci/isolated go test -tags grpcnotrace,integration -count=1 -timeout 40m $PACKAGES"
	race     = `.ci/isolated make race RACE_TAGS=integration RACE_IN="$PACKAGES"`
	fuzz     = ".ci/fuzz $PACKAGES"
	realGo   = ".ci/isolated go test -tags grpcnotrace,real -count=1 -p 1 -timeout 40m -v $PACKAGES"
)

// securedTests matches the tests in test/cluster that call foundSecured.
const securedTests = "HalfBroken|BackupThroughRelays|SlowLinks|BesideAHungNode|WithoutStrictAuth|UnsharedBuckets|SecuredFullFollower"

// Sets of packages that together cover the module, apart from the suites under test/.
var (
	storagePackages = []string{"storage", "raftlog"}
	brokerPackages  = []string{"broker", "cluster", "kv"}
	nodePackages    = []string{"node", "backup", "test/damage", "test/client", "test/clientsim"}
	servicePackages = []string{"service"}
	otherPackages   = []string{".", "!storage", "!raftlog", "!broker", "!cluster", "!kv", "!node", "!backup", "!service", "!test"}
)

// plantedPackages are the packages in internal/lib/planted/suites.txt.
var plantedPackages = []string{
	"storage", "raftlog", "cluster/controller", "kv", "broker", "api/internal/nodetest", "test/client", "node",
	"service/queuesvc/internal/simulation", "test/damage", "test/clientsim", "test/liveness",
}

// clientFiles returns the inputs of the client suites in the given folders of test/clients.
func clientFiles(folders ...string) []string {
	var files []string
	shared := []string{"run.sh", "install.sh", "requirements.txt", "programs.yaml", "conftest.py", "nodes.py", "secured.py", "pacing.py", "serve.py", "cli.py"}
	for _, name := range append(shared, folders...) {
		files = append(files, "test/clients/"+name)
	}
	return files
}

// realFiles returns the inputs of the suites in the given folders of test/real.
func realFiles(folders ...string) []string {
	files := []string{"test/clients/nodes.py", "test/clients/seaweedfs.py", "docs/services/query"}
	for _, name := range append([]string{"pytest.sh", "virtualenv.sh", "conftest.py", "lake.py"}, folders...) {
		files = append(files, "test/real/"+name)
	}
	return files
}

var parts = []part{
	{name: "full-storage", about: "tests of storage and raftlog at full size", command: fullSize, packages: storagePackages},
	{name: "full-broker", about: "tests of broker, cluster and kv at full size", command: fullSize, packages: brokerPackages},
	{name: "full-node", about: "tests of node and backup at full size", command: fullSize, packages: nodePackages},
	{name: "full-services", about: "tests of the services at full size", command: fullSize, packages: servicePackages, server: everyService},
	{name: "full-other", about: "tests of the other packages at full size", command: fullSize, packages: otherPackages, server: everyService},

	{name: "race-storage", about: "storage and raftlog under the race detector, with integration tests", command: race, packages: storagePackages},
	{name: "race-broker", about: "the same for broker, cluster and kv", command: race, packages: brokerPackages},
	{name: "race-node", about: "the same for node and backup", command: race, packages: nodePackages},
	{name: "race-services", about: "the same for the services", command: race, packages: servicePackages},
	{name: "race-other", about: "the same for the other packages", command: race, packages: otherPackages},

	{
		name: "fuzz-streams", about: "the fuzz targets of storage, replication, the broker and the node", command: fuzz,
		packages: slices.Concat(storagePackages, brokerPackages, nodePackages), files: []string{".ci/fuzz"},
	},
	{name: "fuzz-services", about: "the fuzz targets of the services", command: fuzz, packages: servicePackages, files: []string{".ci/fuzz"}},
	{name: "fuzz-other", about: "the other fuzz targets", command: fuzz, packages: otherPackages, files: []string{".ci/fuzz"}},

	{
		name: "simulation-streams", about: "brokers in simulated time, on the patched Go runtime",
		command: "make simulation SIM_PACKAGE=broker", packages: []string{"broker", "!broker/internal", "internal/testkit/seeded"},
	},
	{
		name: "simulation-state", about: "the same for the key-value store, queues and bare Raft groups",
		command:  "make simulation SIM_PACKAGE='kv service/queuesvc/internal/simulation raftlog'",
		packages: []string{"kv", "service/queuesvc/internal/simulation", "raftlog", "internal/testkit/seeded"},
	},
	{
		name: "simulation-clients", about: "the same for the Go client's producer, consumer, follower and queue worker, against whole nodes",
		command: "make simulation SIM_PACKAGE=test/clientsim", packages: []string{"test/clientsim", "internal/testkit/seeded"},
	},
	{
		name: "simulation-links", about: "the same for whole nodes under every pattern of broken links, and slow or full nodes",
		command: "make simulation SIM_PACKAGE=test/liveness", packages: []string{"test/liveness", "internal/testkit/seeded"},
	},
	{
		name: "simulation-mirrors", about: "the same for a mirror between two clusters, and its promotion",
		command:  "make simulation SIM_PACKAGE=service/mirrorsvc/internal/nodetest",
		packages: []string{"service/mirrorsvc/internal/nodetest", "internal/testkit/seeded"},
	},
	{
		name: "planted-1", about: "half of the deliberate bugs, each of which a test must catch",
		command: "make planted PART=1/2", packages: plantedPackages, files: []string{".ci/planted"},
	},
	{
		name: "planted-2", about: "the other half",
		command: "make planted PART=2/2", packages: plantedPackages, files: []string{".ci/planted"},
	},

	{
		name: "faults", about: "one node: kills, power cuts, flipped bits, full disks; three nodes: repairs",
		command: ".ci/isolated .ci/unskipped make -o build faults", packages: []string{"test/faults"}, server: streamsOnly,
	},
	{
		name: "cluster", about: "three nodes in network namespaces: kills, partitions, failing disks",
		command:  `GOFLAGS="$GOFLAGS -skip=` + securedTests + `" .ci/unskipped make -o build cluster`,
		packages: []string{"test/cluster"}, server: streamsOnly,
	},
	{
		name: "cluster-secured", about: "three secured nodes behind HAProxy and Prometheus: broken links, a hung or full node, differing settings",
		command:  `GOFLAGS="$GOFLAGS -run=` + securedTests + `" .ci/unskipped make -o build cluster`,
		packages: []string{"test/cluster"}, server: []string{"delivery", "catalog", "bucket", "query"},
		files: []string{"deploy/haproxy", "deploy/prometheus"},
	},
	{
		name: "soak", about: "three secured nodes for an hour of churn and random faults; what they use must level off",
		command: ".ci/unskipped make -o build soak", budget: 70 * time.Minute,
		packages: []string{"test/cluster"}, server: []string{"delivery"}, files: []string{"deploy/haproxy", "deploy/prometheus"},
	},
	{
		name: "tier", about: "tiered storage on an S3 server, with kills, outages and a full disk",
		command: "RUNNEL_FULL=1 .ci/isolated .ci/unskipped make -o build tier", packages: []string{"test/tier"}, server: []string{"bucket", "delivery"},
	},
	{
		name: "delivery", about: "delivery while nodes are killed",
		command:  "RUNNEL_FULL=1 .ci/isolated .ci/unskipped make -o build delivery",
		packages: []string{"test/delivery", "!test/delivery/java"}, server: []string{"delivery", "catalog"},
	},
	{
		name: "delivery-java", about: "delivery to Kafka and OpenSearch; ORC files in Apache's reader",
		command: ".ci/unskipped make -o build delivery-java", packages: []string{"test/delivery/java"}, server: []string{"delivery", "catalog"},
	},
	{
		name: "sql-kills", about: "a SQL application while nodes are killed",
		command: "RUNNEL_FULL=1 .ci/isolated .ci/unskipped make -o build sql-kills", packages: []string{"test/sql"}, server: []string{"sql", "delivery"},
	},
	{
		name: "queue-kills", about: "a queue while nodes are killed and frozen",
		command: "RUNNEL_FULL=1 .ci/isolated .ci/unskipped make -o build queue-kills", packages: []string{"test/queue"}, server: []string{"queue"},
	},
	{
		name: "video-kills", about: "video uploads while nodes are killed and frozen; large fragments and stalled clients in 512 MiB",
		command: "RUNNEL_FULL=1 .ci/isolated .ci/unskipped make -o build video-kills", packages: []string{"test/video"}, server: []string{"video"},
	},
	{
		name: "process-kills", about: "triggers and queries while nodes are killed",
		command:  "RUNNEL_FULL=1 .ci/isolated .ci/unskipped make -o build trigger-kills query-kills",
		packages: []string{"test/function", "test/query"}, server: []string{"function", "query", "catalog", "bucket"},
	},
	{
		name: "service-kills", about: "one cluster with a load on every service while nodes are killed; CI's test with a new seed, damaged tables, and an overload in 512 MiB",
		command:  ".ci/isolated .ci/unskipped go test -tags grpcnotrace,faults,integration -count=1 -v $PACKAGES",
		packages: []string{"test/services"}, server: everyService,
	},
	{
		name: "mirror", about: "mirrors between clusters under kills, partitions and reshards; their runbooks",
		command:  "test/mirror/install.sh; RUNNEL_FULL=1 .ci/isolated .ci/unskipped go test -tags grpcnotrace,faults -count=1 -timeout 60m -v $PACKAGES",
		packages: []string{"test/mirror"}, server: everyService, files: append(clientFiles("kcl", "flink"), "docs/operations/mirrors", "bench/peers/npm"),
	},
	{
		name: "growth", about: "three nodes grow to six and shrink again, with boto3, the Kinesis Client Library and services attached",
		command: ".ci/unskipped make -o build growth", packages: []string{"test/growth"},
		server: []string{"delivery", "queue", "sql", "table", "metric"}, files: clientFiles("kcl"),
	},
	{
		name: "scale", about: "30 nodes with 10,000 shards in simulated time; needs 4 GiB of memory",
		command:  "go test -tags grpcnotrace,faults -count=1 -timeout 30m -v $PACKAGES",
		packages: []string{"test/scale"},
	},
	{
		name: "releases", about: "builds of every release: their data, clients and commands, mixed clusters, and CI's stored lists",
		command:  `RUNNEL_FULL=1 GOFLAGS="$GOFLAGS -skip=TestWriteFixture|TestRollingUpgrade" .ci/unskipped make -o build test-release`,
		packages: []string{"test/release"}, server: everyService, files: []string{"proto"},
	},
	{
		// An upgrade reads back all that its constant load has put, so it takes far longer on a crowded machine.
		name: "upgrades", about: "a rolling upgrade and a rollback from every release, and an upgrade to the next format",
		command:  `RUNNEL_FULL=1 GOFLAGS="$GOFLAGS -run=TestRollingUpgrade -parallel=2" .ci/unskipped make -o build test-release`,
		packages: []string{"test/release"}, server: everyService, files: []string{"proto"},
	},

	{
		name: "console", about: "every page of the web console in Chromium",
		command: ".ci/isolated make -o build test-console", server: everyService, files: []string{"console", "examples"},
	},
	{
		name: "clients-python", about: "boto3 and the AWS CLI on one node and three",
		command: "RUNNEL_FULL=1 test/clients/run.sh bin/runnel python", server: everyService,
		files: []string{"test/clients", "test/drift", "examples", "docs", "README.md"},
	},
	{
		name: "clients-services", about: "Python clients of functions' events and of queues; PyAthena and awswrangler",
		command: "RUNNEL_FULL=1 test/clients/run.sh bin/runnel events queues athena", server: everyService,
		files: []string{"test/clients", "test/drift", "examples", "docs", "README.md"},
	},
	{
		name: "clients-alarms", about: "the alarms that AWS recommends, on three secured nodes",
		command: "test/clients/run.sh bin/runnel alarms", server: everyService, files: clientFiles("alarms", "test_bucket_settings.py", "test_cloudwatch.py"),
	},
	{
		name: "clients-sdks", about: "the SDKs for Go, JavaScript and Java, libcurl, and consumer libraries",
		command: "test/clients/run.sh bin/runnel go js libcurl java go-consumers async-kinesis groups", packages: []string{"test/clients"},
		server: everyService, files: append(clientFiles("js", "libcurl", "java", "goconsumers", "consumers", "groups"), "examples/python", "proto", "docs/start/migrating.md"),
	},
	{
		name: "clients-retries", about: "that the retries of four AWS SDKs are stored once while responses are lost and leaders are killed",
		command: "test/clients/run.sh bin/runnel retries",
		server:  []string{"delivery", "bucket", "identity"}, files: clientFiles("retries"),
	},
	{
		name: "clients-tools", about: "Terraform's AWS provider, Flink, the Kinesis Producer Library and pyiceberg",
		command: "test/clients/run.sh bin/runnel terraform flink iceberg", server: everyService,
		files: append(clientFiles("terraform", "flink", "iceberg"), "docs/start/migrating.md"),
	},
	{
		name: "clients-kcl", about: "every version of the Kinesis Client Library, and its failover",
		command: "test/clients/run.sh bin/runnel kcl1 kcl2 kcl3 kcl-python kcl-failover",
		server:  []string{"table", "metric", "identity"}, files: append(clientFiles("kcl", "walkthrough.py"), "docs/streams/kcl.md"),
	},
	{
		name: "real-libraries", about: "comparisons with jq, Joda, Random Cut Forest and Flink SQL",
		command: "for suite in jq joda randomcutforest flink; do test/real/$suite/install.sh; done; " + realGo,
		packages: []string{
			"test/real/jq", "test/real/joda",
			"service/sqlsvc/internal/learn", "service/sqlsvc/internal/compare", "service/sqlsvc/internal/expr",
		},
		server: []string{"sql"}, files: []string{"test/real/randomcutforest", "test/real/flink", "examples", "docs/services/sql"},
	},
	{
		name: "real-tables", about: "tables compared with Dynoxide; needs Rust",
		command: "test/real/dynamodb/install.sh; " + realGo, packages: []string{"test/real/dynamodb"}, server: []string{"table"},
	},
	{
		name: "real-functions", about: "functions with aws-lambda-go, Powertools and Terraform",
		command:  "for suite in lambda triggers terraform; do test/real/$suite/install.sh; done; " + realGo + "; test/real/pytest.sh triggers",
		packages: []string{"test/real/lambda", "test/real/terraform"}, server: everyService,
		files: append(realFiles("triggers"), "test/clients/programs.yaml"),
	},
	{
		name: "real-deploy", about: "deployments with the AWS CLI, SAM, the CDK, osls and OpenTofu; the SAM transform beside AWS's",
		command:  "test/deploy/install.sh; " + realGo + "; test/deploy/run.sh",
		packages: []string{"service/stacksvc/internal/sam"}, server: everyService,
		files: []string{"test/deploy", "test/clients/nodes.py", "test/clients/programs.yaml"},
	},
	{
		name: "real-spark", about: "Spark, Iceberg and Hadoop",
		command: "test/real/spark/install.sh; " + realGo + "; test/real/pytest.sh spark", packages: []string{"test/real/spark"},
		server: []string{"delivery", "catalog", "bucket", "crawler", "query", "mirror"}, files: append(realFiles(), "connectors/spark", "connectors/glue"),
	},
	{
		name: "real-jobs", about: "batch jobs on local Spark and on a Spark cluster",
		command: "test/real/jobs/install.sh; test/real/pytest.sh jobs",
		server:  []string{"batch", "function", "delivery", "catalog", "bucket", "crawler", "query", "stack", "param"},
		files:   append(realFiles("jobs", "spark"), "connectors/glue", "connectors/spark", "examples"),
	},
	{
		name: "real-video", about: "AWS's Java producer and parser libraries for video; needs x86-64",
		command: "test/real/video/install.sh; test/real/pytest.sh video",
		server:  []string{"identity", "video"}, files: append(realFiles("video"), "test/clients/video.py"),
	},
	{
		name: "real-queries", about: "Trino, dbt and Superset",
		command:  "test/real/trino/install.sh; test/real/spark/install.sh; test/real/superset/install.sh; test/real/pytest.sh trino superset",
		packages: []string{"service/querysvc/internal/dialect/differential"},
		server:   []string{"delivery", "catalog", "bucket", "crawler", "query"}, files: append(realFiles("trino", "dbt", "superset"), "deploy/trino"),
	},

	{
		name: "image", about: "the container image, and the Compose cluster with nodes killed and replaced",
		command: "make test-deploy", server: everyService, files: []string{"Dockerfile", ".dockerignore", "deploy/test.sh", "deploy/compose", "test/demo", "docs/services/stacks/local.md"},
	},
	{
		name: "package", about: "the Debian package under systemd; the demo; the binary's use of reflection",
		command: "make -o build test-package; .ci/isolated make -o build demo; .ci/linker", server: everyService,
		files: []string{"deploy/package", "test/demo", "examples", ".ci/linker"},
	},
	{
		name: "production", about: "the manual's cluster under systemd with HAProxy and SeaweedFS: examples, SDKs, SAM, destroyed hosts",
		command: "make test-production", packages: []string{"test/clients"}, server: everyService,
		files: []string{
			"test/production", "test/clients", "test/deploy", "test/real/jobs", "test/real/spark", "examples",
			"deploy/package", "deploy/seaweedfs", "deploy/compose/seaweedfs.sh",
			"docs/operations/deploy.md", "docs/start/getting-started.md",
		},
	},
	{
		name: "chart", about: "the Helm chart, also on a Kubernetes control plane",
		command:  `GOFLAGS="$GOFLAGS $RUNNEL_TOOL_FLAGS" make test-chart; test/real/helm/install.sh; ` + realGo,
		packages: []string{"test/real/helm"}, files: []string{"deploy/chart", "docs/operations/deploy.md"},
	},
	{
		name: "peers", about: "the harness that compares Runnel with other systems",
		command: "make test-peers", packages: []string{"bench"}, files: []string{"bench/peers"},
	},
	{
		name: "drift", about: "operations and members that the newest botocore has and Runnel lacks",
		command: "make test-drift", files: []string{"test/drift", "docs"},
	},
}

// partsNamed returns the named parts, or all parts if there are no names.
func partsNamed(names []string) ([]part, error) {
	if len(names) == 0 {
		return parts, nil
	}
	var found []part
	for _, name := range names {
		i := slices.IndexFunc(parts, func(p part) bool { return p.name == name })
		if i < 0 {
			return nil, fmt.Errorf("there is no part %q; `make test-parts` lists them", name)
		}
		found = append(found, parts[i])
	}
	return found, nil
}
