// Package cluster breaks clusters of real `runnel server` processes, each in a
// network namespace of its own, and checks with the log checker that they keep
// their promises and with a clock how long they were gone: kill -9, frozen
// processes, partitions of every shape, full, hung and lost disks, rolling
// restarts. Its tests have the build tag faults; `make cluster` runs them at a
// small size, `make torture` at full size. docs/reference/reliability.md says
// what they prove.
//
// `make soak` runs one cluster for an hour; its test also needs the build tag soak.
//
// They need Linux, root, iproute2 and util-linux. The test process moves into
// namespaces of its own first, so that nothing of the machine's network and mounts is
// touched and nothing is left behind, however it ends.
package cluster
