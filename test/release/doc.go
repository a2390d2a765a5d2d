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
//
// The Go API is compared by our own code, because golang.org/x/exp/apidiff rejects a type that has moved and left
// an alias. The command line is compared by its --help output, which needs no hook in the released source. Routes
// are called, because an operation can stay in the source and no longer be registered.
package release
