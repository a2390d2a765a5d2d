#!/usr/bin/env bash
# Sets up the cluster that the manual describes, on hosts in namespaces of their own, and tests it.
# Needs root, Debian, install.sh and 15 GB of disk.
#
# Usage: test/production/run.sh FILE.deb [PYTEST-ARGUMENT...]     such as -k scenario
#
# SUITE_ADDOPTS holds arguments for the pytest suites that the stages run.
# With RUNNEL_PRODUCTION_KEEP=DIR, the hosts stay up in DIR and the next run uses them. That run first upgrades the nodes if
# the package has changed. "run.sh --down" then destroys them. Most stages can run only once on a cluster.
set -euo pipefail
root=$(realpath "$(dirname "$0")/../..")
host=$root/deploy/package/host.sh
keep=${RUNNEL_PRODUCTION_KEEP:-}

down() {
	for dir in "$state"/hosts/*/; do "$host" destroy "$dir"; done
	rm -rf --one-file-system "$state"
}

if [[ ${1-} == --down && -d $keep/hosts ]]; then
	state=$keep
	down
	exit
elif [ ! -f "${1-}" ]; then
	echo "$0: name a Debian package, or pass --down with the folder of running hosts in RUNNEL_PRODUCTION_KEEP" >&2
	exit 2
fi
package=$(realpath "$1")
state=$(realpath -m "${keep:-$(mktemp -du)}")
[ -d "$state/hosts" ] || mkdir -m 0700 "$state" "$state/hosts"
[ -n "$keep" ] || trap down EXIT
trap 'exit 130' INT TERM
[ -d "$state/hosts/services" ] || "$host" start "$state/hosts/services"
dpkg --extract "$package" "$state/package" # the operator's machine uses the same release

# The clients get none of this machine's AWS or Runnel settings, and no network but that of the hosts.
unset "${!AWS_@}" "${!RUNNEL_@}" {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY
export AWS_CONFIG_FILE=/dev/null AWS_SHARED_CREDENTIALS_FILE=/dev/null AWS_EC2_METADATA_DISABLED=true PYTHONDONTWRITEBYTECODE=1
export PRODUCTION_STATE=$state PRODUCTION_PACKAGE=$package PATH=$state/package/usr/bin:$PATH:/usr/sbin
cd "$root"
nsenter --net --target "$("$host" pid "$state/hosts/services")" \
	bin/clients/python/bin/python -m pytest -v --tb=short --durations=0 --durations-min=5 -p no:cacheprovider test/production "${@:2}"
