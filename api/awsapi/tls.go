package awsapi

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"

	"github.com/runnel-io/runnel/internal/reload"
	"github.com/runnel-io/runnel/internal/textfile"
)

// TLS names the files (PEM) of a server's certificate, with those that vouch for it, and
// of its key. New connections use them as they are by then.
type TLS struct{ CertFile, KeyFile string }

// Load reads the files.
func (t TLS) Load() (*tls.Certificate, error) {
	c, err := textfile.LoadKeyPair(t.CertFile, t.KeyFile)
	if err != nil {
		return nil, fmt.Errorf("load the TLS certificate for the AWS API: %w", err)
	}
	return &c, nil
}

// Listen has all that comes through l encrypted.
func (t TLS) Listen(l net.Listener, log *slog.Logger) (net.Listener, error) {
	files, err := reload.New(log, t.Load, t.CertFile, t.KeyFile)
	if err != nil {
		return nil, err
	}
	return &secureListener{l, &tls.Config{
		MinVersion:     tls.VersionTLS12,
		NextProtos:     []string{"h2", "http/1.1"},
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return files.Current(), nil },
	}}, nil
}

type secureListener struct {
	net.Listener
	config *tls.Config
}

func (l *secureListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	t := tls.Server(c, l.config)
	return &secureConn{t, t}, nil
}

// secureConn hides from net/http that it is encrypted. So the protocol is told by how a
// client begins, and not by what was agreed on: Java clients of some years agree on nothing and
// begin HTTP/2 all the same. The handshake is made by the first Read.
type secureConn struct {
	net.Conn
	tls *tls.Conn
}

// Read tells who speaks no TLS what is wrong.
func (c *secureConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	var plain tls.RecordHeaderError
	if errors.As(err, &plain) && plain.Conn != nil {
		_, _ = io.WriteString(plain.Conn, "HTTP/1.0 400 Bad Request\r\n\r\nThis port requires TLS: use https.\n") // he may have gone
	}
	return n, err
}

// CloseWrite lets the other side read what was sent before a connection is cut.
func (c *secureConn) CloseWrite() error { return c.tls.CloseWrite() }

type secureKey struct{}

// noteSecure remembers how a connection is encrypted.
func noteSecure(ctx context.Context, c net.Conn) context.Context {
	if c, ok := c.(*secureConn); ok {
		return context.WithValue(ctx, secureKey{}, c.tls)
	}
	return ctx
}

// tellSecure has requests say that they came encrypted.
func tellSecure(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if c, ok := r.Context().Value(secureKey{}).(*tls.Conn); ok {
			state := c.ConnectionState()
			r.TLS = &state
		}
		h.ServeHTTP(w, r)
	})
}
