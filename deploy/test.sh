#!/usr/bin/env bash
# The cluster of deploy/compose in a real Docker engine: builds the image of these sources, starts three nodes
# that speak nothing but TLS, runs the demo through them, and puts records while one is killed and each is upgraded
# to another image. Every record is checked. It also runs the manual's Testcontainers recipe.
#
# It needs root, Go, Python and a Debian, and pulls no image: the image is built with this machine's Go. The engine has
# network, processes and mounts of its own, which end with this script. A Docker that runs here is left alone.
#
# Usage: deploy/test.sh [DIR]     keeps the engine's images in DIR, for another run
set -euo pipefail
cd "$(dirname "$0")/.."

need() { # COMMAND PACKAGES...
	command -v "$1" >/dev/null || { apt-get update -q && apt-get install -qy --no-install-recommends "${@:2}"; }
}

# toolchain makes the root of an image with Go, a shell and the modules of go.mod.
toolchain() {
	local root=$1 file
	mkdir -p "$root"/{tmp,usr/local/go}
	(cd "$(go env GOROOT)" && cp -r VERSION go.env bin lib pkg src "$root/usr/local/go")
	for file in /bin/sh /bin/mkdir; do
		# shellcheck disable=SC2046 # a name a word
		cp -L --parents "$file" $(ldd "$file" | grep -o '/[^ ]*') "$root"
	done
	GOPROXY="file://$(go env GOMODCACHE)/cache/download,$(go env GOPROXY)" GOMODCACHE=$root/go/pkg/mod go mod download
}

# images builds runnel:latest, of version "first", and runnel:second.
images() {
	tar -C "$dir/toolchain" -c . | docker import -c 'ENV PATH=/usr/local/go/bin:/bin HOME=/tmp GOPATH=/go GOPROXY=off GOTOOLCHAIN=local' - toolchain >/dev/null
	docker build --build-arg GO_IMAGE=toolchain --build-arg VERSION=first -t runnel .
	# The second image reuses the build cache of the first.
	docker build --build-arg GO_IMAGE=toolchain --build-arg VERSION=first --target build -t compiled . >/dev/null
	docker build --build-arg GO_IMAGE=compiled --build-arg VERSION=second -t runnel:second .
}

outside() {
	need dockerd docker.io iptables iproute2
	need docker-compose docker-compose
	dir=$(mktemp -d) engine=''
	trap '[ -z "$engine" ] || kill -9 "$engine" 2>/dev/null || true; rm -rf "$dir"' EXIT
	trap 'exit 130' INT TERM
	toolchain "$dir/toolchain"
	python3 -m venv "$dir/python"
	"$dir/python/bin/pip" install --quiet --constraint test/clients/requirements.txt testcontainers==4.15.0 boto3 pytest
	unshare --mount --net --pid --fork --kill-child --mount-proc "$0" --inside "$dir" "${1:-$dir/data}" &
	engine=$!
	wait "$engine"
	engine=''
	echo "--- $SECONDS s in all"
}

tell() { echo "--- $SECONDS s: $*"; }
compose() { docker-compose -p runnel -f deploy/compose/compose.yaml "$@"; }

# until_ready NODE... waits until they take records.
until_ready() {
	local node end=$((SECONDS + 90))
	for node in "$@"; do
		until docker exec "$(compose ps -q "$node")" /runnel health; do
			[ "$SECONDS" -lt "$end" ] || { echo "$node is not ready" >&2; return 1; }
			sleep 1
		done
	done
}

# recipe runs the Testcontainers recipe as the manual prints it. Ryuk is off, because its image would have to be pulled.
recipe() (
	awk '/^```/ { python = /python/; next } python' docs/services/stacks/local.md >"$dir/test_recipe.py"
	cd "$dir"
	echo 'Resources: {Orders: {Type: "AWS::Kinesis::Stream", Properties: {Name: orders}}}' >template.yaml
	TESTCONTAINERS_RYUK_DISABLED=true TESTCONTAINERS_CONNECTION_MODE=docker_host python/bin/pytest -q test_recipe.py
)

inside() {
	dir=$1
	local data=$2 load
	export DOCKER_HOST=unix://$dir/docker.sock DOCKER_BUILDKIT=0 COMPOSE_INTERACTIVE_NO_CLI=1
	ip link set lo up
	dockerd --data-root "$data" --exec-root "$dir/exec" --pidfile "$dir/pid" -H "$DOCKER_HOST" >"$dir/engine.log" 2>&1 &
	trap 'status=$?; [ $status = 0 ] || { tail -n 20 "$dir/engine.log"; compose logs --tail 20; } >&2; exit $status' EXIT
	for _ in $(seq 60); do docker version >/dev/null 2>&1 && break || sleep 1; done

	tell "the images"
	images
	size=$(docker save runnel:latest | gzip -1 | wc -c)
	tell "the first has $((size >> 20)) MiB to pull"
	[ "$size" -lt $((40 << 20)) ]

	tell "Testcontainers"
	recipe

	tell "three nodes"
	{ docker rm -f load; compose down -v; } >/dev/null 2>&1 || true # of a run before that kept DIR
	compose up -d
	until_ready one two three
	compose exec -T one /runnel cluster status
	for node in one two three; do
		docker cp "$(compose ps -q "$node"):/etc/runnel/certs" - | tar -t | grep '\.key$' | sort >"$dir/keys"
		printf 'certs/%s-%s.key\n' node "$node" server "$node" | cmp - "$dir/keys" || { # no other's, and no authority's
			echo "$node has other keys than its own" >&2
			return 1
		}
	done

	tell "the demo, from outside of the containers"
	docker cp "$(compose ps -q one):/runnel" "$dir/runnel"
	docker cp "$(compose ps -q one):/etc/runnel/certs/ca.crt" "$dir/ca.crt"
	RUNNEL_TLS_CA=$dir/ca.crt AWS_CA_BUNDLE=$dir/ca.crt test/demo/run.sh "$dir/runnel" https://127.0.0.1:4567 127.0.0.1:7080 \
		"$(docker volume inspect -f '{{.Mountpoint}}' runnel_delivery)"

	tell "records, while nodes go and come"
	compose exec -T one /runnel stream create checked --shards 4
	docker run --rm --name load --network runnel_default -v runnel_certificates-one:/certs:ro runnel \
		bench verify --stream checked --endpoint one:7070 --tls-ca /certs/ca.crt --rate 200 --duration 0s &
	load=$!
	timeout 60 docker exec "$(compose ps -q one)" /runnel tail checked --from horizon --limit 1 >/dev/null # it has begun
	tell "two is killed, and started again by the engine"
	kill -9 "$(docker inspect -f '{{.State.Pid}}' "$(compose ps -q two)")"
	sleep 2
	until_ready two
	export RUNNEL_IMAGE=runnel:second
	for node in one two three; do
		tell "$node is upgraded"
		compose up -d --no-deps "$node"
		until_ready "$node"
		compose exec -T "$node" /runnel version | grep 'runnel second'
	done
	docker kill --signal INT load >/dev/null # it reads everything back and ends
	wait "$load"

	tell "each node serves what another took"
	export RUNNEL_TLS_CA=$dir/ca.crt RUNNEL_CONFIG=/dev/null
	"$dir/runnel" stream create orders --endpoint 127.0.0.1:7070
	seq 1000 | "$dir/runnel" put orders --random-key --endpoint 127.0.0.1:7080
	"$dir/runnel" tail orders --from horizon --no-follow --endpoint 127.0.0.1:7090 | sort -n | cmp - <(seq 1000)
	"$dir/runnel" bench produce --protocol json --http https://127.0.0.1:4569 --rate 50 --duration 2s

	tell "delivered records are in one place, whichever node delivers"
	compose exec -T one /runnel delivery create clicks --to lake/clicks/ --buffer-for 1s
	seq 1000 | "$dir/runnel" delivery put clicks --endpoint 127.0.0.1:7080
	for _ in $(seq 60); do
		docker cp "$(compose ps -q three):/var/lib/delivery/lake/clicks" "$dir/" 2>/dev/null || true
		[ "$(find "$dir/clicks" -type f -exec cat {} + 2>/dev/null | sort -un | wc -l)" = 1000 ] && break || sleep 1
	done
	find "$dir/clicks" -type f -exec cat {} + | sort -n | cmp - <(seq 1000)

	tell "certificates that are good stay"
	[ "$(compose up certificates-one certificates-two certificates-three | grep -c kept)" = 12 ]
	compose down -v
	tell "every record was there, once and in order"
}

if [ "${1-}" = --inside ]; then inside "$2" "$3"; else outside "$@"; fi
exit # whatever this file has become meanwhile
