package awsapi

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
)

// This file serves TLS below net/http, so that a client can speak HTTP/2 without negotiating it.

// listenSecure returns a listener whose connections are encrypted. Its server needs secureConnContext and secureHandler.
func listenSecure(l net.Listener, config *tls.Config) net.Listener { return &secureListener{l, config} }

type secureListener struct {
	net.Listener
	config *tls.Config
}

func (l *secureListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	joiner := &recordJoiner{Conn: c}
	t := tls.Server(joiner, l.config)
	return &secureConn{t, t, joiner}, nil
}

// secureConn hides the *tls.Conn from net/http, which then detects the protocol from the client's
// first bytes instead of from ALPN. Some Java clients send HTTP/2 without negotiating it.
// The first Read performs the TLS handshake.
type secureConn struct {
	net.Conn
	tls    *tls.Conn
	joiner *recordJoiner
}

func (c *secureConn) Write(p []byte) (int, error) { return c.joiner.writeThrough(c.tls, p) }

// Read responds with a plain HTTP error if the client does not use TLS.
func (c *secureConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	var plain tls.RecordHeaderError
	if errors.As(err, &plain) && plain.Conn != nil {
		_, _ = io.WriteString(plain.Conn, "HTTP/1.0 400 Bad Request\r\n\r\nThis port requires TLS: use https.\n") // the client may have disconnected
	}
	return n, err
}

// CloseWrite half-closes the connection, so that the client can read the response before it is closed.
func (c *secureConn) CloseWrite() error { return c.tls.CloseWrite() }

type secureKey struct{}

// secureConnContext stores the TLS connection in the context, for secureHandler.
func secureConnContext(ctx context.Context, c net.Conn) context.Context {
	if c, ok := c.(*secureConn); ok {
		return context.WithValue(ctx, secureKey{}, c.tls)
	}
	return ctx
}

// secureHandler sets the TLS field of requests that arrived encrypted.
func secureHandler(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if c, ok := r.Context().Value(secureKey{}).(*tls.Conn); ok {
			state := c.ConnectionState()
			r.TLS = &state
		}
		h.ServeHTTP(w, r)
	})
}
