#!/usr/bin/env bash
# Makes what a release has, in bin/dist: for each platform the binary in an archive and a list of what is in
# it (SBOM), packages for Debian, and checksums of all. The same sources make the same files, byte for byte.
# Usage: deploy/package/dist.sh [--no-sbom] VERSION [platform...]
set -euo pipefail
cd "$(dirname "$0")/../.."
with_sbom=true
[ "$1" != --no-sbom ] || { with_sbom=false && shift; } # for tests: its tool takes minutes to compile
version=$1
shift
case $version in # that of a package begins with a digit
v[0-9]* | [0-9]*.*) packaged=${version#v} ;;
*) packaged=0.0.0-g$version ;;
esac
platforms=("$@")
[ $# -gt 0 ] || platforms=(linux/amd64 linux/arm64 darwin/amd64 darwin/arm64)
nfpm=github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.48.0
sbom=github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0

SOURCE_DATE_EPOCH=$(git log -1 --format=%ct 2>/dev/null || echo 0)
# .ci/env sets RUNNEL_BUILD_FLAGS and RUNNEL_TOOL_FLAGS to compile faster.
export SOURCE_DATE_EPOCH GOFLAGS="-buildvcs=false -trimpath ${RUNNEL_BUILD_FLAGS:-}" CGO_ENABLED=0
export GOTOOLCHAIN=go1.27.5 # another one makes another program; the module proxy has it
rm -rf bin/dist
mkdir -p bin/dist bin/tools
tools=("$nfpm")
! $with_sbom || tools+=("$sbom")
for tool in "${tools[@]}"; do
	GOBIN=$PWD/bin/tools GOFLAGS="$GOFLAGS ${RUNNEL_TOOL_FLAGS:-}" go install "$tool"
done

build() { # for the platform $1/$2 to $3
	GOOS=$1 GOARCH=$2 go build -tags grpcnotrace -ldflags "-s -w -X main.version=$version" -o "$3" ./cmd/runnel
}

stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
build "$(go env GOHOSTOS)" "$(go env GOHOSTARCH)" "$stage/runnel"
"$stage/runnel" man "$stage/man"
mkdir "$stage/completion"
"$stage/runnel" completion bash >"$stage/completion/runnel.bash"
"$stage/runnel" completion zsh >"$stage/completion/_runnel"
"$stage/runnel" completion fish >"$stage/completion/runnel.fish"

cp -r docs deploy/seaweedfs "$stage"
gzip -dc api/console/assets/dist/licenses.txt.gz | tee "$stage/console-licenses.txt" >"$stage/docs/console-licenses.txt"
for platform in "${platforms[@]}"; do
	os=${platform%/*} arch=${platform#*/} name=runnel-$version-${platform/\//-}
	echo "$name"
	build "$os" "$arch" "$stage/runnel"
	if $with_sbom; then
		GOOS=$os GOARCH=$arch bin/tools/cyclonedx-gomod bin -json -noserial -output "bin/dist/$name.sbom.json" -version "$version" "$stage/runnel"
		# What differs from machine to machine: when this ran, and the hashes of the program that made the list.
		sed -i -e "s/\"timestamp\": \"[^\"]*\"/\"timestamp\": \"$(date -u -d "@$SOURCE_DATE_EPOCH" +%FT%TZ)\"/" \
			-e '/"tools": \[/,/"externalReferences"/{/"hashes"/,/\],/d}' "bin/dist/$name.sbom.json"
	fi
	tar --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner --mode=go=u,go-w \
		-cf - -C "$stage" runnel man completion console-licenses.txt -C "$PWD" README.md LICENSE CHANGELOG.md | gzip -n9 >"bin/dist/$name.tar.gz"
	if [ "$os" = linux ]; then
		chmod -R go=u,go-w "$stage"
		find "$stage" -exec touch -d "@$SOURCE_DATE_EPOCH" {} +
		STAGE=$stage ARCH=$arch VERSION=$packaged bin/tools/nfpm package -f deploy/package/nfpm.yaml -p deb -t bin/dist/ >/dev/null
	fi
done
(cd bin/dist && sha256sum -- * >SHA256SUMS)
