package testenv

import "net"

// Lingering returns a connection whose Read calls linger before it returns an error. gRPC waits for that
// Read when it closes the connection, so a test can make closing take as long as it needs.
func Lingering(c net.Conn, linger func()) net.Conn { return lingeringConn{c, linger} }

type lingeringConn struct {
	net.Conn
	linger func()
}

func (c lingeringConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if err != nil {
		c.linger()
	}
	return n, err
}
