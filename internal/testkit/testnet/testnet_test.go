package testnet

import (
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"syscall"
	"testing"
	"time"
)

// onBothNetworks checks that the network in memory behaves as TCP does.
func onBothNetworks(t *testing.T, test func(t *testing.T)) {
	t.Run("tcp", test)
	t.Run("memory", func(t *testing.T) { Simulate(t, test) })
}

func want(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

func connect(t *testing.T) (client, server net.Conn) {
	t.Helper()
	l := Listen(t)
	defer l.Close()
	client, err := Dialer(t)(t.Context(), l.Addr().String())
	want(t, "dial", err, nil)
	server, err = l.Accept()
	want(t, "accept", err, nil)
	t.Cleanup(func() { _, _ = client.Close(), server.Close() })
	return client, server
}

func TestAddressIsFreeOnlyWithoutListener(t *testing.T) {
	onBothNetworks(t, func(t *testing.T) {
		addr := Addr(t)
		for range 2 {
			_, err := Dialer(t)(t.Context(), addr)
			want(t, "dial without a listener", err, syscall.ECONNREFUSED)
			l, err := ListenAt(t, addr)
			want(t, "listen", err, nil)
			_, err = ListenAt(t, addr)
			want(t, "listen twice", err, syscall.EADDRINUSE)
			closed := make(chan error, 1)
			time.AfterFunc(time.Millisecond, func() { closed <- l.Close() })
			_, err = l.Accept()
			want(t, "accept while closing", err, net.ErrClosed)
			// Accept can return before Close has released the address.
			want(t, "close", <-closed, nil)
		}
	})
}

func TestCloseDeliversWrittenBytes(t *testing.T) {
	onBothNetworks(t, func(t *testing.T) {
		client, server := connect(t)
		if from := server.RemoteAddr().(*net.TCPAddr); !from.IP.IsLoopback() || from.String() != client.LocalAddr().String() {
			t.Errorf("the server sees %v, and the client is at %v", from, client.LocalAddr())
		}
		_, err := io.WriteString(client, "last words")
		want(t, "write and close", errors.Join(err, client.Close()), nil)
		if got, err := io.ReadAll(server); err != nil || string(got) != "last words" {
			t.Errorf("read %q, %v", got, err)
		}
		_, err = client.Read(make([]byte, 1))
		want(t, "read after close", err, net.ErrClosed)
	})
}

func TestDeadlinesEndBlockedCalls(t *testing.T) {
	onBothNetworks(t, func(t *testing.T) {
		client, _ := connect(t)
		time.AfterFunc(time.Millisecond, func() { _ = client.SetDeadline(time.Now().Add(time.Millisecond)) })
		_, err := client.Read(make([]byte, 1))
		want(t, "read", err, os.ErrDeadlineExceeded)
		err = client.SetDeadline(time.Now().Add(10 * time.Millisecond))
		for err == nil { // until the buffer is full
			_, err = client.Write(make([]byte, 64<<10))
		}
		want(t, "write", err, os.ErrDeadlineExceeded)
	})
}

func TestTimePassesDuringARequest(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		l := Listen(t)
		server := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) { time.Sleep(time.Hour) })}
		go func() { _ = server.Serve(l) }()
		defer server.Close()
		begun := time.Now()
		resp, err := HTTPClient(t).Get("http://" + l.Addr().String())
		want(t, "get", err, nil)
		defer resp.Body.Close()
		if took := time.Since(begun); took != time.Hour {
			t.Errorf("the request took %v, want an hour", took)
		}
	})
}
