package testnet

import (
	"context"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// pair is two connected hosts.
type pair struct {
	*Fabric
	a, b     *Host
	atA, atB net.Conn
}

func onFabric(t *testing.T, test func(t *testing.T, p pair)) {
	synctest.Test(t, func(t *testing.T) {
		p := pair{Fabric: NewFabric(time.Millisecond)}
		p.a, p.b = p.AddHost(), p.AddHost()
		l, err := p.b.Listen(1)
		want(t, "listen", err, nil)
		p.atA, err = p.a.Dial(t.Context(), p.b.Addr(1))
		want(t, "dial", err, nil)
		p.atB, err = l.Accept()
		want(t, "accept", err, nil)
		test(t, p)
		p.Heal()
		p.a.Crash()
		p.b.Crash()
		time.Sleep(time.Second)
		p.mu.Lock()
		defer p.mu.Unlock()
		if len(p.circuits) > 0 {
			t.Errorf("%d circuits are left", len(p.circuits))
		}
	})
}

// readByte waits a second for one byte.
func readByte(c net.Conn) error {
	_ = c.SetReadDeadline(time.Now().Add(time.Second)) // never fails
	_, err := c.Read(make([]byte, 1))
	return err
}

func writeByte(t *testing.T, c net.Conn) {
	t.Helper()
	_, err := c.Write([]byte{1})
	want(t, "write", err, nil)
}

func (p pair) dial(t *testing.T, from, to *Host) error {
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	_, err := from.Dial(ctx, to.Addr(1))
	return err
}

func TestFabricDelaysBytes(t *testing.T) {
	onFabric(t, func(t *testing.T, p pair) {
		sent := time.Now()
		writeByte(t, p.atA)
		want(t, "close", p.atA.Close(), nil)
		want(t, "read", readByte(p.atB), nil)
		if took := time.Since(sent); took != time.Millisecond || p.Harmed() != 0 {
			t.Errorf("the byte took %v, and %d faults were counted", took, p.Harmed())
		}
		want(t, "read after the close", readByte(p.atB), io.EOF)
	})
}

func TestSilentLinkHoldsOneDirection(t *testing.T) {
	onFabric(t, func(t *testing.T, p pair) {
		p.Set(p.b, p.a, Silent)
		writeByte(t, p.atA)
		writeByte(t, p.atB)
		want(t, "read from the link that is up", readByte(p.atB), nil)
		want(t, "read from the silent link", readByte(p.atA), os.ErrDeadlineExceeded)
		if p.Harmed() == 0 {
			t.Error("the fault was not counted")
		}
		want(t, "dial", p.dial(t, p.a, p.b), context.DeadlineExceeded)
		p.Heal()
		want(t, "read after healing", readByte(p.atA), nil)
	})
}

func TestRejectingLinkResetsConnections(t *testing.T) {
	onFabric(t, func(t *testing.T, p pair) {
		writeByte(t, p.atA)
		p.Set(p.b, p.a, Rejecting)
		want(t, "read at the dialer", readByte(p.atA), io.EOF)
		want(t, "read at the listener", readByte(p.atB), io.EOF)
		want(t, "dial", p.dial(t, p.a, p.b), syscall.EHOSTUNREACH)
		p.Heal()
		want(t, "dial after healing", p.dial(t, p.a, p.b), nil)
	})
}

func TestCrashIsSeenOnlyOverLinksThatAreUp(t *testing.T) {
	onFabric(t, func(t *testing.T, p pair) {
		p.Set(p.b, p.a, Silent)
		p.b.Crash()
		want(t, "read from the silent link", readByte(p.atA), os.ErrDeadlineExceeded)
		p.Heal()
		want(t, "read after healing", readByte(p.atA), io.EOF)
		want(t, "dial the crashed host", p.dial(t, p.a, p.b), syscall.ECONNREFUSED)
		want(t, "dial from the crashed host", p.dial(t, p.b, p.a), syscall.ENETDOWN)
		_, err := p.b.Listen(1)
		want(t, "listen again", err, nil)
		want(t, "dial the new process", p.dial(t, p.a, p.b), nil)
	})
}
