#!/usr/bin/env bash
# Installs the libraries pinned in pom.xml into bin/real/video. On Debian it also installs
# a JDK, Maven and ffmpeg if they are missing.
set -euo pipefail
cd "$(dirname "$0")"
into=$(realpath -m ../../../bin/real/video)

missing=()
command -v javac >/dev/null || missing+=(default-jdk-headless)
command -v mvn >/dev/null || missing+=(maven)
command -v ffmpeg >/dev/null || missing+=(ffmpeg)
if [ ${#missing[@]} -gt 0 ]; then
	apt-get update -q && apt-get install -qy --no-install-recommends "${missing[@]}"
fi
../virtualenv.sh video

cmp -s pom.xml "$into/pom.xml" && exit
rm -rf "$into"
mvn -q -B -ntp dependency:copy-dependencies -DoutputDirectory="$into"
(cd "$into" && jar xf ./*-producer-sdk-java-*.jar lib/ubuntu) # the native producer, for x86-64
cp pom.xml "$into"
