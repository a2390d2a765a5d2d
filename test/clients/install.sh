#!/usr/bin/env bash
# Installs the clients that the named suites of run.sh need. Usage: test/clients/install.sh SUITE...
#
# Needs micromamba. On Debian, it installs Python 3, Node.js, a JDK and Maven if they are missing. Each client is pinned
# beside its tests and fetched once, into bin/clients and the caches of npm and Maven.
set -euo pipefail
cd "$(dirname "$0")/../.."
here=test/clients
suites=" $* "

if ! command -v micromamba >/dev/null; then
	echo "clients: micromamba is missing; it installs the AWS CLI, OpenTofu and Terraform's AWS provider" >&2
	exit 1
fi
missing=()
python3 -c 'import ensurepip' 2>/dev/null || missing+=(python3-venv python3-pip)
command -v npm >/dev/null || missing+=(nodejs npm)
if [[ $suites =~ \ (java|flink|iceberg|kcl|retries) ]]; then
	command -v javac >/dev/null || missing+=(default-jdk-headless)
	command -v mvn >/dev/null || missing+=(maven)
fi
if [[ $suites == *" libcurl "* ]]; then
	command -v curl >/dev/null || missing+=(curl)
	PATH=$PATH:/usr/sbin command -v haproxy >/dev/null || missing+=(haproxy)
fi
command -v ip >/dev/null || missing+=(iproute2)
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
jars() { # the dependencies of the pom.xml in $2, into bin/clients/$1/jars
	local to=bin/clients/$1
	cmp -s "$2/pom.xml" "$to/jars/pom.xml" && return
	echo "clients: installing $2/pom.xml"
	rm -rf "$to/jars"
	mvn -q -B -ntp -f "$2/pom.xml" dependency:copy-dependencies -DoutputDirectory="$PWD/$to/jars"
	cp "$2/pom.xml" "$to/jars/pom.xml"
}
maven_tests() { # what `mvn test` needs in $1; Surefire fetches its JUnit provider only when it looks for tests
	mvn -q -B -ntp -f "$1/pom.xml" test -Dgroups=no-such-tag
}
kcl() { # the Kinesis Client Library in kcl/$1, and its worker; further arguments are shared sources
	local to=bin/clients/kcl-$1
	jars "kcl-$1" "$here/kcl/$1"
	javac -J-XX:TieredStopAtLevel=1 -proc:none -cp "$to/jars/*" -d "$to/classes" "$here/kcl/$1"/*.java "${@:2}"
}
kclpy() { # only unpacked: installing it would download the daemon's jars again, by URL and ignoring Maven's settings
	local to=bin/clients/kcl-multilang pins=$here/kcl/multilang/requirements.txt
	cmp -s "$pins" "$to/requirements.txt" && return
	rm -rf "$to"/amazon_kclpy*
	bin/clients/python/bin/python -m pip download -q --disable-pip-version-check --no-deps --no-binary amazon-kclpy -r "$pins" -d "$to"
	tar -xzf "$to"/amazon_kclpy-*.tar.gz -C "$to" --strip-components 1 --wildcards '*/amazon_kclpy/*'
	cp "$pins" "$to/requirements.txt"
}
retries_go() { # the program in retries/$1, as bin/clients/retries/$2
	go build -C "$here/retries" -o "$PWD/bin/clients/retries/$2" "./$1"
}
retries_java() {
	local to=bin/clients/retries
	jars retries "$here/retries/java"
	javac -J-XX:TieredStopAtLevel=1 -proc:none -cp "$to/jars/*" -d "$to/classes" "$here/retries/java/Producer.java"
}
needed_by() { # runs a command if a suite that matches the pattern $1 is selected
	if [[ $suites =~ \ ($1)\  ]]; then "${@:2}"; fi
}

from_conda_and_npm() {
	needed_by 'python|terraform' programs
	needed_by js packages "$here/js"
	needed_by retries packages "$here/retries/js"
}
from_pypi() {
	environment python "$here/requirements.txt"
	needed_by queues environment queues "$here/queues/requirements.txt"
	needed_by events environment events "$here/events/requirements.txt"
	needed_by athena environment athena "$here/athena/requirements.txt"
	needed_by async-kinesis environment consumers "$here/consumers/requirements.txt"
	needed_by groups environment groups "$here/groups/requirements.txt"
	needed_by groups bin/clients/groups/bin/python -m grpc_tools.protoc -I proto \
		--python_out=bin/clients/groups --grpc_python_out=bin/clients/groups proto/runnel/v1/*.proto
	needed_by iceberg environment iceberg "$here/iceberg/requirements.txt"
	needed_by kcl-python kclpy
}
from_go_proxy() {
	needed_by go go mod download
	needed_by go-consumers go -C "$here/goconsumers" mod download
	needed_by 'python|retries' retries_go proxy proxy
	needed_by retries retries_go go producer
}
from_maven() {
	needed_by java maven_tests "$here/java"
	needed_by flink certificate
	needed_by flink maven_tests "$here/flink"
	needed_by iceberg jars iceberg-catalog "$here/iceberg"
	needed_by kcl1 kcl v1
	needed_by kcl2 kcl v2 "$here"/kcl/scheduler/*.java
	needed_by 'kcl3|kcl-failover' kcl v3 "$here"/kcl/scheduler/*.java
	needed_by kcl-python jars kcl-multilang "$here/kcl/multilang"
	needed_by retries retries_java
}

# Each package manager runs once at a time, because its cache is not safe for concurrent use.
mkdir -p bin/clients
installers=() code=0
for installer in from_conda_and_npm from_pypi from_go_proxy from_maven; do
	"$installer" &
	installers+=($!)
done
for installer in "${installers[@]}"; do wait "$installer" || code=$?; done
exit "$code"
