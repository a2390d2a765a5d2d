#!/usr/bin/env bash
# Terraform's AWS provider against the node at RUNNEL_ENDPOINTS, driven by OpenTofu: what was applied must
# need no change when it is planned again. First the .tf files, then the snippet in docs/start/migrating.md.
# Usage: run.sh <folder with bin/tofu and plugins/>
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
programs=$(realpath "$1")
tofu() { "$programs/bin/tofu" "$@"; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp "$here"/*.tf "$work"
cd "$work"
export TF_CLI_CONFIG_FILE=/dev/null TF_IN_AUTOMATION=1 TF_INPUT=0 CHECKPOINT_DISABLE=1 TF_VAR_endpoint=${RUNNEL_ENDPOINTS%%,*}
export AWS_ENDPOINT_URL=$TF_VAR_endpoint AWS_EC2_METADATA_DISABLED=true

tofu init -no-color -plugin-dir="$programs/plugins" >init.log || { cat init.log; exit 1; }

apply() { # and plan again
	echo "terraform: apply $*"
	tofu apply -parallelism=20 -no-color -auto-approve >apply.log 2>&1 || { cat apply.log; exit 1; }
	tofu plan -no-color -detailed-exitcode >plan.log 2>&1 || { cat plan.log; echo "terraform: the second plan is not empty" >&2; exit 1; }
}
settle() { # applies with the given settings
	local setting
	for setting in "$@"; do export "TF_VAR_$setting"; done
	apply "$@"
	[ "$(tofu output -raw open_shards) $(tofu output -raw record_kib)" = "$TF_VAR_shards $TF_VAR_record_kib" ]
}
settle shards=2 retention=24 'metrics=[]' encryption=NONE team=a record_kib=1024
settle shards=4 retention=48 'metrics=["IncomingBytes","OutgoingRecords"]' encryption=KMS team=b record_kib=2048
tofu destroy -no-color -auto-approve >destroy.log 2>&1 || { cat destroy.log; exit 1; }

rm analytics.tf delivery.tf queries.tf storage.tf
# shellcheck disable=SC2016 # the backticks are Markdown's
sed -n '/^```terraform$/,/^```$/{/^```/!p;}' "$here/../../../docs/start/migrating.md" | sed "s|http://127.0.0.1:4567|$TF_VAR_endpoint|" >main.tf
grep -qF "$TF_VAR_endpoint" main.tf || { echo "terraform: docs/start/migrating.md has no snippet with the address of a node" >&2; exit 1; }
apply "the snippet in docs/start/migrating.md"
[ "$(tofu state list)" = aws_kinesis_stream.payments ]
echo "terraform: every second plan was empty"
