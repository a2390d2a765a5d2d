package client_test

import (
	"context"
	"encoding/binary"
	"net"
	"testing"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/clienttest"
)

const (
	askAddress4 = 1
	askAddress6 = 28
)

// TestNamesAreLookedUpOnly has a name server that knows one name. gRPC by itself also asks it
// for settings (TXT), and connects when that is answered: never, where no name server of the
// internet can be reached.
func TestNamesAreLookedUpOnly(t *testing.T) {
	node := clienttest.Start(t)
	server, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	asked := make(chan uint16, 100)
	served := make(chan struct{})
	go func() {
		defer close(served)
		buf := make([]byte, 512)
		for {
			n, from, err := server.ReadFrom(buf)
			if err != nil {
				return
			}
			answer, kind := answerWithLoopback(buf[:n])
			select {
			case asked <- kind:
			default:
			}
			_, _ = server.WriteTo(answer, from)
		}
	}()
	old := net.DefaultResolver
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "udp", server.LocalAddr().String())
	}}
	t.Cleanup(func() {
		net.DefaultResolver = old
		_ = server.Close()
		<-served
	})

	_, port, err := net.SplitHostPort(node.Addr())
	if err != nil {
		t.Fatal(err)
	}
	c, err := client.New("node.runnel.test:" + port)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.ListShards(t.Context(), "nothing", client.ShardFilter{}); err == nil {
		t.Error("there is a stream")
	}
	if len(asked) == 0 {
		t.Error("the name server was not asked")
	}
	for len(asked) > 0 {
		if kind := <-asked; kind != askAddress4 && kind != askAddress6 {
			t.Errorf("asked for records of type %d", kind)
		}
	}
}

// answerWithLoopback answers a question of DNS: 127.0.0.1 if it is for that kind of address, else nothing.
func answerWithLoopback(question []byte) (answer []byte, kind uint16) {
	const header = 12
	end := header
	for question[end] != 0 {
		end += 1 + int(question[end])
	}
	end += 5 // the last label, type, class
	kind = binary.BigEndian.Uint16(question[end-4:])
	answer = append(answer, question[:2]...)
	answer = append(answer, 0x81, 0x80, 0, 1, 0, 0, 0, 0, 0, 0)
	answer = append(answer, question[header:end]...)
	if kind == askAddress4 {
		answer[7] = 1
		answer = append(answer, 0xc0, header, 0, askAddress4, 0, 1, 0, 0, 0, 60, 0, 4, 127, 0, 0, 1)
	}
	return answer, kind
}
