#!/usr/bin/env bash
# Installs OpenTofu and Terraform's AWS provider under bin/real/terraform, in the versions that
# test/clients pins. Needs micromamba.
set -euo pipefail
cd "$(dirname "$0")/../../.."
to=bin/real/terraform
pins=$(grep -v awscli test/clients/programs.yaml)
[ "$pins" = "$(cat "$to/programs.yaml" 2>/dev/null)" ] && exit 0
if ! command -v micromamba >/dev/null; then
	echo "terraform: micromamba is missing; it installs OpenTofu and Terraform's AWS provider" >&2
	exit 1
fi
rm -rf "$to"
mkdir -p bin/real
echo "$pins" >"$to.yaml"
micromamba create -y -q -p "$PWD/$to" -f "$to.yaml"
# OpenTofu looks for providers without a host under its own.
cp -rl "$to/plugins/registry.terraform.io" "$to/plugins/registry.opentofu.org"
mv "$to.yaml" "$to/programs.yaml"
