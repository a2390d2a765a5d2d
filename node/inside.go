package node

import (
	"context"
	"net"

	"google.golang.org/grpc"
	"google.golang.org/grpc/test/bufconn"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/client"
)

// inside serves streams, records and consumer groups to parts of this program, over a
// connection in memory. These need neither TLS nor a key, whatever callers need.
type inside struct {
	listener *bufconn.Listener
	server   *grpc.Server
	stopping chan struct{}
	ended    chan struct{}
}

// insideBuffer is what is on its way in each direction.
const insideBuffer = 1 << 20

func (n *Node) serveInside() *inside {
	in := &inside{
		listener: bufconn.Listen(insideBuffer), server: grpc.NewServer(grpcapi.Options()...),
		stopping: make(chan struct{}), ended: make(chan struct{}),
	}
	grpcapi.Register(in.server, n.broker, grpcapi.Config{Stopping: in.stopping})
	grpcapi.RegisterGroups(in.server, n.broker)
	go func() {
		defer close(in.ended)
		if err := in.server.Serve(grpcapi.Listen(in.listener)); err != nil {
			n.log.Error("the in-process gRPC server failed; internal clients cannot reach the node", "error", err)
		}
	}()
	return in
}

func (in *inside) client() (*client.Client, error) {
	return client.New("passthrough:///inside", client.WithGivenNodes(), client.WithDialOptions(
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return in.listener.DialContext(ctx) }),
	))
}

// stop returns when nothing of it runs any more.
func (in *inside) stop() {
	close(in.stopping)
	in.server.Stop()
	<-in.ended
}
