package peer

import (
	"context"
	"net"
	"sync"
	"testing"
	"time"
)

// lingeringConn returns from a failed read only when the test lets it, so closing it takes that long.
type lingeringConn struct {
	net.Conn
	closing func()
	release <-chan struct{}
}

func (c lingeringConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if err != nil {
		c.closing()
		<-c.release
	}
	return n, err
}

func TestANodeAnswersWhileItClosesAConnection(t *testing.T) {
	for name, closeIt := range map[string]func(a *node) error{
		"at shutdown": func(a *node) error { return a.Close() },
		"after a change of address": func(a *node) error {
			a.Learn(nodeB, a.addr)
			_, err := a.Conn(nodeB)
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := setup{cluster: ours, members: map[string]string{nodeA: "", nodeB: ""}}
			a, b := start(t, nodeA, s), start(t, nodeB, s)
			closing, release := make(chan struct{}), make(chan struct{})
			dial := a.cfg.Dial
			a.cfg.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
				c, err := dial(ctx, addr)
				if err != nil {
					return nil, err
				}
				return lingeringConn{c, sync.OnceFunc(func() { close(closing) }), release}, nil
			}
			if _, err := ask(t, conn(t, a, b), whoCall); err != nil {
				t.Fatal(err)
			}
			closed := make(chan error, 1)
			go func() { closed <- closeIt(a) }()
			select {
			case <-closing:
			case <-time.After(10 * time.Second):
				t.Error("the connection was not closed")
			}
			if caller, err := ask(t, conn(t, b, a), whoCall); err != nil || caller != nodeB {
				t.Errorf("a call to the node: %q, %v", caller, err)
			}
			close(release)
			if err := <-closed; err != nil {
				t.Error(err)
			}
		})
	}
}
