#!/usr/bin/env bash
# Installs the Debian package where systemd runs as on a machine of its own: the node is started by its unit, takes
# records and a backup, and the package is removed again.
#
# It needs root and a Debian. All that it changes lies in memory over the root of this machine, and ends with it.
#
# Usage: deploy/package/test.sh FILE.deb
set -euo pipefail

need() { # COMMAND PACKAGE
	command -v "$1" >/dev/null || { apt-get update -q && apt-get install -qy --no-install-recommends "$2"; }
}

if [ "${1-}" != --inside ]; then
	need systemctl systemd
	need man man-db
	need pgrep procps
	need /usr/bin/python3 python3
	exec unshare --mount "$0" --inside "$1" # the mounts end with this script
fi

on() { # that machine: COMMAND...
	nsenter --target "$(pgrep -P "$outer")" --all --root --wd env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root "$@"
}
until_done() { # COMMAND..., for half a minute
	for _ in $(seq 30); do "$@" >/dev/null 2>&1 && return || sleep 1; done
	"$@"
}

dir=$(mktemp -d) outer=''
root=$dir/root cgroup=$dir/cgroup/runnel-package
finish() {
	status=$?
	trap - EXIT
	[ "$status" = 0 ] || on journalctl --no-pager --lines 50 >&2 || true
	[ -z "$outer" ] || kill -9 "$outer" || true
	wait 2>/dev/null # which tells that it was killed
	until_done find "$cgroup" -depth -type d -delete || true # its processes take a moment to end
	umount --recursive --lazy "$dir"/* || true
	rm -rf --one-file-system "$dir"
	exit "$status"
}
trap finish EXIT
trap 'exit 130' INT TERM

mkdir "$dir/over" "$dir/cgroup" "$root"
mount -t cgroup2 cgroup "$dir/cgroup"
mkdir -p "$cgroup"
mount -t tmpfs over "$dir/over"
mkdir "$dir/over/upper" "$dir/over/work"
mount -t overlay -o "lowerdir=/,upperdir=$dir/over/upper,workdir=$dir/over/work" root "$root"
mount -t tmpfs run "$root/run"
mount -t tmpfs tmp "$root/tmp"
mount --rbind /dev "$root/dev"
mkdir -p "$root/run/systemd/system"
echo '[Unit]' >"$root/run/systemd/system/nothing.target"
cp "$2" "$root/run/runnel.deb"
python3 -m venv "$dir/over/python"
"$dir/over/python/bin/pip" install -q --disable-pip-version-check --only-binary :all: --target "$dir/over/wheel" duckdb-cli==2.0.1
install "$dir/over/wheel/duckdb_cli/duckdb" "$root/usr/local/bin/duckdb"
rm -f "$root/var/lib/man-db/auto-update" # else all manual pages are indexed anew

# The kernel's settings can only be read there: they are this machine's, too.
(
	echo 0 >"$cgroup/cgroup.procs"
	exec unshare --mount --cgroup --pid --net --uts --ipc --fork --kill-child sh -ec '
		mount -t proc proc "$1/proc"
		mount --bind "$1/proc/sys" "$1/proc/sys"
		mount -o remount,bind,ro "$1/proc/sys"
		mount -t sysfs -o ro sys "$1/sys"
		mount -t cgroup2 cgroup "$1/sys/fs/cgroup"
		ip link set lo up
		cd "$1" && mkdir .old && pivot_root . .old && umount --lazy /.old # under chroot, the kernel forbids user namespaces
		exec env -i container=other PATH=/usr/sbin:/usr/bin:/sbin:/bin /lib/systemd/systemd --unit nothing.target' sh "$root"
) &
outer=$!

until_done on systemctl is-active nothing.target
on dpkg --path-include='/usr/share/man/*' --path-include='/usr/share/doc/*' --install /run/runnel.deb # images of containers leave them out
on systemd-analyze verify /lib/systemd/system/runnel.service /lib/systemd/system/runnel-backup.service /lib/systemd/system/runnel-backup.timer
on sh -c 'echo function-uploads = on >>/etc/runnel/runnel.conf'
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
on mkdir /etc/systemd/system/runnel.service.d
printf '[Service]\nRestrictNamespaces=yes\n' | on tee /etc/systemd/system/runnel.service.d/strict.conf >/dev/null
on systemctl daemon-reload
on systemctl restart runnel
until_done on runnel health
on runnel function invoke increment 41 | grep -x 42
{ on runnel function invoke paths 2>&1 || true; } | grep LAMBDA_TASK_ROOT
{ on runnel doctor --endpoint 127.0.0.1:7070 || true; } | grep 'have no /tmp'

on install -d -o runnel /srv/backups
on sed -i 's|^#BACKUP_TO=.*|BACKUP_TO=/srv/backups|' /etc/runnel/backup.conf
on systemctl enable --now runnel-backup.timer
on systemctl start runnel-backup
on runnel backup verify /srv/backups

on env MANWIDTH=2000 man runnel | grep -q 'runnel-server(1)'
on dpkg --remove runnel
! on systemctl is-active --quiet runnel || exit 1
on test -d /var/lib/runnel -a ! -e /usr/bin/runnel
echo "--- the package was installed, used and removed in $SECONDS s"
