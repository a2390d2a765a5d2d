package testnet

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// bufferBytes is how much may be unread in one direction before a write blocks.
const bufferBytes = 1 << 20

// pipe is one direction of a connection. It waits with a sync.Cond, which lets simulated time pass.
type pipe struct {
	mu             sync.Mutex
	changed        *sync.Cond
	buffer         bytes.Buffer
	reader, writer end
}

// end is the state of a pipe's reader or writer.
type end struct {
	closed   bool
	deadline time.Time
}

func newPipe() *pipe {
	p := &pipe{}
	p.changed = sync.NewCond(&p.mu)
	return p
}

// err returns why the end cannot be used, or nil.
func (e *end) err() error {
	switch {
	case e.closed:
		return net.ErrClosed
	case !e.deadline.IsZero() && !time.Now().Before(e.deadline):
		return os.ErrDeadlineExceeded
	}
	return nil
}

// update changes the pipe and wakes its waiters.
func (p *pipe) update(change func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
	p.changed.Broadcast()
}

// wait blocks until the pipe changes or the deadline of e passes. The caller holds p.mu.
func (p *pipe) wait(e *end) {
	if !e.deadline.IsZero() {
		timer := time.AfterFunc(time.Until(e.deadline), func() { p.update(func() {}) })
		defer timer.Stop()
	}
	p.changed.Wait()
}

func (p *pipe) read(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for {
		if err := p.reader.err(); err != nil {
			return 0, err
		}
		if p.buffer.Len() > 0 || len(b) == 0 {
			p.changed.Broadcast()
			return p.buffer.Read(b)
		}
		if p.writer.closed {
			return 0, io.EOF
		}
		p.wait(&p.reader)
	}
}

// write appends all of b at once, so that concurrent writes do not interleave. The buffer can
// therefore exceed bufferBytes by one write.
func (p *pipe) write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for {
		if err := p.writer.err(); err != nil {
			return 0, err
		}
		if p.reader.closed {
			return 0, syscall.EPIPE
		}
		if p.buffer.Len() < bufferBytes {
			p.changed.Broadcast()
			return p.buffer.Write(b)
		}
		p.wait(&p.writer)
	}
}

// conn is one side of a connection.
type conn struct {
	in, out       *pipe
	local, remote *net.TCPAddr
}

// newConns returns the two sides of a connection between a and b.
func newConns(a, b *net.TCPAddr) (atA, atB *conn) {
	up, down := newPipe(), newPipe()
	return &conn{in: down, out: up, local: a, remote: b}, &conn{in: up, out: down, local: b, remote: a}
}

func (c *conn) LocalAddr() net.Addr  { return c.local }
func (c *conn) RemoteAddr() net.Addr { return c.remote }

func (c *conn) Read(b []byte) (int, error) {
	n, err := c.in.read(b)
	if err != nil && err != io.EOF {
		err = opError("read", c.remote, err)
	}
	return n, err
}

func (c *conn) Write(b []byte) (int, error) {
	n, err := c.out.write(b)
	if err != nil {
		err = opError("write", c.remote, err)
	}
	return n, err
}

// Close lets the other side read what has been written, and then io.EOF.
func (c *conn) Close() (err error) {
	c.in.update(func() {
		if c.in.reader.closed {
			err = opError("close", c.remote, net.ErrClosed)
		}
		c.in.reader.closed = true
	})
	c.out.update(func() { c.out.writer.closed = true })
	return err
}

func (c *conn) SetDeadline(t time.Time) error {
	_ = c.SetReadDeadline(t) // never fails
	return c.SetWriteDeadline(t)
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.in.update(func() { c.in.reader.deadline = t })
	return nil
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	c.out.update(func() { c.out.writer.deadline = t })
	return nil
}
