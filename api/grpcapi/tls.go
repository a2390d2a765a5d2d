package grpcapi

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"github.com/runnel-io/runnel/internal/lib/reload"
	"github.com/runnel-io/runnel/internal/lib/textfile"
)

// TLS names the files (PEM) of a server's certificate, with those that vouch for it, and
// of its key. ClientCAFile, if it is not "", has who signs the certificates of operators:
// clients may show one. New connections use the files as they are by then.
type TLS struct{ CertFile, KeyFile, ClientCAFile string }

// Load reads the files.
func (t TLS) Load() (*tls.Config, error) {
	own, err := textfile.LoadKeyPair(t.CertFile, t.KeyFile)
	if err != nil {
		return nil, fmt.Errorf("load the gRPC TLS certificate: %w", err)
	}
	c := &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{own}, SessionTicketsDisabled: true}
	if t.ClientCAFile == "" {
		return c, nil
	}
	pem, err := textfile.ReadPEM(t.ClientCAFile)
	if err != nil {
		return nil, fmt.Errorf("load the gRPC client CA: %w", err)
	}
	c.ClientAuth, c.ClientCAs = tls.VerifyClientCertIfGiven, x509.NewCertPool()
	if !c.ClientCAs.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("load the gRPC client CA: %s contains no certificate", t.ClientCAFile)
	}
	return c, nil
}

// Option has a server speak TLS only.
func (t TLS) Option(log *slog.Logger) (grpc.ServerOption, error) {
	names := []string{t.CertFile, t.KeyFile}
	if t.ClientCAFile != "" {
		names = append(names, t.ClientCAFile)
	}
	files, err := reload.New(log, t.Load, names...)
	if err != nil {
		return nil, err
	}
	return grpc.Creds(credentials.NewTLS(&tls.Config{
		MinVersion:         tls.VersionTLS12,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return files.Current(), nil },
	})), nil
}
