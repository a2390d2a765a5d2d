#!/usr/bin/env bash
# Fetches the systems that peers measures, each pinned here or beside this script, into bin/peers.
# Needs Go, Node.js with npm, a JDK and Maven, and installs those that are missing on Debian.
# With the argument nats-server, it fetches only that server and needs only Go. With kafka, it fetches only Kafka.
set -euo pipefail
cd "$(dirname "$0")/../.."
here=bench/peers into=$PWD/bin/peers
nats=v2.15.4
mkdir -p "$into"

fetch() { # with the command $3..., unless $1 was already fetched as the file or version $2 says
	local stamp=$into/$1.installed wanted=$2
	if [ -f "$wanted" ]; then wanted=$(<"$wanted"); fi
	[ "$(cat "$stamp" 2>/dev/null)" = "$wanted" ] && return
	echo "peers: installing $1"
	rm -rf "${into:?}/$1"
	"${@:3}"
	echo "$wanted" >"$stamp"
}

kinesalite() {
	mkdir -p "$into/npm"
	cp $here/npm/{package.json,package-lock.json,.npmrc} "$into/npm"
	npm ci --prefix "$into/npm" --loglevel=error
}

[ "${1:-}" = kafka ] ||
	fetch nats-server $nats env CGO_ENABLED=0 GOBIN="$into" "${GO:-go}" install -trimpath "github.com/nats-io/nats-server/v2@$nats"
[ "${1:-}" != nats-server ] || exit 0

missing=()
command -v npm >/dev/null || missing+=(nodejs npm)
command -v java >/dev/null || missing+=(default-jdk-headless)
command -v mvn >/dev/null || missing+=(maven)
if [ ${#missing[@]} -gt 0 ]; then
	apt-get update -q && apt-get install -qy --no-install-recommends "${missing[@]}"
fi

fetch kafka $here/kafka/pom.xml mvn -q -B -ntp -f $here/kafka/pom.xml dependency:copy-dependencies "-DoutputDirectory=$into/kafka"
[ "${1:-}" != kafka ] || exit 0
fetch benthos $here/benthos/go.mod env CGO_ENABLED=0 "${GO:-go}" -C $here/benthos build -trimpath -o "$into/benthos" .
fetch mirrormaker $here/mirrormaker/pom.xml mvn -q -B -ntp -f $here/mirrormaker/pom.xml dependency:copy-dependencies "-DoutputDirectory=$into/mirrormaker"
fetch npm $here/npm/package-lock.json kinesalite
