#!/usr/bin/env bash
# Installs the Debian package where systemd runs as on a machine of its own: the node is started by its unit, takes
# records and a backup, delivers and mirrors, is restarted after failures, and the package is removed again.
#
# It needs root and a Debian. All that it changes lies in an overlay on the root of this machine, and ends with it.
#
# Usage: deploy/package/test.sh FILE.deb
set -euo pipefail

need() { # COMMAND PACKAGE
	command -v "$1" >/dev/null || { apt-get update -q && apt-get install -qy --no-install-recommends "$2"; }
}

need systemctl systemd
need man man-db
need pgrep procps
need /usr/bin/python3 python3

host=$(dirname "$0")/host.sh
on() { "$host" run "$dir/host" "$@"; }
until_done() { # COMMAND..., for half a minute
	for _ in $(seq 30); do "$@" >/dev/null 2>&1 && return || sleep 1; done
	"$@"
}
prints() { # PATTERN COMMAND..., whatever its exit code
	{ on "${@:2}" 2>&1 || true; } | grep -- "$1"
}
override() { # UNIT SECTION SETTING...; replaces the unit's previous override
	on mkdir -p "/etc/systemd/system/$1.d"
	printf '%s\n' "[$2]" "${@:3}" | on tee "/etc/systemd/system/$1.d/test.conf" >/dev/null
	on systemctl daemon-reload
}
configure() { # SETTING...
	printf '%s\n' "$@" | on tee -a /etc/runnel/runnel.conf >/dev/null
}
restart() { # with the count of starts at zero
	on systemctl stop runnel
	on systemctl reset-failed
	on systemctl start runnel
}
node_has() { # PROPERTY=VALUE
	[ "$(on systemctl show --property "${1%=*}" runnel)" = "$1" ]
}

dir=$(mktemp -d)
finish() {
	status=$?
	trap - EXIT
	[ "$status" = 0 ] || on journalctl --no-pager --lines 50 >&2 || true
	"$host" destroy "$dir/host" || true
	rm -rf --one-file-system "$dir"
	exit "$status"
}
trap finish EXIT
trap 'exit 130' INT TERM

"$host" start "$dir/host"
root=/proc/$("$host" pid "$dir/host")/root
cp "$1" "$root/run/runnel.deb"
python3 -m venv "$dir/python"
"$dir/python/bin/pip" install -q --disable-pip-version-check --only-binary :all: --target "$dir/wheel" duckdb-cli==2.0.1
install "$dir/wheel/duckdb_cli/duckdb" "$root/usr/local/bin/duckdb"

on dpkg --path-include='/usr/share/man/*' --path-include='/usr/share/doc/*' --install /run/runnel.deb # images of containers leave them out
on systemd-analyze verify /lib/systemd/system/runnel.service /lib/systemd/system/runnel-{backup,retry}.{service,timer}
configure 'function-uploads = on'
on systemctl enable --now runnel
until_done on runnel health
on runnel stream create orders
seq 1000 | on runnel put orders --random-key
on runnel tail orders --from horizon --no-follow | sort -n | cmp - <(seq 1000)
[ "$(on ps -o user= -C runnel)" = runnel ]
# The unit's restrictions must let the node confine DuckDB, and lower its priority after half a second.
on runnel query --stream orders --output csv 'SELECT count(*) FROM orders WHERE (SELECT max(hash(range)) FROM range(400000000)) > 0' | grep -w 1000
# They must also let it confine a function, and recognize the function's connections.
echo 'def handler(event, context): return event + 1' | on tee /run/increment.py >/dev/null
on runnel function deploy increment /run/increment.py --timeout 60s
on runnel function invoke increment 41 | grep -x 42
# The function has Lambda's paths, and none of the capabilities that were needed to set them up.
on tee /run/paths.py >/dev/null <<'END'
import ctypes, shutil
def handler(event, context):
    sets = (ctypes.c_uint32 * 6)()
    assert ctypes.CDLL(None).capget((ctypes.c_uint32 * 2)(0x20080522, 0), sets) == 0 and not any(sets)
    return shutil.copy("/var/task/paths.py", "/tmp")
END
on runnel function deploy paths /run/paths.py --timeout 60s
on runnel function invoke paths | grep -x '"/tmp/paths.py"'
# Where namespaces are forbidden, functions still run, and the node says what they lack.
override runnel.service Service RestrictNamespaces=yes
restart
until_done on runnel health
on runnel function invoke increment 41 | grep -x 42
prints LAMBDA_TASK_ROOT runnel function invoke paths
prints 'have no /tmp' runnel doctor --endpoint 127.0.0.1:7070

on install -d -o runnel /srv/backups
on sed -i 's|^#BACKUP_TO=.*|BACKUP_TO=/srv/backups|' /etc/runnel/backup.conf
on systemctl enable --now runnel-backup.timer
on systemctl start runnel-backup
on runnel backup verify /srv/backups

echo "--- delivery and a mirror"
# The route keeps this address inside the namespace. No interface has it, so the node takes it for another machine's.
remote=192.0.2.7
on ip route add local $remote dev lo
on env -C /run runnel cert ca
on env -C /run runnel cert server endpoint --hosts $remote
on install -m 0644 /run/certs/ca.crt /etc/runnel/ca.crt
configure 'delivery-ca = /etc/runnel/ca.crt'
on tee /run/endpoint.py >/dev/null <<END
import base64, http.server, json, ssl
class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        with open("/run/delivered", "ab") as file:
            file.writelines(base64.b64decode(record["data"]) for record in request.pop("records"))
        body = json.dumps(request).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)
server, tls = http.server.HTTPServer(("$remote", 443), Handler), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain("/run/certs/server-endpoint.crt", "/run/certs/server-endpoint.key")
server.socket = tls.wrap_socket(server.socket, server_side=True)
server.serve_forever()
END
on systemd-run --unit endpoint python3 /run/endpoint.py
on systemd-run --unit source runnel dev --data-dir /srv/source --http $remote:4600 --grpc 127.0.0.1:7100 --admin 127.0.0.1:7300
until_done on runnel health --admin 127.0.0.1:7300
on runnel stream create clicks --endpoint 127.0.0.1:7100
echo mirrored | on runnel put clicks --random-key --endpoint 127.0.0.1:7100
mirror=(runnel mirror create copy --from "http://$remote:4600" --stream clicks)
# Under a unit without AF_NETLINK, both name the remedy.
override runnel.service Service RestrictAddressFamilies=~AF_NETLINK
restart
until_done on runnel health
on runnel delivery create out --destination - <<END
{"HttpEndpointDestinationConfiguration": {
  "EndpointConfiguration": {"Url": "https://$remote/"}, "BufferingHints": {"SizeInMBs": 1, "IntervalInSeconds": 0},
  "S3Configuration": {"RoleARN": "arn:aws:iam::000000000000:role/any", "BucketARN": "arn:aws:s3:::failed"}}}
END
echo delivered | on runnel delivery put out
until_done prints 'add AF_NETLINK' runnel delivery status out
prints 'add AF_NETLINK' "${mirror[@]}"
override runnel.service Service
restart
until_done on runnel health
on "${mirror[@]}"
until_done prints '^mirrored$' runnel tail clicks --from horizon --no-follow
until_done on grep -x delivered /run/delivered
on systemctl stop endpoint source

echo "--- the clock's state can be read"
# glibc's adjtimex makes another system call than Go's. A zeroed argument changes nothing.
on tee /run/clock.py >/dev/null <<'END'
import ctypes, platform
adjtimex = {"x86_64": 159, "aarch64": 171}[platform.machine()]
assert ctypes.CDLL(None).syscall(adjtimex, ctypes.create_string_buffer(256)) >= 0
END
override runnel.service Service 'ExecStartPre=/usr/bin/python3 /run/clock.py'
restart
override runnel.service Service
until_done on runnel health

echo "--- a crash is followed by a restart"
on systemctl kill --kill-who main --signal QUIT runnel # Go ends the process as it does after a panic
until_done node_has NRestarts=1
until_done on runnel health

flip_manifests() { # a second call undoes the damage
	on python3 - <<'END'
import glob
for name in glob.glob("/var/lib/runnel/store/MANIFEST-*"):
    with open(name, "r+b") as file:
        byte = file.read(1)[0]
        file.seek(0)
        file.write(bytes([byte ^ 255]))
END
}
corrupt_exits() { # -eq|-ge COUNT, since the installation
	[ "$(on journalctl --unit runnel | grep -c 'code=exited, status=7')" "$@" ]
}
no_retry_is_due() { ! on systemctl is-active --quiet runnel-retry.timer; }

echo "--- restarts are limited"
on systemctl stop runnel
flip_manifests # a single node cannot repair this
restart
sleep 45 # these starts have the shipped timing
until_done node_has ActiveState=failed
sleep 6 # longer than RestartSec
corrupt_exits -eq 10
on systemctl is-active runnel-retry.timer
on systemctl stop runnel
until_done no_retry_is_due

echo "--- the node is tried again until the cause has passed"
override runnel.service Service RestartSec=0
override runnel-retry.timer Timer OnActiveSec= OnActiveSec=5
restart
until_done corrupt_exits -ge 20
until_done corrupt_exits -ge 30
flip_manifests
until_done on runnel health
on runnel tail orders --from horizon --no-follow | sort -n | cmp - <(seq 1000)

echo "--- invalid configuration is left to the operator"
configure 'no-such-setting = 1'
restart
until_done node_has ActiveState=failed
node_has ExecMainStatus=2
node_has NRestarts=0
failed=$(on systemctl show --property ExecMainPID runnel)
until_done no_retry_is_due
on systemctl start runnel-retry.service # waits for the attempt that the timer began
node_has "$failed"

echo "--- a damaged member of a cluster is restarted and repaired"
override runnel.service Service
on find /var/lib/runnel /etc/runnel/runnel.conf ! -path /var/lib/runnel -delete
peers=127.0.0.1:7072,127.0.0.1:7201,127.0.0.1:7202
configure 'data-dir = /var/lib/runnel' "join = $peers" 'bootstrap-expect = 3'
for n in 1 2; do
	on systemd-run --unit peer$n runnel server --data-dir /srv/peer$n --join $peers --bootstrap-expect 3 \
		--http 127.0.0.1:460$n --grpc 127.0.0.1:710$n --peer 127.0.0.1:720$n --admin 127.0.0.1:730$n
done
restart
until_done on runnel health
on runnel stream create orders
seq 1000 | on runnel put orders --random-key
until_done on runnel cluster verify
damaged=$(date +%s)
flip_manifests
on timeout 120 runnel cluster verify --endpoint 127.0.0.1:7101
until_done prints 'status=7' journalctl --unit runnel --since "@$damaged"
until_done on runnel health
on systemctl stop peer2 # the quorum now depends on the repaired node
seq 1001 2000 | on runnel put orders --random-key
on runnel tail orders --from horizon --no-follow | sort -nu | cmp - <(seq 2000)
on systemctl stop peer1

on env MANWIDTH=2000 man runnel | grep -q 'runnel-server(1)'
on dpkg --remove runnel
! on systemctl is-active --quiet runnel || exit 1
on test -d /var/lib/runnel -a ! -e /usr/bin/runnel
echo "--- the package was installed, used and removed in $SECONDS s"
