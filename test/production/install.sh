#!/usr/bin/env bash
# Downloads what the hosts of run.sh install, into bin/production, and installs the clients that run against them.
set -euo pipefail
cd "$(dirname "$0")/../.."
to=$PWD/bin/production

missing=()
need() { command -v "$1" >/dev/null || missing+=("${@:2}"); }
need systemctl systemd
need pgrep procps
need ip iproute2
need chattr e2fsprogs
need curl curl
need ssh-keygen openssh-client
need ffmpeg ffmpeg
/usr/bin/python3 -c 'import ensurepip, pip' 2>/dev/null || missing+=(python3-venv python3-pip)
if [ ${#missing[@]} -gt 0 ] || [ ! -d "$to/debs/sudo" ]; then
	apt-get update -q
	apt-get install -qy --no-install-recommends "${missing[@]}"
fi
# Only the hosts need these, and most would start their services if they were installed on this machine.
for package in etcd-server etcd-client haproxy openssh-server sudo; do
	mkdir -p "$to/debs/$package/partial"
	compgen -G "$to/debs/$package/*.deb" >/dev/null ||
		apt-get install -qqy --download-only --reinstall --no-install-recommends -o "Dir::Cache::archives=$to/debs/$package" "$package"
done
test/production/seaweedfs.sh

test/clients/install.sh python go js java
test/deploy/install.sh
test/real/spark/install.sh # also PostgreSQL, and hadoop-aws in Maven's local repository

# The hosts reach no registry, so the test serves this folder as their mirror.
pins=test/real/spark/requirements.txt
if ! cmp -s "$pins" "$to/mirror/requirements.txt"; then
	rm -rf "$to/mirror"
	/usr/bin/python3 -m venv "$to/pip"
	"$to/pip/bin/pip" wheel -q --disable-pip-version-check --use-pep517 --wheel-dir "$to/mirror/wheels" -r "$pins"
	ln -s "$HOME/.m2/repository" "$to/mirror/maven"
	cp "$pins" "$to/mirror"
fi
# The tests of served buckets start nodes of their own, outside the hosts.
"$to/pip/bin/pip" install -q --disable-pip-version-check --no-index --find-links "$to/mirror/wheels" --upgrade duckdb-cli

# The user of test_deploy_page.py installs what Getting started names.
if [ ! -d "$to/aws-wheels" ]; then
	"$to/pip/bin/pip" download -q --disable-pip-version-check --dest "$to/aws-wheels.partial" boto3 awscli
	mv "$to/aws-wheels.partial" "$to/aws-wheels"
fi

# The hosts install the JavaScript SDKs from this cache of npm.
if [ ! -d "$to/sdk" ]; then
	XDG_DATA_HOME=$to/sdk.partial npm_config_cache=$to/npm-cache go run ./cmd/runnel function install-sdk
	mv "$to/sdk.partial" "$to/sdk"
fi
