package overaws

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/runnel-io/runnel/internal/core/invocation"
)

// lines are connections for HTTP/1.1 on which one caller at a time sends a request that is ready as bytes, and reads the
// answer himself. http.Transport hands both to goroutines of the connection: for small records that costs
// more than the server's part.
type lines struct {
	addr string

	mu     sync.Mutex
	idle   []*connection // the last one used is the next
	closed bool
}

type connection struct {
	net.Conn
	from *bufio.Reader
}

const lineBuffer = 16 << 10

func (l *lines) get(ctx context.Context) (*connection, error) {
	l.mu.Lock()
	if n := len(l.idle); n > 0 {
		c := l.idle[n-1]
		l.idle = l.idle[:n-1]
		l.mu.Unlock()
		return c, nil
	}
	l.mu.Unlock()
	var d net.Dialer
	c, err := d.DialContext(ctx, "tcp", l.addr)
	if err != nil {
		return nil, err
	}
	return &connection{c, bufio.NewReaderSize(c, lineBuffer)}, nil
}

func (l *lines) put(c *connection) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		_ = c.Close()
		return
	}
	l.idle = append(l.idle, c)
}

func (l *lines) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	for _, c := range l.idle {
		_ = c.Close()
	}
	l.idle = nil
}

// call sends a request and reads the whole answer. A connection that failed is not used again.
func (l *lines) call(ctx context.Context, r *request) (status *http.Response, body []byte, err error) {
	c, err := l.get(ctx)
	if err != nil {
		return nil, nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = c.SetDeadline(time.Unix(1, 0)) })
	resp, body, err := c.exchange(r)
	if !stop() || err != nil || resp.Close {
		_ = c.Close()
		return resp, body, err
	}
	l.put(c)
	return resp, body, nil
}

func (c *connection) exchange(r *request) (*http.Response, []byte, error) {
	end := "\r\n"
	if r.isPut {
		end = invocation.IDHeader + ": " + uuid.NewString() + "\r\n" + invocation.RequestHeader + ": " + firstAttempt + "\r\n\r\n"
	}
	parts := net.Buffers{r.head, []byte(end), r.body}
	if _, err := parts.WriteTo(c.Conn); err != nil {
		return nil, nil, err
	}
	resp, err := http.ReadResponse(c.from, nil)
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := readAll(resp)
	return resp, body, err
}

func readAll(resp *http.Response) ([]byte, error) {
	if resp.ContentLength >= 0 {
		body := make([]byte, resp.ContentLength)
		_, err := io.ReadFull(resp.Body, body)
		return body, err
	}
	return io.ReadAll(resp.Body)
}

// ready writes the head of a request once it is signed, without the empty line that ends it.
func (r *request) ready(host string) error {
	var b bytes.Buffer
	fmt.Fprintf(&b, "POST / HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n", host, len(r.body))
	if err := r.header.Write(&b); err != nil {
		return err
	}
	r.head = b.Bytes()
	return nil
}
