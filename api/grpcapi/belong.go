package grpcapi

import (
	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/api/grpcapi/internal/meantfor"
)

// Belong refuses calls that are meant for another cluster: a client that was told where
// this node's cluster is may find another one there, behind an address that means
// something else to it. cluster is this node's, "" if it has none.
func Belong(cluster func() string) []grpc.ServerOption { return meantfor.Options(cluster) }
