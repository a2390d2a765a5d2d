#!/usr/bin/env bash
# Runs systemd as on a machine of its own, for tests. A host's root is an overlay on this machine's root, and all that
# it writes is in DIR. It has its own processes and mounts, and a network with only loopback. Needs root and Debian.
#
# Usage: host.sh start DIR            boots a host in the new folder DIR
#        host.sh run DIR COMMAND...   runs a command there, as root
#        host.sh pid DIR              prints the process ID of its systemd; its files are in /proc/PID/root
#        host.sh destroy DIR          kills its processes at once, and deletes its disk
set -euo pipefail
PATH=$PATH:/usr/sbin
dir=$(realpath -m "$2")
root=$dir/root
cgroup=runnel-host-$(cksum <<<"$dir" | cut -d ' ' -f 1)

pid() { pgrep -P "$(cat "$dir/pid")"; }

run() { exec nsenter --target "$(pid)" --all --root --wd env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root "$@"; }

until_done() { # COMMAND..., for a minute
	for _ in $(seq 300); do ("$@") >/dev/null 2>&1 && return || sleep 0.2; done
	("$@")
}

start() {
	mkdir "$dir"
	mkdir "$dir"/{upper,work,root,cgroup}
	setsid unshare --mount "$0" boot "$dir" </dev/null >"$dir/log" 2>&1 &
	until_done run systemctl is-active nothing.target || { cat "$dir/log" >&2 && false; }
}

# boot runs in a mount namespace that ends with the host.
boot() {
	echo $$ >"$dir/pid"
	mount -t cgroup2 cgroup "$dir/cgroup"
	mkdir "$dir/cgroup/$cgroup"
	mount -t overlay -o "lowerdir=/,upperdir=$dir/upper,workdir=$dir/work" root "$root"
	mount -t tmpfs run "$root/run"
	mount -t tmpfs tmp "$root/tmp"
	mount --rbind /dev "$root/dev"
	mkdir -p "$root"/run/systemd/{system,system.conf.d}
	echo '[Unit]' >"$root/run/systemd/system/nothing.target"
	printf '[Manager]\nDefaultEnvironment=AWS_EC2_METADATA_DISABLED=true AWS_ACCESS_KEY_ID=any AWS_SECRET_ACCESS_KEY=any\n' \
		>"$root/run/systemd/system.conf.d/aws.conf"
	rm -f "$root/var/lib/man-db/auto-update" # else all manual pages are indexed anew

	# The kernel's settings are this machine's too, so they are read-only. Only those of the network are the host's own.
	echo 0 >"$dir/cgroup/$cgroup/cgroup.procs"
	exec unshare --mount --cgroup --pid --net --uts --ipc --fork --kill-child sh -ec '
		mount -t proc proc "$1/proc"
		mount --bind "$1/proc/sys" "$1/proc/sys"
		mount --bind "$1/proc/sys/net" "$1/proc/sys/net"
		mount -o remount,bind,ro "$1/proc/sys"
		mount -t sysfs -o ro sys "$1/sys"
		mount -t cgroup2 cgroup "$1/sys/fs/cgroup"
		ip link set lo up
		cd "$1" && mkdir .old && pivot_root . .old && umount --lazy /.old # under chroot, the kernel forbids user namespaces
		exec env -i container=other PATH=/usr/sbin:/usr/bin:/sbin:/bin /lib/systemd/systemd --unit nothing.target' sh "$root"
}

destroy() {
	[ -e "$dir/pid" ] || return 0
	local init
	if grep -qs "/$cgroup$" "/proc/$(cat "$dir/pid")/cgroup" && init=$(pid); then kill -9 "$init"; fi
	# The processes take a moment to end, and their cgroups cannot be removed before.
	until_done unshare --mount sh -ec 'mount -t cgroup2 cgroup "$1" && { [ ! -e "$1/$2" ] || find "$1/$2" -depth -type d -delete; }' \
		sh "$dir/cgroup" "$cgroup"
	rm -rf --one-file-system "$dir"
}

case $1 in
start | boot | run | pid | destroy) "$1" "${@:3}" ;;
*) echo "$0: unknown command $1; use start, run, pid or destroy" >&2 && exit 2 ;;
esac
