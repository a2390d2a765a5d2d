#!/usr/bin/env bash
# Drives runnel with the clients that people use, on one node and on three.
# Usage: test/clients/run.sh [path to runnel] [all]
#
# Needs micromamba, Go, Python 3, Node.js, a JDK and Maven, and installs those after Go that are missing
# on Debian. Each client is pinned beside its tests and fetched from its registry once; what was fetched
# stays in bin/clients and in the caches of npm and Maven. `all` adds the slow one, the Kinesis Client Library.
# The manual's example for S3 is skipped unless SeaweedFS's `weed` is on the PATH, as in .ci/run.
set -euo pipefail
cd "$(dirname "$0")/../.."
here=test/clients
runnel=${1:-bin/runnel}
[ -x "$runnel" ] || CGO_ENABLED=0 go build -trimpath -o "$runnel" ./cmd/runnel
RUNNEL=$(realpath "$runnel")
export RUNNEL PYTHONDONTWRITEBYTECODE=1

# Nothing of the machine's own AWS set-up may reach the clients, or the network.
unset AWS_PROFILE AWS_SESSION_TOKEN AWS_ENDPOINT_URL AWS_ENDPOINT_URL_KINESIS AWS_CA_BUNDLE
export AWS_ACCESS_KEY_ID=AKIAEXAMPLE AWS_SECRET_ACCESS_KEY=any AWS_DEFAULT_REGION=us-east-1 AWS_REGION=us-east-1
export AWS_CONFIG_FILE=/dev/null AWS_SHARED_CREDENTIALS_FILE=/dev/null AWS_EC2_METADATA_DISABLED=true
export NO_PROXY=127.0.0.1,.test no_proxy=127.0.0.1,.test

if ! command -v micromamba >/dev/null; then
	echo "clients: micromamba is missing; it installs the AWS CLI, OpenTofu and Terraform's AWS provider" >&2
	exit 1
fi
missing=()
python3 -c 'import ensurepip' 2>/dev/null || missing+=(python3-venv python3-pip)
command -v npm >/dev/null || missing+=(nodejs npm)
command -v javac >/dev/null || missing+=(default-jdk-headless)
command -v mvn >/dev/null || missing+=(maven)
command -v openssl >/dev/null || missing+=(openssl)
if [ ${#missing[@]} -gt 0 ]; then
	apt-get update -q && apt-get install -qy --no-install-recommends "${missing[@]}"
fi

environment() { # a virtual environment $1 with exactly what $2 names
	if ! cmp -s "$2" "bin/clients/$1/requirements.txt"; then
		echo "clients: installing $2"
		rm -rf "bin/clients/$1"
		python3 -m venv "bin/clients/$1"
		"bin/clients/$1/bin/python" -m pip install -q --disable-pip-version-check -r "$2"
		cp "$2" "bin/clients/$1/requirements.txt"
	fi
}
programs() { # what programs.yaml names
	local to=bin/clients/programs
	cmp -s "$here/programs.yaml" "$to/programs.yaml" && return
	echo "clients: installing $here/programs.yaml"
	rm -rf "$to"
	micromamba create -y -q -p "$PWD/$to" -f "$here/programs.yaml"
	# OpenTofu looks for providers without a host under its own.
	cp -rl "$to/plugins/registry.terraform.io" "$to/plugins/registry.opentofu.org"
	cp "$here/programs.yaml" "$to/programs.yaml"
}
packages() { # what package.json in $1 names
	cmp -s "$1/package-lock.json" "$1/node_modules/.installed" && return
	echo "clients: installing $1/package-lock.json"
	npm ci --prefix "$1" --loglevel=error
	cp "$1/package-lock.json" "$1/node_modules/.installed"
}
certificate() { # the Kinesis Producer Library speaks nothing but TLS
	local to=bin/clients/flink
	[ -e "$to/trust.p12" ] && return
	mkdir -p "$to"
	openssl req -x509 -newkey rsa:2048 -nodes -days 365 -subj /CN=127.0.0.1 -addext subjectAltName=IP:127.0.0.1 \
		-keyout "$to/key.pem" -out "$to/cert.pem" 2>/dev/null
	keytool -importcert -noprompt -alias runnel -file "$to/cert.pem" -keystore "$to/trust.p12" -storetype PKCS12 -storepass runnel 2>/dev/null
}
programs
export RUNNEL_AWS_PYTHON=$PWD/bin/clients/programs/bin/python # which runs the AWS CLI
environment python "$here/requirements.txt"
environment consumers "$here/consumers/requirements.txt"
environment groups "$here/groups/requirements.txt"
bin/clients/groups/bin/python -m grpc_tools.protoc -I proto --python_out=bin/clients/groups --grpc_python_out=bin/clients/groups proto/runnel/v1/*.proto
packages "$here/js"
certificate
environment iceberg "$here/iceberg/requirements.txt"
[ -d bin/clients/iceberg/jars ] || mvn -q -B -ntp -f "$here/iceberg/pom.xml" dependency:copy-dependencies -DoutputDirectory="$PWD/bin/clients/iceberg/jars"
python=bin/clients/python/bin/python

passed=0 failed=0
step() {
	local name=$1 begun=$SECONDS
	shift
	echo "--- $name"
	if "$@"; then
		passed=$((passed + 1))
		echo "--- $name passed in $((SECONDS - begun)) s"
	else
		failed=$((failed + 1))
		echo "--- $name FAILED after $((SECONDS - begun)) s" >&2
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
tests() { "$python" -m pytest -q -p no:cacheprovider "$here" "$@"; }

# Terraform waits most of its time: it runs beside the others.
{ on 1 "$here/terraform/run.sh" bin/clients/programs && on 3 "$here/terraform/run.sh" bin/clients/programs; } >bin/clients/terraform.log 2>&1 &
terraform=$!
step "boto3 and the AWS CLI, one node" tests
step "boto3 and the AWS CLI, three nodes" tests --nodes 3 --ignore="$here/test_quotas.py" --ignore="$here/test_docs.py" --ignore="$here/test_restart.py" \
	--ignore="$here/test_rolling.py" --ignore="$here/test_strict.py" --ignore="$here/test_wire.py"
for nodes in 1 3; do
	step "aws-sdk-go-v2, nodes: $nodes" env RUNNEL_NODES="$nodes" go test -tags grpcnotrace,clients -count=1 "./$here/..."
	step "aws-sdk-js v3, nodes: $nodes" on "$nodes" node --test "$here/js/"
	step "AWS SDK for Java v2, nodes: $nodes" on "$nodes" mvn -q -B -ntp -f "$here/java/pom.xml" test
	# Both libraries bring the same generated code for aggregated records.
	step "kinesis-consumer and the client library in Go, nodes: $nodes" \
		on "$nodes" env GOLANG_PROTOBUF_REGISTRATION_CONFLICT=ignore go test -C "$here/goconsumers" -count=1 .
	step "async-kinesis, nodes: $nodes" on "$nodes" bin/clients/consumers/bin/python "$here/consumers/async_kinesis.py"
	for catalog in rest sql; do
		step "tables of Iceberg, with a catalog by $catalog and pyiceberg, nodes: $nodes" bin/clients/iceberg/bin/python "$here/iceberg/append.py" "$nodes" "$catalog"
	done
	step "channels to tables, with schemas of the registry, nodes: $nodes" bin/clients/iceberg/bin/python "$here/iceberg/channel.py" "$nodes"
	step "consumer group in Python, nodes: $nodes" on "$nodes" env PYTHONPATH=bin/clients/groups:examples/python bin/clients/groups/bin/python "$here/groups/members.py"
	step "Flink's connector and the Kinesis Producer Library, nodes: $nodes" \
		on "$nodes" --http-tls-cert bin/clients/flink/cert.pem --http-tls-key bin/clients/flink/key.pem -- mvn -q -B -ntp -f "$here/flink/pom.xml" test
done
if [ "${2:-}" = all ]; then
	packages "$here/kcl"
	for nodes in 1 3; do
		step "Kinesis Client Library, nodes: $nodes" on "$nodes" node "$here/kcl/beside-dynamodb.mjs" mvn -q -B -ntp -f "$here/kcl/pom.xml" test
	done
fi
finished() {
	local code=0
	wait "$terraform" || code=$?
	cat bin/clients/terraform.log
	return "$code"
}
step "Terraform's AWS provider, one node and three" finished
echo "clients: $passed passed, $failed failed"
[ "$failed" = 0 ]
