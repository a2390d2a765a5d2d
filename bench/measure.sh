#!/usr/bin/env bash
# Runs the benchmarks behind the published figures, one after another, and writes their output to
# bin/figures/COMMIT/NAME.log, where COMMIT is the last one that changed more than documentation. A benchmark that already has
# a log there is skipped, so an interrupted run can continue. The output of one that fails is kept as NAME.TIME.failed.
# Needs what `make test-all` needs, jq, 30 GB of disk and an otherwise idle machine.
# Usage: bench/measure.sh [NAME...]   runs the named benchmarks, or all that have published figures
set -euo pipefail
cd "$(dirname "$0")/.."
source .ci/env

# Each function that has a name in these lists is one benchmark. The manual has figures from those in the first list.
published=(
	kafka puts sdk_retries delayed delivery fanout replay_peers replay replay_cold replay_large replay_tiered latency growth idle failover
	key_value tables buckets served_buckets sql sql_latency sql_scaling queries trino sensors queues functions jobs video mirrors
	stacks console repair generator codecs
)
all=("${published[@]}" baseline start client partitions million_partitions drills)

# The comparisons with which the page begins. This also replaces the manual's chart, and the samples that it is drawn from.
# $ROUNDS can set another number of rounds.
kafka() {
	local install=kafka page=docs/reference/benchmarks
	local flags=(-rounds "${ROUNDS:-3}" -warm 1s -systems "Runnel, 3 nodes;Runnel, 3 nodes, producer;Runnel, 3 nodes, quotas;Kafka, defaults;Kafka, fsync")
	# These measurements last 30 s, which is how long Linux keeps Kafka's pages dirty. Shorter ones overstate its disk bytes.
	peers "${flags[@]}" -only usual-200,usual-1000 -length 10s
	peers "${flags[@]}" -only batch-json,waiting-json,buffered-json,fanout,replay-json,replay-json-1000 -length 4s -fill 700 -chart $page.svg
	jq -c --arg commit "${logs##*/}" '{$commit} + del(.samples[].warmUpSteps)' "$attempt.json" >$page.json
}

# These loads share one run, so that the AWS protocol can be compared with gRPC and Kafka warms up only once.
puts() {
	peers -only batch-json,batch-dense,batch,single,put-records-json,put-records -rounds 3 -warm 1s -length 4s -fill 700 \
		-systems "Runnel, 3 nodes;Runnel, 3 nodes, strict auth;Kafka, defaults;JetStream, defaults;JetStream, fsync;kinesalite"
}

delayed() { peers -only delayed-json -rounds 3 -warm 1s -length 4s; }

# The baseline is the same program with --dedup-retries=off.
sdk_retries() {
	local systems="Runnel, 3 nodes, quotas;Baseline, 3 nodes, quotas"
	printf '#!/bin/sh\nRUNNEL_DEDUP_RETRIES=off exec "%s" "$@"\n' "$PWD/bin/runnel" >bin/runnel-storing-retries
	chmod +x bin/runnel-storing-retries
	peers -baseline bin/runnel-storing-retries -systems "$systems" -only usual-200,usual-1000 -rounds 6 -warm 1s -warm-max 3s -length 3s
	peers -baseline bin/runnel-storing-retries -systems "$systems" -only usual-200-single -usual-rate 2000 -rounds 6 -warm 1s -warm-max 3s -length 2s
}

baseline() {
	local systems="Runnel, 3 nodes;Runnel, 3 nodes, strict auth;Runnel, 3 nodes, quotas"
	peers_and_baseline -only lone,single,batch,put-records-json,usual-200,usual-1000,usual-200-dense,empty-polls \
		-rounds 3 -warm 1s -length 3s -systems "$systems;${systems//Runnel/Baseline}"
}

delivery() { peers -only files,rows -rounds 3 -warm 1s -length 4s -systems "Runnel, 1 node;Benthos"; }
fanout() { read_peers -only fanout,fanout-latency,fanout-light -systems "Runnel, 3 nodes;Kafka, defaults;JetStream, defaults"; }
replay_peers() { read_peers -only replay,replay-1000 -systems "Runnel, 3 nodes;Kafka, defaults"; }
replay() { onenode -only replay; }
replay_cold() { onenode -only replay -cold; }
replay_large() { onenode -only replay -cold -scale 10 -rounds 1; }
replay_tiered() { onenode -only tiered; }

latency() {
	for _ in 1 2 3; do
		onenode -nodes 3 -scale 0.1 -rounds 1 -only single1
		on_new_node produce --duration 5s --rate max --callers 128
		on_new_node fanout --duration 10s --rate 30000 --batch 500 --callers 16 --readers 1 --http2-push
	done
}

growth() { make -o build bench-growth; }
idle() { benchmark faults 'Idle|Survey' ./test/growth -benchtime 1x; }

failover() {
	RUNNEL_LEADER_KILLS=50 RUNNEL_FREEZES=10 RUNNEL_SATURATION_SECONDS=600 .ci/unskipped go test -tags grpcnotrace,faults -count=1 -timeout 45m -v \
		-run '^Test(LeaderKills|Freeze|HungDisk|Partition|HalfBroken|CallsBesideAHungNode|SaturationIsNotSlowness)$' ./test/cluster
}

key_value() { benchmark "" KVAgainstPuts ./node -benchtime 4x -count 3; }

tables() {
	npm install --prefix bin/dynalite --ignore-scripts --loglevel=error dynalite@4
	PATH=$PWD/bin/dynalite/node_modules/.bin:$PATH benchmark integration 'Dynalite|ChangeLatency' ./service/tablesvc -benchtime 1x
}

buckets() { benchmark "" LargeObject ./service -benchtime 3x; }

served_buckets() {
	test/clients/install.sh python
	RUNNEL=$PWD/bin/runnel AWS_ACCESS_KEY_ID=AKIAEXAMPLE AWS_SECRET_ACCESS_KEY=any AWS_DEFAULT_REGION=us-east-1 AWS_EC2_METADATA_DISABLED=true \
		.ci/isolated bin/clients/python/bin/python -m pytest -q -s -p no:cacheprovider test/clients/bench_served_buckets.py
}

sql() {
	test/real/flink/install.sh
	benchmark real Flink ./service/sqlsvc/internal/compare -node
}

sql_latency() { benchmark faults 'Latency|Idle' ./test/sql -benchtime 1x; }
sql_scaling() { benchmark "" Scaling ./service/sqlsvc/internal/engine -benchtime 1x; }

queries() {
	make -o build bench-query
	benchmark integration Readers/lenient ./service/querysvc/internal/scan -benchtime 5x
}

trino() { make -o build bench-trino; }
sensors() { RUNNEL=$RUNNEL_BINARY PATH=$(dirname "$RUNNEL_PYTHON"):$PATH .ci/isolated examples/sensors/benchmark; }
partitions() { benchmark integration FindDay ./service/querysvc/internal/executor; }
million_partitions() { .ci/isolated "$RUNNEL_PYTHON" test/real/bench_partitions.py; }

queues() {
	peers -only queue-10,queue-100,queue-latency -rounds 3 -warm 1s -length 3s
	benchmark "" BacklogMemory ./service/queuesvc/internal/dispatch -benchtime 1x
}

functions() { benchmark faults PutToFunction ./test/function -benchtime 1x; }
jobs() { make -o build bench-jobs; }
video() { make -o build bench-video; }
mirrors() { make -o build bench-mirror; }

stacks() {
	benchmark "" '^BenchmarkCreate$' ./service/stacksvc -benchtime 3x
	benchmark "" SessionPuts ./service/iamsvc
}

start() { beside_release '^BenchmarkStart' -benchtime 9x; }
client() { beside_release ClientRates -rates.rounds 11 -rates.duration 2s; }
console() { make -o build bench-console; }
repair() { benchmark faults Repair ./test/faults -benchtime 1x; }
generator() { benchmark "" Generator ./cmd/runnel/internal/workload -benchtime 1x; }
codecs() { benchmark "" Events ./internal/core/tier; }
drills() { deploy/drills.sh bin/runnel; }

# benchmark TAG PATTERN PACKAGE [FLAG...] runs Go benchmarks.
benchmark() { go test -tags "grpcnotrace,$1" -exec "$PWD/.ci/isolated" -run '^$' -bench "$2" "${@:3}"; }

# beside_release PATTERN [FLAG...] runs benchmarks that build a release, for which they may have to download modules.
beside_release() { go test -tags grpcnotrace,release -run '^$' -bench "$1" ./test/release "${@:2}"; }

onenode() {
	go build -o bin/onenode ./bench/onenode
	.ci/isolated bin/onenode "$@"
}

# The samples are kept, because the page has ratios that the tables do not print. $install can name the only peer to install.
peers() {
	bench/peers/install.sh ${install:+"$install"}
	go -C bench/peers build -o "$PWD/bin/peers/peers" .
	.ci/isolated bin/peers/peers -results "$attempt.json" -markdown "$attempt.md" "$@"
}

read_peers() { peers -rounds 3 -warm 1s -length 4s -fill 700 "$@"; }

# The release that the targets in bench/peers/targets.go call the baseline.
baseline_commit=7b90a02

# peers_and_baseline FLAG... also runs that release. $RUNNEL_BASELINE can name a binary of it, which saves the build.
peers_and_baseline() {
	local binary=${RUNNEL_BASELINE:-$PWD/bin/peers/runnel-$baseline_commit} source
	if [ -z "${RUNNEL_BASELINE:-}" ] && [ ! -x "$binary" ]; then
		source=$(mktemp -d)
		git archive $baseline_commit | tar -x -C "$source"
		go -C "$source" build -o "$binary" ./cmd/runnel
		rm -r "$source"
	fi
	peers -baseline "$binary" "$@"
}

# on_new_node ARGUMENT... runs `runnel bench` over the AWS protocol against an empty node.
on_new_node() {
	# shellcheck disable=SC2016 # The inner shell expands these.
	.ci/isolated bash -euc '
		data=$(mktemp -d)
		bin/runnel dev --quotas off --data-dir "$data" >/dev/null &
		trap "kill $!; wait; rm -r $data" EXIT
		curl -fsS -o /dev/null --noproxy "*" --retry 30 --retry-delay 1 --retry-all-errors http://127.0.0.1:7071/readyz
		bin/runnel bench "$@" --protocol json --shards 8' bash "$@"
}

for name; do
	if [[ " ${all[*]} " != *" $name "* ]]; then
		echo "there is no benchmark \"$name\"; choose from: ${all[*]}" >&2
		exit 2
	fi
done

code=(. ':!*.md' ':!docs')
if [ -n "$(git status --porcelain -- "${code[@]}")" ]; then
	echo "commit your changes first, so that the figures belong to a commit" >&2
	exit 2
fi
logs=bin/figures/$(git log -1 --format=%h -- "${code[@]}")
mkdir -p "$logs"
.ci/install "$installed"
make build

failed=()
for name in "${@:-${published[@]}}"; do
	[ ! -e "$logs/$name.log" ] || continue
	began=$SECONDS attempt=$logs/$name.$(date +%s)
	# Inside a condition, bash would ignore -e, and a failed command would not end its benchmark.
	set +e
	(set -e; "$name") >"$attempt.failed" 2>&1
	status=$?
	set -e
	if [ $status = 0 ]; then
		mv "$attempt.failed" "$logs/$name.log"
		echo "$name took $((SECONDS - began)) s: $logs/$name.log"
	else
		echo "$name FAILED after $((SECONDS - began)) s: $attempt.failed"
		failed+=("$name")
	fi
done
[ ${#failed[@]} = 0 ]
