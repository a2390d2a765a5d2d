#!/usr/bin/env bash
# Installs the Joda-Time version pinned in pom.xml into bin/real/joda. On Debian it also installs
# a JDK and Maven if they are missing.
set -euo pipefail
cd "$(dirname "$0")"
into=$(realpath -m ../../../bin/real/joda)

missing=()
command -v javac >/dev/null || missing+=(default-jdk-headless)
command -v mvn >/dev/null || missing+=(maven)
if [ ${#missing[@]} -gt 0 ]; then
	apt-get update -q && apt-get install -qy --no-install-recommends "${missing[@]}"
fi

cmp -s pom.xml "$into/pom.xml" && exit
rm -rf "$into"
mvn -q -B -ntp dependency:copy-dependencies -DoutputDirectory="$into"
cp pom.xml "$into"
