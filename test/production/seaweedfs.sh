#!/usr/bin/env bash
# Compiles the SeaweedFS that the recipe is tested with, into bin/production/seaweedfs/bin.
set -euo pipefail
to=$(realpath -m "$(dirname "$0")/../../bin/production")

# The release on conda-forge is too old for the recipe. This commit has the version number 4.53.
seaweedfs=github.com/seaweedfs/seaweedfs@v0.0.0-20261109003541-7506e5f91cd6
if [ "$(cat "$to/seaweedfs/module" 2>/dev/null)" != $seaweedfs ]; then
	GOFLAGS='' go -C / mod download $seaweedfs
	GOFLAGS=-trimpath CGO_ENABLED=0 go -C "$(go env GOMODCACHE)/$seaweedfs" build -o "$to/seaweedfs/bin/weed" ./weed
	echo $seaweedfs >"$to/seaweedfs/module"
fi
