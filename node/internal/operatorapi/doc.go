// Package operatorapi serves the gRPC services and metrics with which operators manage a cluster and
// its streams: balancing, caps, compression, diagnosis, repair and restoring a stream.
package operatorapi
