#!/usr/bin/env bash
# Puts one random heart rate for each sensor into the table. Usage: sensors.sh [number of sensors]
set -euo pipefail
: "${AWS_ENDPOINT_URL:?must be the address of Runnel, such as http://127.0.0.1:4567}"

for sensor in $(seq "${1:-3}"); do
	time=$(date -u +%FT%TZ)
	aws dynamodb put-item --table-name heart-rates \
		--item "$(printf '{"id": {"S": "%s"}, "sensor": {"N": "%d"}, "rate": {"N": "%d"}, "time": {"S": "%s"}}' \
			"$sensor-$time" "$sensor" $((60 + RANDOM % 60)) "$time")"
done
