// Package release checks that the working tree is compatible with the releases. Its tests have the
// build tag "release":
//
//	go test -tags grpcnotrace,release ./test/release/...
//
// They take the last release from git and build it into bin/release. They compare the exported Go
// API, the protobuf definitions, the command line, the routes and the metrics. They then open the
// released binary's data and backup with the current binary, and upgrade and downgrade a cluster under
// load. With RUNNEL_FULL=1, the earlier releases are built and checked too.
//
// With -short, as in CI, no release is built. The comparisons use the lists in testdata, and a test
// that asks for a release's binary is skipped. The stored data of every release is opened in all modes.
//
// RUNNEL_BINARY names a prebuilt current binary. CONTRIBUTING.md says what to do at the next release.
package release
