#!/usr/bin/env bash
# Installs test/real/SUITE/requirements.txt into the virtual environment bin/real/SUITE-python.
# Usage: test/real/virtualenv.sh SUITE
set -euo pipefail
cd "$(dirname "$0")/../.."
pins=test/real/$1/requirements.txt to=bin/real/$1-python

cmp -s "$pins" "$to/requirements.txt" && exit
echo "$1: installing $pins"
python3 -m venv "$to"
"$to/bin/python" -m pip install -q --disable-pip-version-check -r "$pins"
cp "$pins" "$to"
