# Everything here is a short name for a command that can also be typed by
# hand. `go run ./cmd/runnel dev` and `go test ./...` need only Go.

GO       ?= go
VERSION  ?= $(shell sed -n 's/^var version = "\(.*\)"$$/\1/p' cmd/runnel/version.go)
LDFLAGS  := -s -w -X main.version=$(VERSION)
SHIPPED  := -trimpath -tags grpcnotrace # without pages about calls that nobody serves; they would make it 9 MiB larger
TOOLS    := $(CURDIR)/bin/tools
ISOLATED := -exec $(CURDIR)/.ci/isolated
FUZZTIME ?= 10s
KILLS    ?= 50
CUTS     ?= 1000

PROMETHEUS ?= http://127.0.0.1:9090
MINUTES    ?= 15

SIM_PARTITIONS ?= 2000
SIM_POWER_CUTS ?= 1000
SIM_TIER_WORLDS ?= 20
SIM_QUEUE_WORLDS ?= 100
SIM_CLIENT_WORLDS ?= 100
SIM_MIRROR_WORLDS ?= 40
SIM_LIVENESS_WORLDS ?= 48
SIM_PACKAGE    ?= broker kv service/queuesvc/internal/simulation test/clientsim test/liveness service/mirrorsvc/internal/nodetest
SIM_TIMEOUT    ?= 60m

FUSE_CUTS  ?= 100
FLIPS      ?= 300
FULL_DISKS ?= 20
CATCH_UP   ?= 1024

# How often torture runs the tests that have no size of their own.
RUNNEL_ROUNDS ?= 10
SIZED := ^(TestLeaderKills|TestCatchUp|TestGroups|TestPowerCuts|TestIdle)$$

# The packages below RACE_IN that start a goroutine or use a lock, an atomic or a channel, in their source or their tests.
RACE_IN ?= .
RACE_NOT := $(patsubst %,':!%/',$(filter-out test/client,$(wildcard test/*)))
RACE = $(shell git grep -lE '^\s+go [a-z]|"sync(/atomic)?"|errgroup|make.chan ' -- $(patsubst %,'%/*.go',$(RACE_IN)) ':!*.pb.go' $(RACE_NOT) ':!bench/peers' ':!deploy' ':!examples' | \
	xargs -n1 dirname | sort -u | sed 's,^,./,')

# Tests that run the binary use this one and do not build their own.
faults cluster soak growth bench-growth tier delivery sql-kills queue-kills trigger-kills query-kills video-kills bench-video bench-query delivery-java test-release test-console bench-console torture: export RUNNEL_BINARY := $(CURDIR)/bin/runnel

.PHONY: build run demo test test-integration test-all test-changed test-parts test-full test-real test-release test-drift race simulation lint generate fuzz bench bench-peers test-clients test-clients-all faults cluster soak tier delivery sql-kills delivery-java torture ci tools clean planted \
	growth figures bench-growth bench-sql bench-queue bench-mirror queue-kills trigger-kills query-kills video-kills bench-video bench-query bench-trino bench-jobs image-duckdb image dist test-package test-production test-deploy test-chart test-peers test-alerts boards console console-tools lint-console test-console bench-console

build: ## the one binary, as it ships
	CGO_ENABLED=0 $(GO) build $(SHIPPED) -ldflags "$(LDFLAGS)" -o bin/runnel ./cmd/runnel

run: build ## a node on localhost
	bin/runnel dev

demo: build ## shop metrics and a log file through a node, and the SQL pipeline of examples/shop-metrics
	test/demo/run.sh bin/runnel

console-tools: console/node_modules/.package-lock.json
	cd console && npm run -s generate

console/node_modules/.package-lock.json: console/package-lock.json
	rm -rf console/node_modules
	cd console && npm ci --ignore-scripts --include=dev --loglevel=error

console: console-tools ## the web console's committed assets, after a change in console/ or proto/runnel; needs Node.js 26
	cd console && npm run -s dist

lint-console: console-tools ## that those assets are current and within their budget; tsc, eslint, prettier
	cd console && npm run -s dist -- --check && npm run -s check && npm run -s lint && npx prettier --check .

test-console: build console-tools ## the embedded console in Chromium
	cd console && npm test

bench-console: build console-tools ## the console's first load, and what ten open consoles cost a node
	cd console && RUNNEL_CONSOLE_BENCH=1 npm test

image: ## the container image "runnel"; GO_IMAGE=NAME builds it with another than golang
	docker build --build-arg VERSION=$(VERSION) $(if $(GO_IMAGE),--build-arg GO_IMAGE=$(GO_IMAGE)) -t runnel .

image-duckdb: image ## the image "runnel:duckdb", which can run queries
	docker build -t runnel:duckdb deploy/duckdb

dist: ## what a release has, in bin/dist: archives, Debian packages, SBOMs, checksums; PLATFORMS=linux/amd64 for one
	deploy/package/dist.sh $(VERSION) $(PLATFORMS)

test: ## quick tests, which need only Go
	$(GO) test ./...

test-integration: ## the same, plus slow tests and those that need real servers, which .ci/install provides
	$(GO) test -tags integration -timeout 30m ./...

test-all: ## what CI runs at a smaller size or not at all, with new seeds; PARTS="NAME..." runs only those parts
	.ci/test-all $(PARTS)

test-changed: ## the parts of test-all that the changes since the commit SINCE can affect, such as SINCE=main
	$(if $(SINCE),,$(error name a commit, as in: make test-changed SINCE=main))
	.ci/test-all --since '$(SINCE)'

test-parts: ## list the parts of test-all
	@$(GO) run ./test/parts list

test-drift: ## print what the newest botocore has and Runnel lacks
	test/drift/run.sh

test-full: ## the quick and integration tests at full size
	RUNNEL_FULL=1 $(GO) test -tags integration -count=1 -timeout 90m ./...

test-real: build ## tests against Trino, Superset, Spark, Iceberg, Hadoop, Joda, jq, aws-lambda-go, Powertools, Dynoxide, Flink, Random Cut Forest, Terraform, Helm and AWS's video libraries; installs them into bin/
	for install in test/real/*/install.sh; do $$install || exit 1; done
	$(GO) test -tags grpcnotrace,real -count=1 -p 1 -timeout 60m -v $(ISOLATED) ./test/real/... ./service/sqlsvc/internal/learn ./service/sqlsvc/internal/compare
	test/real/pytest.sh trino spark superset triggers video

test-release: build console/node_modules/.package-lock.json ## compatibility with the releases: Go API, protobuf, flags, data, mixed clusters
	$(GO) test -tags grpcnotrace,release -count=1 -timeout 90m -v ./test/release/...

# With cgo, Pebble would compile a C library for zstd that the shipped binary does not use.
# By default, the race detector sleeps for a second at the end of every process, and remaps the shadow memory of each
# allocation above 64 KiB. Clearing that memory in place avoids page faults.
race: ## the concurrent packages under the race detector; RACE_IN="FOLDER..." for some, RACE_TAGS=integration for more tests
	CGO_ENABLED=1 GORACE="atexit_sleep_ms=100 clear_shadow_mmap_threshold=33554432" \
		$(GO) test -race -tags grpcnotrace,pebblegozstd,$(RACE_TAGS) -count=1 -timeout 30m $(RACE)

test-clients: build ## SDKs against one node and three; boto3, the AWS CLI, Terraform, Flink and consumer libraries against three
	test/clients/run.sh bin/runnel

test-clients-all: build ## all of them against one node and three, with every version of the Kinesis Client Library and its failover test
	RUNNEL_FULL=1 test/clients/run.sh bin/runnel all

test-deploy: ## the image and the compose cluster in a Docker engine of its own, with nodes killed and replaced; root on Debian
	deploy/test.sh

test-package: ## the Debian package on a systemd of its own: its units, a backup, manual pages; root on Debian
	deploy/package/dist.sh $(VERSION) linux/$(shell $(GO) env GOHOSTARCH)
	deploy/package/test.sh bin/dist/*.deb

test-production: ## the manual's cluster on three systemd hosts with HAProxy and SeaweedFS: examples, SDKs, a destroyed host; root on Debian
	test/production/install.sh
	deploy/package/dist.sh --no-sbom $(VERSION) linux/$(shell $(GO) env GOHOSTARCH)
	test/production/run.sh bin/dist/*.deb

test-chart: ## the Helm chart, against the types of Kubernetes
	$(GO) -C deploy/chart/test mod tidy -diff
	$(GO) -C deploy/chart/test test -vet=all ./...

test-peers: ## the harness of bench-peers
	$(GO) -C bench/peers mod tidy -diff
	$(GO) -C bench/peers test -vet=all ./...

test-alerts: ## the rules for Prometheus and its configuration; needs promtool, which Debian has in prometheus
	promtool check config deploy/prometheus/prometheus.yml
	promtool test rules deploy/prometheus/alerts_test.yml

boards: ## pictures of the dashboards in bin/boards, from what a Prometheus has; needs Node.js and Chromium
	cd deploy/draw && npm install --ignore-scripts --legacy-peer-deps --no-package-lock --no-audit --no-fund && \
		node draw.mjs $(PROMETHEUS) $(MINUTES) $(CURDIR)/bin/boards

faults: build ## kill -9, power cuts, flipped bits, full disks
	$(GO) test -tags grpcnotrace,faults -count=1 -timeout 30m -v ./test/faults/...

cluster: build ## processes in network namespaces: kill -9, partitions, hung and lost disks
	$(GO) test -tags grpcnotrace,faults -count=1 -timeout 45m -v ./test/cluster/...

soak: build ## three secured nodes for an hour of churn and random faults; RUNNEL_SOAK=10m for another duration
	$(GO) test -tags grpcnotrace,faults,soak -count=1 -timeout 0 -v -artifacts -outputdir $(CURDIR)/bin -run '^TestSoak' ./test/cluster

growth: build ## three nodes grow to six and shrink again under load; fetches boto3 and the Kinesis Client Library
	test/clients/install.sh kcl3
	$(GO) test -tags grpcnotrace,faults -count=1 -timeout 30m -v $(ISOLATED) ./test/growth

delivery: build ## delivery while nodes are killed; RUNNEL_DELIVERY_KILLS=200 for more kills
	$(GO) test -tags grpcnotrace,faults -count=1 -timeout 30m -v ./test/delivery

tier: build ## tiered storage on a real S3 server; RUNNEL_FULL=1 adds data, kills and a full disk (needs root)
	$(GO) test -tags grpcnotrace,faults -count=1 -timeout 30m -v ./test/tier

sql-kills: build ## a SQL application while nodes are killed; RUNNEL_FULL=1 for 100 kills
	$(GO) test -tags grpcnotrace,faults -count=1 -timeout 30m -v ./test/sql

queue-kills: build ## a queue while nodes are killed and frozen; RUNNEL_FULL=1 for 40 faults
	$(GO) test -tags grpcnotrace,faults -count=1 -timeout 30m -v ./test/queue

trigger-kills: build ## a function trigger while nodes are killed; RUNNEL_FULL=1 for 18 kills
	$(GO) test -tags grpcnotrace,faults -count=1 -timeout 30m -v ./test/function

video-kills: build ## video uploads while nodes are killed, frozen and overloaded; RUNNEL_FULL=1 for 12 faults
	$(GO) test -tags grpcnotrace,faults -count=1 -timeout 30m -v ./test/video

query-kills: build ## that a stopped query or a killed node leaves no process; needs DuckDB
	$(GO) test -tags grpcnotrace,faults -count=1 -v ./test/query

delivery-java: build ## delivery to Kafka and OpenSearch, and files of ORC in Apache's reader; fetches them into bin/java
	test/delivery/java/install.sh
	$(GO) test -tags grpcnotrace,faults -count=1 -timeout 30m -v $(ISOLATED) ./test/delivery/java

simulation: ## three nodes in simulated time: partitions, power cuts, clocks that jump; RUNNEL_SIM_SEED=N repeats one cluster
	$(GO) run ./internal/testkit/seeded/overlay bin/seeded
	CGO_ENABLED=0 RUNNEL_SIM_PARTITIONS=$(SIM_PARTITIONS) RUNNEL_SIM_POWER_CUTS=$(SIM_POWER_CUTS) RUNNEL_SIM_TIER_WORLDS=$(SIM_TIER_WORLDS) RUNNEL_SIM_QUEUE_WORLDS=$(SIM_QUEUE_WORLDS) \
		RUNNEL_SIM_CLIENT_WORLDS=$(SIM_CLIENT_WORLDS) RUNNEL_SIM_MIRROR_WORLDS=$(SIM_MIRROR_WORLDS) RUNNEL_SIM_LIVENESS_WORLDS=$(SIM_LIVENESS_WORLDS) \
		$(GO) test -tags grpcnotrace,integration,seeded -overlay bin/seeded/overlay.json -vet=off -count=1 -timeout $(SIM_TIMEOUT) -v -run '^TestSimulation(WithTier)?$$' $(addprefix ./,$(SIM_PACKAGE))

torture: export RUNNEL_SEED ?= random
torture: build ## the fault tests and the simulations at ten times the size of test-all
	RUNNEL_KILLS=$(KILLS) RUNNEL_FUSE_CUTS=$(FUSE_CUTS) RUNNEL_FLIPS=$(FLIPS) RUNNEL_FULL_DISKS=$(FULL_DISKS) \
		$(GO) test -tags grpcnotrace,faults -count=1 -timeout 60m -v ./test/faults/...
	RUNNEL_LEADER_KILLS=$(KILLS) RUNNEL_CATCH_UP_MIB=$(CATCH_UP) RUNNEL_FUSE_CUTS=$(FUSE_CUTS) $(GO) test -tags grpcnotrace,faults -count=1 -timeout 90m -v -run '$(SIZED)' ./test/cluster
	for round in $$(seq $(RUNNEL_ROUNDS)); do \
		$(GO) test -tags grpcnotrace,faults -count=1 -timeout 60m -v -skip '$(SIZED)' ./test/cluster && \
		RUNNEL_FULL=1 $(GO) test -tags integration -count=1 -timeout 60m -v -run '^TestFaultPoints$$' ./node || exit 1; \
	done
	RUNNEL_POWER_CUTS=$(CUTS) $(GO) test -tags integration -count=1 -timeout 60m -v -run PowerCut ./node/...
	$(MAKE) simulation SIM_TIMEOUT=6h SIM_PARTITIONS=$$((10 * $(SIM_PARTITIONS))) SIM_POWER_CUTS=$$((10 * $(SIM_POWER_CUTS))) SIM_TIER_WORLDS=$$((10 * $(SIM_TIER_WORLDS))) SIM_QUEUE_WORLDS=$$((10 * $(SIM_QUEUE_WORLDS))) \
		SIM_CLIENT_WORLDS=$$((10 * $(SIM_CLIENT_WORLDS))) SIM_MIRROR_WORLDS=$$((10 * $(SIM_MIRROR_WORLDS))) SIM_LIVENESS_WORLDS=$$((10 * $(SIM_LIVENESS_WORLDS)))
	$(MAKE) simulation SIM_PACKAGE=raftlog

planted: ## deliberate bugs, each of which a test must catch; PART=1/3 for a third
	GO="$(GO)" .ci/planted
	RUNNEL_PLANTED=1 $(GO) test -tags grpcnotrace,integration -count=1 -run TestPowerCutCatchesMissingSync ./node

bench: build ## puts, replay, tiered replay and scaling; see docs/reference/benchmarks.md
	CGO_ENABLED=0 $(GO) build -trimpath -o bin/onenode ./bench/onenode
	bin/onenode -runnel bin/runnel

figures: ## every benchmark behind the published figures, or those in NAMES; takes hours
	bench/measure.sh $(NAMES)

bench-peers: build ## Runnel beside JetStream, Kafka, Benthos and kinesalite; fetches them into bin/peers
	GO="$(GO)" bench/peers/install.sh
	$(GO) -C bench/peers test ./...
	$(GO) -C bench/peers build -trimpath -o $(CURDIR)/bin/peers/peers .
	bin/peers/peers -results bin/peers/results.json -markdown bin/peers/table.md

bench-queue: build ## queues beside a JetStream work queue, and their latency at half load
	GO="$(GO)" bench/peers/install.sh nats-server
	$(GO) -C bench/peers build -trimpath -o $(CURDIR)/bin/peers/peers .
	bin/peers/peers -only queue-10,queue-100,queue-latency -rounds 3 -warm 1s -length 3s

bench-mirror: build ## mirrors beside puts and MirrorMaker 2, over a distance, their lag and their memory
	GO="$(GO)" bench/peers/install.sh
	$(GO) -C bench/peers test -exec $(CURDIR)/.ci/isolated -run '^$$' -bench Mirror -benchtime 1x

bench-sql: build ## streaming SQL beside embedded Flink
	test/real/flink/install.sh
	$(GO) test -tags grpcnotrace,real -run '^$$' -bench Flink ./service/sqlsvc/internal/compare

bench-growth: build ## puts on six nodes and on three, balance with skewed keys, and the delay of a move
	$(GO) test -tags grpcnotrace,faults -run '^$$' -bench Balancing -benchtime 1x -count 3 -timeout 30m ./test/growth

bench-query: build ## queries beside DuckDB alone, and puts beside queries
	$(GO) test -tags grpcnotrace,faults -run '^$$' -bench . -benchtime 1x ./test/query

bench-video: build ## video ingest beside puts, 100 cameras, and lookups in a long history; needs 15 GB of disk
	RUNNEL_FULL=1 $(GO) test -tags grpcnotrace,faults -run '^$$' -bench . -benchtime 1x ./test/video

bench-trino: build ## queries through Runnel beside Trino alone, and the node's memory
	test/real/trino/install.sh
	PYTEST_ADDOPTS="-s -o python_files=bench_*.py" test/real/pytest.sh trino

bench-jobs: build ## a job beside spark-submit, the steps of a workflow, and puts beside a job
	test/real/jobs/install.sh
	PYTEST_ADDOPTS="-s -o python_files=bench_*.py" test/real/pytest.sh jobs

fuzz: ## every fuzz target for FUZZTIME
	GO="$(GO)" FUZZTIME=$(FUZZTIME) .ci/fuzz

# buf comes with the console's tools. In tools/go.mod, its requirements would choose the versions of the generators.
tools: console-tools ## buf, and the developer tools of tools/go.mod
	cd tools && $(GO) build -o $(TOOLS)/ tool
	ln -sf $(CURDIR)/console/node_modules/.bin/buf $(TOOLS)/

# The input shapes come from the version of botocore that .ci/install pins.
generate: export RUNNEL_PYTHON ?= $(wildcard $(or $(RUNNEL_CI_TOOLS),/tmp/runnel-ci)/python/bin/python)
generate: tools ## code from proto/, input shapes from AWS's models, and the CLI and API references
	PATH="$(TOOLS):$$PATH" buf generate
	$(if $(RUNNEL_PYTHON),$(GO) generate -run shapegen ./api/... ./service/...,@echo "input shapes skipped: run make ci once, or set RUNNEL_PYTHON")
	$(GO) generate ./service/batchsvc/internal/launch
	UPDATE_GOLDEN=1 $(GO) test -count=1 -run '^Test(Reference|Documents?)$$' ./cmd/runnel \
		$$(git grep -lE '^func TestDocuments?\(' api service | xargs -n1 dirname | sed 's,^,./,')

lint: tools ## formatting, go vet, staticcheck, buf; that generated code and go.mod are current
	GOBIN=$(TOOLS) $(GO) install github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.16.0
	GO="$(GO)" TOOLS="$(TOOLS)" .ci/lint

ci: ## what a submission must pass
	.ci/run

clean:
	rm -rf bin
