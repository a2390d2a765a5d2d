// Package stream defines the types that Runnel's client and server share: names, hash ranges,
// shards, records, blocks, sequence numbers, tokens, limits and error codes. Applications mostly
// need [Error], [Code] and [Sequence].
//
// The package imports only the standard library. It does not use the clock, disk or network, and
// knows nothing about where streams are stored.
package stream
