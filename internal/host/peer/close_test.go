package peer

import (
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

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
			closing, released := make(chan struct{}), make(chan struct{})
			release := sync.OnceFunc(func() { close(released) })
			defer release()
			linger := sync.OnceFunc(func() {
				close(closing)
				<-released
			})
			dial := a.cfg.Dial
			a.cfg.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
				c, err := dial(ctx, addr)
				if err != nil {
					return nil, err
				}
				return testenv.Lingering(c, linger), nil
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
			release()
			if err := <-closed; err != nil {
				t.Error(err)
			}
		})
	}
}
