#!/usr/bin/env bash
# Installs the jars pinned in pom.xml under bin/real/spark. On Debian it also installs a JDK, Maven
# and PostgreSQL (for the Iceberg catalog) if they are missing.
set -euo pipefail
cd "$(dirname "$0")"
into=$(realpath -m ../../../bin/real/spark)

missing=()
command -v javac >/dev/null || missing+=(default-jdk-headless)
command -v mvn >/dev/null || missing+=(maven)
compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null || missing+=(postgresql)
if [ ${#missing[@]} -gt 0 ]; then
	apt-get update -q && apt-get install -qy --no-install-recommends "${missing[@]}"
fi

cmp -s pom.xml "$into/pom.xml" && exit
echo "spark: installing the jars of pom.xml"
rm -rf "$into"
mvn -q -B -ntp dependency:copy-dependencies -DoutputDirectory="$into"
cp pom.xml "$into"
