#!/usr/bin/env bash
# Links jq 1.6 as bin/real/jq. Debian 12 has that version, and it is installed if jq is missing.
set -euo pipefail
cd "$(dirname "$0")/../../.."

if ! command -v jq >/dev/null; then
	apt-get update -q && apt-get install -qy --no-install-recommends jq
fi
if [ "$(jq --version)" != jq-1.6 ]; then
	echo "this test needs jq-1.6 first in PATH, not $(jq --version)" >&2
	exit 1
fi
mkdir -p bin/real
ln -sf "$(command -v jq)" bin/real/jq
