// Package clientsim runs the real producer, consumer, follower and queue worker over gRPC against three
// whole nodes in simulated time, under faults that follow from a seed. It checks what the clients promise
// while the faults last, and that they finish their work afterwards.
//
// Each simulation, called a world, has partitions, lost responses, frozen and killed nodes, handlers that fail or
// stall, bursts, reshards, a recreated stream and expiring records. "go test" runs two worlds, and "make
// simulation" runs SIM_CLIENT_WORLDS (100).
//
// During the faults, the promises of test/client/promises.md must hold: order, no gaps, each record stored once,
// one live handler per shard or queue record, and each callback at most 1 s after its timeout. After the faults,
// each step of recovery has 45 s: every record gets its result, readers catch up, the group is balanced and the
// queue drains. A producer must get 5% of a shard that another writer saturates. The test also fails if its faults
// had too little effect.
//
// A freeze holds a host's traffic and delivers it late, but cannot stop the host's timers; test/cluster freezes
// real processes. For expiry, the nodes' clocks jump by a day, which suspends the checks of leases for six
// seconds. The nodes use neither TLS nor authentication.
package clientsim
