package grpcapi

import (
	"net"

	"github.com/runnel-io/runnel/api/grpcapi/internal/connection"
)

// Listen is l for a server with Options, which can then close the connection of a client
// that does not take its answers. gRPC itself keeps an answer that nobody takes.
func Listen(l net.Listener) net.Listener { return connection.Listen(l) }
