// Package release checks that the working tree is compatible with the last
// release. Its tests have the build tag "release":
//
//	go test -tags grpcnotrace,release ./test/release/...
//
// They take the released commit from git and build it. They compare the
// exported Go API, the protobuf definitions, the command line, the metrics and
// the admin routes. They then open the released binary's data and backup with
// the current binary, and upgrade and downgrade a cluster under load.
//
// $RUNNEL_BINARY names a prebuilt current binary. CONTRIBUTING.md describes what
// to do at the next release.
package release
