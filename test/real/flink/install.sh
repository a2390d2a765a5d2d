#!/usr/bin/env bash
# Installs the jars pinned in pom.xml under bin/real/flink and compiles the Java sources beside this script.
# On Debian it also installs a JDK and Maven if they are missing.
set -euo pipefail
cd "$(dirname "$0")"
into=$(realpath -m ../../../bin/real/flink)

missing=()
command -v javac >/dev/null || missing+=(default-jdk-headless)
command -v mvn >/dev/null || missing+=(maven)
if [ ${#missing[@]} -gt 0 ]; then
	apt-get update -q && apt-get install -qy --no-install-recommends "${missing[@]}"
fi

if ! cmp -s pom.xml "$into/pom.xml"; then
	echo "flink: installing the jars of pom.xml"
	rm -rf "$into"
	mvn -q -B -ntp dependency:copy-dependencies -DoutputDirectory="$into"
	cp pom.xml "$into"
fi
javac -J-XX:TieredStopAtLevel=1 -proc:none -cp "$into/*" -d "$into/classes" ./*.java
mkdir -p "$into/classes/META-INF/services"
echo PipeConnector >"$into/classes/META-INF/services/org.apache.flink.table.factories.Factory"
