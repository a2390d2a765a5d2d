#!/bin/sh
# Runs the SeaweedFS of the Compose profile "seaweedfs": one server, with the bucket "runnel".
# Usage: seaweedfs.sh DIR
set -eu
if [ -z "${AWS_ACCESS_KEY_ID:-}" ] || [ -z "${AWS_SECRET_ACCESS_KEY:-}" ]; then # SeaweedFS would accept anyone
	echo "the store has no key: export STORE_SECRET, and pass --env-file deploy/compose/seaweedfs.env" >&2
	exit 2
fi

run() { echo "$1" | weed shell -master=127.0.0.1:9333 -filer=127.0.0.1:8888 2>/dev/null; }
until run 'fs.ls /buckets' | grep -qE '(^| )runnel$'; do
	run 's3.bucket.create -name runnel' >/dev/null
	sleep 1
done &

# Other containers reach only the S3 gateway. Its gRPC port listens on the same address and can add keys, but rejects
# callers from other hosts. Release 4.18 accepts them, and does not start with these flags.
exec weed -logtostderr server -dir="$1" -ip=127.0.0.1 -master.telemetry=false -master.volumeSizeLimitMB=256 -volume.max=0 \
	-s3 -s3.ip.bind=0.0.0.0 -s3.iam=false -s3.port.iceberg=0 -s3.port.lance=0 -s3.autoCreateBucket=false
