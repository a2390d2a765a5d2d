#!/usr/bin/env bash
# Runs the suites under test/real that are written in Python. Each needs its install.sh and `make build`.
# Usage: test/real/pytest.sh SUITE...
#
# RUNNEL_BINARY selects a program other than bin/runnel, and PYTEST_ADDOPTS="-k NAME" selects tests.
set -euo pipefail
cd "$(dirname "$0")/../.."
RUNNEL=$(realpath "${RUNNEL_BINARY:-bin/runnel}")
export RUNNEL PYTHONPATH=$PWD/test/clients:$PWD/test/real TZ=UTC

# The machine's own AWS set-up must not reach the clients.
unset "${!AWS_@}"
export AWS_CONFIG_FILE=/dev/null AWS_SHARED_CREDENTIALS_FILE=/dev/null AWS_EC2_METADATA_DISABLED=true
export NO_PROXY=127.0.0.0/8,127.0.0.1,127.0.0.2,127.0.0.3,localhost
export no_proxy=$NO_PROXY

status=0
for suite; do
	programs=$PWD/bin/real/$suite-python/bin
	if [ ! -d "$programs" ]; then
		echo "$suite is not installed: run test/real/$suite/install.sh" >&2
		exit 1
	fi
	PATH=$programs:$PATH .ci/isolated python -m pytest -q -p no:cacheprovider --confcutdir test/real "test/real/$suite" || status=1
done
exit $status
