// Package broker is the API of a node's streams. It is a facade: Open assembles package cluster and
// the packages under broker/internal, and most methods delegate to one of them.
//
//	shardgroup   the kind of data group that holds shards
//	control      creating, changing and describing streams
//	ingest       the write path
//	fetch        the read path
//	coordinator  consumer groups
//	throttle     quotas of shards
//	encryption   data keys on the write and read paths
//	deliveries   the lifecycle of delivery streams
//	export       online backups
//
// Errors are *stream.Error, which the api packages translate. The broker knows neither HTTP nor gRPC.
// All methods of Broker are safe for concurrent use.
package broker
