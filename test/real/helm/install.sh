#!/usr/bin/env bash
# Installs Helm and a Kubernetes control plane from conda-forge into bin/real/helm. Needs micromamba.
set -euo pipefail
cd "$(dirname "$0")"
into=$(realpath -m ../../../bin/real/helm)

cmp -s install.sh "$into/install.sh" && exit
command -v micromamba >/dev/null || { echo "$0 needs micromamba" >&2; exit 1; }
rm -rf "$into"
micromamba create -q -y -p "$into" -c conda-forge kubernetes-helm=4.2.0 kubernetes-server=1.34.3 kubernetes-client=1.34.3 etcd=3.4.16
cp install.sh "$into"
