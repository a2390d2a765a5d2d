package host

import (
	"errors"
	"io"
	"net"
	"runtime"
	"time"

	"golang.org/x/sync/errgroup"
)

// SocketCost is the processor time that it takes to write a GB to so many connections
// on this machine, size bytes to each every so often: the least that sending it can cost.
func SocketCost(connections, size int, every, lasts time.Duration) (perGB time.Duration, err error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, l.Close()) }()
	var readers errgroup.Group
	conns := make([]net.Conn, 0, connections)
	defer func() {
		for _, c := range conns {
			err = errors.Join(err, c.Close())
		}
		err = errors.Join(err, readers.Wait())
	}()
	for range connections {
		c, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			return 0, err
		}
		conns = append(conns, c)
		other, err := l.Accept()
		if err != nil {
			return 0, err
		}
		readers.Go(func() error {
			_, err := io.Copy(io.Discard, other)
			return errors.Join(err, other.Close())
		})
	}
	return writeAll(conns, make([]byte, max(size, 1)), every, lasts)
}

// writeAll writes in turn, all on one thread, whose time it tells. Readers sleep in
// between, as subscribers do: to wake them is a good part of a write.
func writeAll(conns []net.Conn, message []byte, every, lasts time.Duration) (perGB time.Duration, err error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	before, err := threadTime()
	if err != nil {
		return 0, err
	}
	sent := int64(0)
	for end := time.Now().Add(lasts); time.Now().Before(end); time.Sleep(every) {
		for _, c := range conns {
			if _, err := c.Write(message); err != nil {
				return 0, err
			}
			sent += int64(len(message))
		}
	}
	after, err := threadTime()
	return time.Duration(float64(after-before) / float64(sent) * 1e9), err
}
