// Package release checks that the working tree is compatible with the releases. Its tests have the
// build tag "release":
//
//	go test -tags grpcnotrace,release ./test/release/...
//
// They take the last release from git and build it into bin/release. They compare the exported Go
// API, the protobuf definitions, the command line, the routes and the metrics. They then open the
// released binary's data and backup with the current binary, and upgrade and downgrade a cluster under
// load. The first release's data comes from a stored fixture. With RUNNEL_FULL=1, that release is
// built and checked too.
//
// RUNNEL_BINARY names a prebuilt current binary. CONTRIBUTING.md describes how to keep compiling apart
// from the tests that start nodes, and what to do at the next release.
package release
