package awsapi

import (
	"crypto/tls"
	"net"
	"sync"
	"sync/atomic"
)

const (
	// recordBytes is the most plaintext in a TLS record.
	recordBytes = 16 << 10
	// leastJoined is the smallest write that gets a buffer, which it holds for as long as the client does not read.
	leastJoined = 4 * recordBytes
	// joinedBytes is the most that is sent at once.
	joinedBytes = 18 * recordBytes
)

var joinBuffers = sync.Pool{New: func() any { return new([joinedBytes]byte) }}

// recordJoiner is the connection below a tls.Conn, which would make a system call for each record of a large write.
// The tls.Conn serializes the calls of Write.
type recordJoiner struct {
	net.Conn
	more   atomic.Bool        // another record follows at once
	buffer *[joinedBytes]byte // nil if no record is waiting
	used   int
}

// writeThrough writes p to the tls.Conn above j. The last record is written separately and sends the others, so
// that every wait for the network is inside a Write of the tls.Conn, which its Close can interrupt.
func (j *recordJoiner) writeThrough(above *tls.Conn, p []byte) (n int, err error) {
	if len(p) >= leastJoined && above.ConnectionState().HandshakeComplete { // a handshake waits for responses
		j.more.Store(true)
		n, err = above.Write(p[:(len(p)-1)/recordBytes*recordBytes])
		if j.more.Store(false); err != nil {
			return n, err
		}
	}
	last, err := above.Write(p[n:])
	return n + last, err
}

func (j *recordJoiner) Write(record []byte) (int, error) {
	more := j.more.Load()
	if j.buffer == nil {
		if !more {
			return j.Conn.Write(record)
		}
		j.buffer = joinBuffers.Get().(*[joinedBytes]byte)
	}
	j.used += copy(j.buffer[j.used:], record)
	if more && joinedBytes-j.used >= 2*recordBytes { // room for a record with any overhead
		return len(record), nil
	}
	_, err := j.Conn.Write(j.buffer[:j.used])
	joinBuffers.Put(j.buffer)
	if j.buffer, j.used = nil, 0; err != nil {
		return 0, err
	}
	return len(record), nil
}
