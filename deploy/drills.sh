#!/usr/bin/env bash
# The failures of docs/operations/troubleshooting.md, with real processes: each is caused, repaired with the commands given there,
# and timed. Every acknowledged record is checked. The nodes have the addresses 10.0.0.1 to 10.0.0.6 in a network of their
# own, which ends with this script. It needs root, curl, jq, openssl and iproute2.
# Usage: deploy/drills.sh PROGRAM [node|zone|majority|disk|certificate|backup...]
set -euo pipefail
cd "$(dirname "$0")/.."

if [ "${1-}" != --inside ]; then
	program=$(realpath "$1")
	shift
	[ $# -gt 0 ] || set -- node zone majority disk certificate backup
	for drill in "$@"; do
		unshare --net --mount --pid --fork --kill-child --mount-proc "$0" --inside "$program" "$drill"
	done
	exit
fi

program=$2 drill=$3
runnel() { "$program" "$@"; }
dir=$(mktemp -d)
trap 'status=$?; [ $status = 0 ] || tail -n 5 "$dir"/*.log >&2; umount -l "$dir"/disk 2>/dev/null || true; rm -rf "$dir"; exit $status' EXIT
export RUNNEL_CONFIG=/dev/null RUNNEL_ENDPOINT=10.0.0.1:7070 RUNNEL_LOG_LEVEL=warn
declare -A process

now() { date +%s%3N; }
begin() { begun=$(now); }
tell() { printf '%-12s %6.1f s  %s\n' "$drill" "$(($(now) - begun))e-3" "$*"; }

until_true() { # PATIENCE COMMAND...
	local end=$((SECONDS + $1))
	shift
	until "$@" >/dev/null 2>&1; do
		[ $SECONDS -lt $end ] || { echo "$drill: in vain: $*" >&2; return 1; }
		sleep 0.1
	done
}

# start starts the node 10.0.0.$1.
start() {
	local n=$1 at=10.0.0.$1
	shift
	"$program" server --data-dir "$dir/$n" --peer "$at:7072" --grpc "$at:7070" --http "$at:4567" --admin "$at:7071" \
		--quotas off "$@" >>"$dir/$n.log" 2>&1 &
	process[$n]=$!
}

found() { # how many nodes, and their flags
	local count=$1 n join
	shift
	join=$(seq -s, -f '10.0.0.%g:7072' "$count")
	for n in $(seq "$count"); do start "$n" --join "$join" --bootstrap-expect "$count" "$@"; done
	ready $(seq "$count")
}

lose() { # kills nodes at once
	local n
	for n in "$@"; do kill -9 "${process[$n]}"; done
	for n in "$@"; do wait "${process[$n]}" 2>/dev/null || true; done
}

ready() {
	local n
	for n in "$@"; do until_true 90 curl -sf "http://10.0.0.$n:7071/readyz"; done
}

id_of() { runnel cluster status --output json | jq -r --arg at "10.0.0.$1:7072" '.nodes[] | select(.peer == $at) | .id'; }
# whole: nothing is to do, and three nodes have everything.
whole() {
	runnel cluster status --output json |
		jq -e '(.alarms | length) == 0 and (.stale | not) and all(.groups[]; [.members[] | select(.voter)] | length >= 3)'
}

# writable puts to every shard, which waits until it can.
writable() { seq 100 | runnel put orders --random-key --endpoint "$RUNNEL_ENDPOINT" >/dev/null; }

# fill makes a stream with 50 MB of records, of which each replica has a copy.
fill() {
	runnel stream create orders --shards 8 >/dev/null
	runnel bench produce --stream orders --rate 5000 --batch 50 --size 1000 --duration 10s >/dev/null 2>&1
}

# checked puts known records until verified, which reads them all back.
checked() {
	runnel stream create checked --shards 4 >/dev/null
	"$program" bench verify --stream checked --rate 200 --duration 0s >"$dir/verify.log" 2>&1 &
	load=$!
	sleep 1
}
verified() {
	kill -INT "$load"
	wait "$load"
	printf "%-12s           every acknowledged record is there: %s\n" "$drill" "$(grep -m1 acknowledged "$dir/verify.log" | xargs)"
}

drill_node() {
	found 3
	fill
	checked
	local lost
	lost=$(id_of 3)
	begin
	lose 3
	writable
	tell "a node is killed and its disk is gone: puts to all shards are taken again"
	rm -rf "$dir/3"
	begin
	start 4 --join 10.0.0.1:7072
	ready 4
	runnel cluster replace "$lost" >/dev/null
	tell "an empty node has taken its place"
	until_true 60 whole
	verified
}

drill_zone() {
	local n
	for n in 1 2 3 4 5 6; do
		start "$n" --join "$(seq -s, -f '10.0.0.%g:7072' 6)" --bootstrap-expect 6 --zone "$(((n - 1) % 3))"
	done
	ready 1 2 3 4 5 6
	fill
	checked
	begin
	lose 3 6
	writable
	tell "both nodes of one of three zones are killed: puts to all shards are taken again"
	begin
	for n in 3 6; do start "$n" --join 10.0.0.1:7072; done
	ready 3 6
	until_true 120 whole
	tell "they are started again, and nobody is behind"
	verified
}

drill_majority() {
	found 3
	fill
	checked
	lose 2 3
	sleep 5
	begin
	for n in 2 3; do start "$n" --join 10.0.0.1:7072; done
	writable
	tell "two of three were down and are started again: puts to all shards are taken again"
	verified

	lose 2 3
	rm -rf "$dir/2" "$dir/3"
	kill "${process[1]}"
	wait "${process[1]}" || true
	begin
	runnel cluster recover --data-dir "$dir/1" --unsafe --yes >/dev/null
	start 1
	writable
	tell "the disks of two of three are gone: the one that is left takes puts"
	begin
	for n in 2 3; do start "$n" --join 10.0.0.1:7072; done
	ready 2 3
	until_true 120 whole
	tell "two empty nodes have joined it and have everything"
}

drill_disk() {
	mkdir "$dir/disk"
	mount -t tmpfs -o size=2G tmpfs "$dir/disk"
	mkdir "$dir/disk/data"
	ln -s disk/data "$dir/3"
	found 3
	fill
	checked
	spare() { curl -sf http://10.0.0.3:7071/metrics | awk '$1 == "runnel_store_spare_bytes" && $2 '"$1"' 0 {found = 1} END {exit !found}'; }
	begin
	fallocate -l "$(($(df --output=avail -B1 "$dir/disk" | tail -n 1) - (64 << 20)))" "$dir/disk/other"
	until_true 60 spare "<="
	writable
	tell "something else fills the disk of a node: puts to all shards are taken, by the others"
	begin
	rm "$dir/disk/other"
	until_true 60 spare '>'
	until_true 60 whole
	tell "there is space again: the node takes part by itself"
	verified
}

drill_certificate() {
	local n join at
	runnel cert cluster 10.0.0.1 10.0.0.2 10.0.0.3 --cert-dir "$dir/certs" >/dev/null
	runnel cert client ann --cert-dir "$dir/certs" >/dev/null
	export RUNNEL_TLS_CA=$dir/certs/ca.crt
	join=$(seq -s, -f '10.0.0.%g:7072' 3)
	secure() {
		at=$dir/certs/node-10.0.0.$1
		start "$1" --join "$join" --bootstrap-expect 3 --peer-ca "$dir/certs/node-ca.crt" --peer-cert "$at.crt" --peer-key "$at.key" \
			--grpc-tls-cert "${at/node-10/server-10}.crt" --grpc-tls-key "${at/node-10/server-10}.key" --grpc-tls-client-ca "$dir/certs/ca.crt"
	}
	for n in 1 2 3; do secure "$n"; done
	ready 1 2 3
	export RUNNEL_TLS_CERT=$dir/certs/client-ann.crt RUNNEL_TLS_KEY=$dir/certs/client-ann.key
	fill
	checked
	expire "$dir/certs/node-10.0.0.3" "$dir/certs/node-ca"
	begin
	lose 3 # its connections break
	secure 3
	writable
	tell "the certificate of a node has expired and its connections broke: puts to all shards are taken, by the others"
	if curl -sf http://10.0.0.3:7071/readyz >/dev/null; then
		echo "a node with an expired certificate serves" >&2
		return 1
	fi
	begin
	runnel cert cluster 10.0.0.1 10.0.0.2 10.0.0.3 --cert-dir "$dir/certs" | grep -q renewed
	ready 3
	until_true 60 whole
	tell "it is renewed: the node takes part by itself"
	verified
}

# expire replaces a certificate by one that was good until yesterday.
expire() {
	mkdir "$dir/ca"
	touch "$dir/ca/index"
	printf '[ca]\ndefault_ca=it\n[it]\ndatabase=%s/ca/index\nnew_certs_dir=%s/ca\ndefault_md=sha256\npolicy=any\nrand_serial=yes\ncopy_extensions=copyall\n[any]\ncommonName=supplied\norganizationName=optional\n' \
		"$dir" "$dir" >"$dir/ca/conf"
	openssl x509 -x509toreq -copy_extensions copyall -in "$1.crt" -signkey "$1.key" -out "$dir/ca/request" 2>/dev/null
	openssl ca -batch -notext -config "$dir/ca/conf" -cert "$2.crt" -keyfile "$2.key" -in "$dir/ca/request" -out "$1.crt" \
		-startdate "$(date -u -d '-2 days' +%Y%m%d%H%M%SZ)" -enddate "$(date -u -d '-1 day' +%Y%m%d%H%M%SZ)" 2>"$dir/ca.log"
}

drill_backup() {
	found 3
	fill
	runnel stream create numbers >/dev/null
	seq 100000 | runnel put numbers --random-key >/dev/null
	begin
	runnel backup "$dir/backups" >/dev/null
	tell "a backup is taken"
	lose 1 2 3
	rm -rf "$dir"/[123]
	begin
	runnel restore "$dir/backups" --data-dir "$dir/1" >/dev/null
	start 1 --bootstrap-expect 1
	writable
	tell "all disks are gone: a node with the backup takes puts"
	begin
	for n in 2 3; do start "$n" --join 10.0.0.1:7072; done
	ready 2 3
	until_true 120 whole
	tell "two empty nodes have joined it and have everything"
	runnel tail numbers --from horizon --no-follow | sort -n | cmp - <(seq 100000)
	echo "$drill       every record that was put before the backup is there"
}

ip link set lo up
for n in 1 2 3 4 5 6; do ip address add "10.0.0.$n/32" dev lo; done
"drill_$drill"
