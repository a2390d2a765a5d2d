#!/usr/bin/env bash
# Drives runnel with the clients that people use, on one node and on three.
# Usage: test/clients/run.sh [path to runnel] [all | SUITE...]
#
# The suites are listed below. Without an argument it runs the SDKs on one node and on three, and
# the libraries and tools built on them only on three. Named suites run on both, and so does `all`, which adds the slow ones.
# The exception is "python", which is part of CI: it runs on three nodes, and also on one if RUNNEL_FULL is set.
# Needs Linux, Go and micromamba; install.sh fetches the rest. The clients then run without a network.
# The manual's example for S3 is skipped unless SeaweedFS's `weed` is on the PATH, as in the long suite. Queries need `duckdb` there.
#
# With RUNNEL_EXTERNAL=1, the suites python, go, js and java use a secured cluster that is already running, as in test/production.
# They leave resources there. The caller runs install.sh, confines the network, and sets:
#   RUNNEL_ENDPOINTS, RUNNEL_ENDPOINT            the URLs of the AWS API and the gRPC addresses, separated by commas
#   AWS_CA_BUNDLE, RUNNEL_TLS_CA                 the cluster's CA
#   AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY     a key of the account 000000000000 that may do everything
#   RUNNEL_TLS_CERT, RUNNEL_TLS_KEY              an operator's certificate
set -euo pipefail
cd "$(dirname "$0")/../.."
here=test/clients

default=(terraform kcl3 python queues events athena go js libcurl java go-consumers async-kinesis iceberg groups flink)
slow=(kcl1 kcl2 kcl-python kcl-failover retries alarms)
suites=("${@:2}") library_nodes=(1 3) external=${RUNNEL_EXTERNAL:-}
case "${suites[*]}" in
"") suites=("${default[@]}") library_nodes=(3) ;;
all) suites=("${default[@]}" "${slow[@]}") ;;
esac
for suite in "${suites[@]}"; do
	if [[ " ${default[*]} ${slow[*]} " != *" $suite "* ]]; then
		echo "clients: unknown suite $suite; use all, or any of: ${default[*]} ${slow[*]}" >&2
		exit 2
	fi
	if [[ -n $external && ! $suite =~ ^(python|go|js|java)$ ]]; then
		echo "clients: the suite $suite cannot use an external cluster; use any of: python go js java" >&2
		exit 2
	fi
done

runnel=${1:-bin/runnel}
[ -x "$runnel" ] || CGO_ENABLED=0 go build -trimpath -o "$runnel" ./cmd/runnel
RUNNEL=$(realpath "$runnel")
export RUNNEL PYTHONDONTWRITEBYTECODE=1

# Nothing of the machine's own AWS set-up may reach the clients, or the network.
unset AWS_PROFILE AWS_SESSION_TOKEN "${!AWS_ENDPOINT_URL@}"
if [ -z "$external" ]; then
	unset AWS_CA_BUNDLE
	export AWS_ACCESS_KEY_ID=AKIAEXAMPLE AWS_SECRET_ACCESS_KEY=any
fi
export AWS_DEFAULT_REGION=us-east-1 AWS_REGION=us-east-1
export AWS_CONFIG_FILE=/dev/null AWS_SHARED_CREDENTIALS_FILE=/dev/null AWS_EC2_METADATA_DISABLED=true
export NO_PROXY=127.0.0.1,.test no_proxy=127.0.0.1,.test

# Maven ends before the JVM's optimizing compiler and concurrent collector pay off.
export MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC ${MAVEN_OPTS:-}"
if [ -z "${RUNNEL_CLIENTS_INSTALLED:-}$external" ]; then
	"$here/install.sh" "${suites[@]}"
	RUNNEL_CLIENTS_INSTALLED=1 exec .ci/isolated "$here/run.sh" "$@"
fi
export RUNNEL_AWS_PYTHON=$PWD/bin/clients/programs/bin/python # which runs the AWS CLI
python=bin/clients/python/bin/python
logs=$(mktemp -d)
trap 'rm -rf "$logs"' EXIT
touch "$logs/passed" "$logs/failed" "$logs/background"

step() {
	local name=$1 begun=$SECONDS
	shift
	echo "--- $name"
	if "$@"; then
		echo "--- $name passed in $((SECONDS - begun)) s" | tee -a "$logs/passed"
	else
		echo "--- $name FAILED after $((SECONDS - begun)) s" | tee -a "$logs/failed" >&2
	fi
}
on() { # runs a command beside $1 nodes; flags for these may come before it, and -- then ends them
	local nodes=$1 flags=()
	shift
	if [[ $1 == --* ]]; then
		while [ "$1" != -- ]; do flags+=("$1") && shift; done
		shift
	fi
	"$python" "$here/serve.py" --quotas off --nodes "$nodes" "${flags[@]}" -- "$@"
}
library() { # runs the step $1 beside a cluster of each size in library_nodes
	local nodes
	for nodes in "${library_nodes[@]}"; do step "$1, nodes: $nodes" on "$nodes" "${@:2}"; done
}
pytest() { "$python" -m pytest -q -p no:cacheprovider "$@"; }
kcl() {
	local nodes
	for nodes in "${library_nodes[@]}"; do step "$1, nodes: $nodes" pytest "$here/kcl/test_libraries.py::test_split[$2]" --nodes "$nodes"; done
}

run_external_suite() {
	export SSL_CERT_FILE=$AWS_CA_BUNDLE NODE_EXTRA_CA_CERTS=$AWS_CA_BUNDLE
	case $1 in
	python) step "boto3 and the AWS CLI" pytest "$here"/test_*.py ;;
	go) step aws-sdk-go-v2 go test -tags grpcnotrace,clients -count=1 "./$here/..." ;;
	js) step "aws-sdk-js v2 and v3" node --test "$here/js/" ;;
	java)
		keytool -importcert -noprompt -file "$AWS_CA_BUNDLE" -keystore "$logs/trust.p12" -storepass public
		step "AWS SDK for Java v2" env JAVA_TOOL_OPTIONS="-Djavax.net.ssl.trustStore=$logs/trust.p12 -Djavax.net.ssl.trustStorePassword=public" \
			mvn -q -B --offline test -f "$here/java/pom.xml" -DexcludedGroups=any-key,plain-http
		;;
	esac
}

run_suite() {
	if [ -n "$external" ]; then
		run_external_suite "$1"
		return
	fi
	local nodes catalog long=() maven=(mvn -q -B --offline test -f)
	case $1 in
	python)
		# These files and tests do not fit the budget of .ci/run.
		[ -n "${RUNNEL_FULL:-}" ] || long=(
			--ignore="$here"/test_{alarms,data_pipeline,events,guide_openings,job_commands,lambda_releases,video_{commands,playback,recovery},workflows}.py
			--deselect="$here"/{test_docs.py::test_s3,test_examples.py::test_{cameras,heart_rates,sensors}}
			--deselect="$here"/test_{crawlers,lambda}.py::test_three_nodes_and_a_restore
			--deselect="$here"/{test_glue.py::test_more_partitions,test_warehouse.py::test_scripts}
		)
		step "boto3 and the AWS CLI, nodes: 3" pytest "$here" --ignore="$here"/{alarms,athena,events,kcl,libcurl,queues,retries} "${long[@]}" --nodes 3
		[ -n "${RUNNEL_FULL:-}" ] || return 0
		# The ignored files start their own nodes, so a second run would only repeat the first.
		step "boto3 and the AWS CLI, nodes: 1" pytest "$here" --ignore="$here"/{alarms,athena,events,kcl,libcurl,queues,retries} \
			--ignore="$here"/test_{alarms,analytics,analytics_cluster,analytics_strict,athena,bucket_settings,buckets,crawlers,data_pipeline,deny,docs,events,examples,execution_roles,functions,guide_openings,job_commands,jobs,lambda,logs,mappings,parameters,quotas,restart,retries,roles,rolling,served_buckets,stack_files,stacks,strict,video_commands,video_recovery,warehouse,workflows}.py
		;;
	queues) # These tests start their own nodes.
		step "queues with boto3" bin/clients/queues/bin/python -m pytest -q -p no:cacheprovider "$here/queues" test/drift
		;;
	events) # These tests start their own nodes.
		step "function events and pipelines through kills and restores, and to SQS and SNS" bin/clients/events/bin/python -m pytest -q -p no:cacheprovider "$here/events"
		;;
	athena) # These tests start their own nodes.
		step "Athena in REST-JSON, PyAthena, SQLAlchemy and awswrangler" env RUNNEL_ATHENA_PROTOCOL=rest-json \
			bin/clients/athena/bin/python -m pytest -q -p no:cacheprovider "$here/test_athena.py" "$here/athena"
		;;
	go)
		for nodes in 1 3; do
			step "aws-sdk-go-v2, nodes: $nodes" env RUNNEL_NODES="$nodes" go test -tags grpcnotrace,clients -count=1 "./$here/..."
		done
		;;
	js)
		for nodes in 1 3; do step "aws-sdk-js v2 and v3, nodes: $nodes" on "$nodes" node --test "$here"/js/*.test.mjs; done
		"$RUNNEL" cert cluster 127.0.0.1 --cert-dir "$logs/certs" >/dev/null
		step "aws-sdk-js v2, nodes: 3, TLS and strict authentication" on 3 --auth strict \
			--http-tls-cert "$logs/certs/server-127.0.0.1.crt" --http-tls-key "$logs/certs/server-127.0.0.1.key" -- \
			env NODE_EXTRA_CA_CERTS="$logs/certs/ca.crt" node --test "$here/js/v2.test.mjs"
		;;
	libcurl) step "the C video producer's requests with libcurl, directly and through HAProxy" pytest "$here/libcurl" ;;
	java)
		step "AWS SDK for Java v2, nodes: 1, strict authentication" on 1 --auth strict -- "${maven[@]}" "$here/java/pom.xml" -DexcludedGroups=any-key
		step "AWS SDK for Java v2, nodes: 3" on 3 "${maven[@]}" "$here/java/pom.xml" -DexcludedGroups=strict
		;;
	go-consumers) # Both libraries bring the same generated code for aggregated records.
		library "kinesis-consumer and vmware-go-kcl" env GOLANG_PROTOBUF_REGISTRATION_CONFLICT=ignore \
			GOFLAGS="$(go env GOFLAGS) ${RUNNEL_TOOL_FLAGS:-}" go test -C "$here/goconsumers" -count=1 .
		;;
	async-kinesis) library async-kinesis bin/clients/consumers/bin/python "$here/consumers/async_kinesis.py" ;;
	iceberg)
		for nodes in "${library_nodes[@]}"; do
			for catalog in rest sql; do
				step "Iceberg tables with pyiceberg, catalog: $catalog, nodes: $nodes" bin/clients/iceberg/bin/python "$here/iceberg/append.py" "$nodes" "$catalog"
			done
			step "channels to Iceberg tables, nodes: $nodes" bin/clients/iceberg/bin/python "$here/iceberg/channel.py" "$nodes"
		done
		;;
	groups) library "consumer group in Python" env PYTHONPATH=bin/clients/groups:examples/python bin/clients/groups/bin/python "$here/groups/members.py" ;;
	flink)
		library "Flink's connector and the Kinesis Producer Library" \
			--http-tls-cert bin/clients/flink/cert.pem --http-tls-key bin/clients/flink/key.pem -- "${maven[@]}" "$here/flink/pom.xml"
		;;
	terraform) # The provider sleeps for ten seconds after each change of a stream, so the runs overlap.
		for nodes in "${library_nodes[@]}"; do
			step "Terraform's AWS provider, nodes: $nodes" on "$nodes" "$here/terraform/run.sh" bin/clients/programs >"$logs/background-terraform-$nodes" 2>&1 &
		done
		wait
		;;
	kcl1) kcl "KCL 1" v1 ;;
	kcl2) kcl "KCL 2" v2 ;;
	kcl3) kcl "KCL 3" v3 ;;
	kcl-python) kcl "KCL for Python" multilang ;;
	kcl-failover) step "two KCL 3 workers while nodes are killed" pytest -s "$here/kcl/test_failover.py" ;;
	retries) step "retries of four SDKs while responses are lost and nodes are killed" pytest -s "$here/retries" ;;
	alarms) step "the alarms that AWS recommends, on three secured nodes" pytest "$here/alarms" ;;
	esac
}

background=()
for suite in "${suites[@]}"; do
	case $suite in
	terraform | kcl3) # These mostly sleep, so they run beside the others.
		run_suite "$suite" >"$logs/background-$suite" 2>&1 &
		background+=($!)
		;;
	*) run_suite "$suite" ;;
	esac
done
for pid in "${background[@]}"; do wait "$pid" || echo "--- a background suite was interrupted" >>"$logs/failed"; done
cat "$logs"/background* "$logs/failed"
echo "clients: $(wc -l <"$logs/passed") passed, $(wc -l <"$logs/failed") failed"
[ ! -s "$logs/failed" ]
