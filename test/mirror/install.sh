#!/usr/bin/env bash
# Installs the sources and clients of these tests below bin: kinesalite, moto, the Kinesis Client Library, Flink and release f15e0d6.
set -euo pipefail
cd "$(dirname "$0")/../.."
to=bin/mirror

test/clients/install.sh kcl1 kcl2 kcl3
mkdir -p "$to"
if ! cmp -s bench/peers/npm/package-lock.json "$to/node_modules/.installed"; then
	cp bench/peers/npm/{package.json,package-lock.json,.npmrc} "$to"
	npm ci --prefix "$to" --loglevel=error
	cp "$to/package-lock.json" "$to/node_modules/.installed"
fi
# Under Node.js 26, kinesalite sends only the first byte of a response in CBOR.
[ -x "$to/node/bin/node" ] || micromamba create -y -q -p "$PWD/$to/node" -c conda-forge nodejs=24
if ! cmp -s test/mirror/requirements.txt "$to/python/requirements.txt"; then
	python3 -m venv "$to/python"
	"$to/python/bin/python" -m pip install -q --disable-pip-version-check -r test/mirror/requirements.txt
	cp test/mirror/requirements.txt "$to/python"
fi
if ! cmp -s test/clients/flink/pom.xml "$to/flink/pom.xml"; then
	rm -rf "$to/flink"
	mvn -q -B -ntp -f test/clients/flink/pom.xml dependency:copy-dependencies -DoutputDirectory="$PWD/$to/flink"
	cp test/clients/flink/pom.xml "$to/flink"
fi
javac -J-XX:TieredStopAtLevel=1 -proc:none -cp "$to/flink/*" -d "$to/flink" test/mirror/flink/Main.java
if ! compgen -G 'bin/release/f15e0d6*/runnel' >/dev/null; then
	RUNNEL_FULL=1 go test -tags grpcnotrace,release -count=1 -timeout 30m -run '^TestPrepare$/f15e0d6' ./test/release
fi
