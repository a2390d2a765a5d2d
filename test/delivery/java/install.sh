#!/usr/bin/env bash
# Fetches the programs in Java that delivery is tried against, each pinned in a pom.xml beside this
# script, into bin/java. Needs a JDK and Maven, and installs those that are missing on Debian.
set -euo pipefail
cd "$(dirname "$0")"
into=$(realpath -m ../../../bin/java)

missing=()
command -v javac >/dev/null || missing+=(default-jdk-headless)
command -v mvn >/dev/null || missing+=(maven)
if [ ${#missing[@]} -gt 0 ]; then
	apt-get update -q && apt-get install -qy --no-install-recommends "${missing[@]}"
fi

for pom in */pom.xml; do
	cmp -s "$pom" "$into/$pom" && continue
	to=$into/$(dirname "$pom")
	echo "delivery: installing $pom"
	rm -rf "$to"
	mvn -q -B -ntp -f "$pom" dependency:copy-dependencies -DoutputDirectory="$to"
	cp "$pom" "$to"
done
