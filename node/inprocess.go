package node

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/test/bufconn"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/client"
)

// inProcess serves streams, records, consumer groups and the cluster to the node's own services,
// over a connection in memory and without authentication. It starts when a service first asks for it.
type inProcess struct {
	once   sync.Once
	client *client.Client
	err    error
	stop   func() // nil if the server has not started
}

// inProcessBuffer is how many bytes can be in flight in each direction.
const inProcessBuffer = 1 << 20

// internalClient implements service.Env.Client.
func (n *Node) internalClient() (*client.Client, error) {
	p := &n.inProcess
	p.once.Do(func() {
		listener, server := bufconn.Listen(inProcessBuffer), grpc.NewServer(grpcapi.Options()...)
		stopping, ended := make(chan struct{}), make(chan struct{})
		grpcapi.Register(server, n.broker, grpcapi.Config{Stopping: stopping, Memory: n.memory, ForServices: true})
		grpcapi.RegisterGroups(server, n.broker)
		grpcapi.RegisterCluster(server, n.forOperators())
		go func() {
			defer close(ended)
			if err := server.Serve(grpcapi.Listen(listener)); err != nil && !errors.Is(err, grpc.ErrServerStopped) {
				n.log.Error("the in-process gRPC server failed; internal clients cannot reach the node", "error", err)
			}
		}()
		p.stop = func() {
			close(stopping)
			server.Stop()
			<-ended
		}
		p.client, p.err = client.New("passthrough:///inside", client.WithGivenNodes(), client.WithDialOptions(
			grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) }),
		))
	})
	return p.client, p.err
}

// close closes the client and stops the server, or keeps them from starting.
func (p *inProcess) close(log *slog.Logger) {
	p.once.Do(func() { p.err = errors.New("the node is shutting down") })
	if p.client != nil {
		if err := p.client.Close(); err != nil {
			log.Debug("cannot close the in-process client", "error", err)
		}
	}
	if p.stop != nil {
		p.stop()
	}
}
