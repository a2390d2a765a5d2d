//go:build faults

package java

import (
	"context"
	"io"
	"net"
	"sync"
	"testing"

	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/internal/testkit/freeport"
)

// relay is an address before a server, with the moods of a deliverytest.Line. It loses the answers
// to requests that have records.
type relay struct {
	net.Listener
	line deliverytest.Line

	mu  sync.Mutex
	ctx context.Context // of the connections in this mood
	cut context.CancelFunc
}

func newRelay(t *testing.T) *relay {
	t.Helper()
	l, err := freeport.Listen()
	if err != nil {
		t.Fatal(err)
	}
	r := &relay{Listener: l, line: deliverytest.Line{Loses: `"text"`}}
	r.ctx, r.cut = context.WithCancel(context.Background())
	t.Cleanup(func() {
		_ = l.Close()
		r.Set(deliverytest.Down)
	})
	return r
}

// Set ends all connections, and has new ones be in a mood.
func (r *relay) Set(m deliverytest.Mood) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.cut()
	r.line.Set(m)
	r.ctx, r.cut = context.WithCancel(context.Background())
}

func (r *relay) serve(server string) {
	for {
		from, err := r.Accept()
		if err != nil {
			return
		}
		r.mu.Lock()
		ctx := r.ctx
		r.mu.Unlock()
		go r.carry(ctx, from, server)
	}
}

func (r *relay) carry(ctx context.Context, from net.Conn, server string) {
	defer from.Close()
	to, err := r.line.Dial(ctx, "tcp", server)
	if err != nil {
		return
	}
	defer to.Close()
	ctx, end := context.WithCancel(ctx)
	defer end()
	for _, way := range [][2]net.Conn{{to, from}, {from, to}} {
		go func() {
			_, _ = io.Copy(way[0], way[1]) // whatever ends it, ends the connection
			end()
		}()
	}
	<-ctx.Done()
}
