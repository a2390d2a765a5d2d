package client

import (
	"context"
	"net"
	"sync"
	"testing"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

func TestPutsDoNotWaitForTheConnectionOfANodeThatLeft(t *testing.T) {
	f := newFleet(t, 3)
	leaves := f.addrs[2]
	closing, release := make(chan struct{}), make(chan struct{})
	defer close(release)
	linger := sync.OnceFunc(func() {
		close(closing)
		<-release
	})
	c := f.client(f.addrs[0], WithDialOptions(grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := f.nodes[addr].DialContext(ctx)
		if err != nil || addr != leaves {
			return conn, err
		}
		return testenv.Lingering(conn, linger), nil
	})))
	f.until(c, func(shard int, addr string) bool { return addr == f.addrs[shard] })
	f.mu.Lock()
	f.addrs, f.leads = f.addrs[:2], f.leads[:2]
	f.mu.Unlock()
	ctx := limited(t)
	c.routing.ask("s")
	select {
	case <-closing:
	case <-ctx.Done():
		t.Fatalf("the connection to %s was not closed", leaves)
	}

	// The first put to a stream asks for its leaders, which needs the routing's lock.
	put := make(chan error, 1)
	go func() {
		_, err := c.Put(ctx, "other", Record{PartitionKey: "k"})
		put <- err
	}()
	select {
	case err := <-put:
		if err != nil {
			t.Error(err)
		}
	case <-ctx.Done():
		t.Error("the put waits for the connection to close")
	}
}
