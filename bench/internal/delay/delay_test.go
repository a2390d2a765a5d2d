package delay

import (
	"bytes"
	"crypto/rand"
	"io"
	"net"
	"testing"
	"time"
)

func TestMain(m *testing.M) {
	RunIfHelper()
	m.Run()
}

func TestProxyKeepsTheBytesAndCountsItsDelays(t *testing.T) {
	server, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	sent := make([]byte, 3<<20)
	_, _ = rand.Read(sent)
	go func() {
		if c, err := server.Accept(); err == nil {
			_, _ = c.Write(sent)
			_ = c.Close()
		}
	}()
	n := &Network{Delay: time.Millisecond}
	defer n.Close()
	addr, err := n.Proxy(server.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	c, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if got, err := io.ReadAll(c); err != nil || !bytes.Equal(got, sent) {
		t.Errorf("got %d of %d bytes, or other ones: %v", len(got), len(sent), err)
	}
	if total, err := n.Total(); err != nil || total.Count == 0 {
		t.Errorf("nothing was delayed: %v", err)
	}
}
