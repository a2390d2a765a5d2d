package settingcheck

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"time"
)

const (
	handshakeTimeout = 2 * time.Second
	// settingsFrame is the type of the HTTP/2 frame that a gRPC server sends first. It is the frame's fourth byte.
	settingsFrame = 4
)

// speaksTLS finds out whether the server at a member's peer address uses TLS. A node that differs in
// this cannot be asked, so its first bytes are the only evidence. No handshake is completed.
func (k *Checker) speaksTLS(ctx context.Context, addr string) (secure, known bool) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	conn, err := k.dial(ctx, addr)
	if err != nil {
		return false, false
	}
	defer func() { _ = conn.Close() }() // nothing was sent that could be lost
	trustNobody := &tls.Config{ServerName: "runnel", RootCAs: x509.NewCertPool(), NextProtos: []string{"h2"}}
	err = tls.Client(conn, trustNobody).HandshakeContext(ctx)
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return true, true
	}
	plain, ok := errors.AsType[tls.RecordHeaderError](err)
	return false, ok && plain.RecordHeader[3] == settingsFrame
}
