#!/usr/bin/env bash
# Builds the function into bin/real/lambda, which the test passes to --functions.
set -euo pipefail
cd "$(dirname "$0")/function"
CGO_ENABLED=0 go build -o ../../../../bin/real/lambda/describe/bootstrap .
