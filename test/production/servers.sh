# shellcheck shell=bash disable=SC2034,SC2154
# Makes an example use the cluster and its PostgreSQL; see replace_servers in examples/common.sh.
# EXAMPLE_ENV names the file that `runnel env create` has written.

need() { :; } # the nodes have their programs already

start_postgres() {
	PGPASSWORD=$(cat "$PRODUCTION_STATE/warehouse-password")
	export PGHOST=10.0.0.10 PGPORT=5432 PGUSER=sensors PGPASSWORD PGDATABASE=postgres
}

# start_node REGION [FLAG...] deploys the templates of --init with the AWS CLI. The cluster already has the other settings.
start_node() {
	local parameters=${RUNNEL_STACK_PARAMETERS:-} templates='' template bucket=code-$RANDOM$RANDOM
	[[ ! " $* " =~ \ --init\ ([^ ]+) ]] || templates=${BASH_REMATCH[1]}
	# shellcheck disable=SC1090
	source "$EXAMPLE_ENV"
	export AWS_REGION=$1 AWS_DEFAULT_REGION=$1 RUNNEL_REGION=$1
	for template in ${templates//,/ }; do
		aws s3api head-bucket --bucket $bucket &>/dev/null || aws s3 mb s3://$bucket
		aws cloudformation package --template-file "$template" --s3-bucket $bucket --output-template-file "$work/packaged.yaml"
		# shellcheck disable=SC2086
		aws cloudformation deploy --template-file "$work/packaged.yaml" --stack-name "${template%.*}" --capabilities CAPABILITY_IAM \
			${parameters:+--parameter-overrides ${parameters//,/ }}
	done
	background sleep infinity # keep_running waits for this process
	node=$!
}
