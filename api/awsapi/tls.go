package awsapi

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"

	"github.com/runnel-io/runnel/internal/lib/reload"
	"github.com/runnel-io/runnel/internal/lib/textfile"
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
	return listenSecure(l, &tls.Config{
		MinVersion:     tls.VersionTLS12,
		NextProtos:     []string{"h2", "http/1.1"},
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return files.Current(), nil },
	}), nil
}
