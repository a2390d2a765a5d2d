//go:build integration

package postgres

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// enableTLS gives the running server a certificate for 127.0.0.1, and returns its CA.
func enableTLS(t *testing.T) *x509.CertPool {
	dir := ask(t, "SHOW data_directory")[0]
	issuer := httptest.NewTLSServer(nil)
	issuer.Close()
	key, err := x509.MarshalPKCS8PrivateKey(issuer.TLS.Certificates[0].PrivateKey)
	info, statErr := os.Stat(dir)
	if err := errors.Join(err, statErr); err != nil {
		t.Fatal(err)
	}
	for name, block := range map[string]*pem.Block{
		"server.key": {Type: "PRIVATE KEY", Bytes: key}, "server.crt": {Type: "CERTIFICATE", Bytes: issuer.Certificate().Raw},
	} {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.WriteFile(path, pem.EncodeToMemory(block), 0o600), os.Chown(path, int(info.Sys().(*syscall.Stat_t).Uid), -1)); err != nil {
			t.Fatal(err)
		}
	}
	ask(t, "ALTER SYSTEM SET ssl = on")
	ask(t, "SELECT pg_reload_conf()")
	for tries := 0; ask(t, "SHOW ssl")[0] != "on"; tries++ {
		if tries == 1000 {
			t.Fatal("the server has not reloaded its configuration")
		}
	}
	roots := x509.NewCertPool()
	roots.AddCert(issuer.Certificate())
	return roots
}

func TestPrivateCA(t *testing.T) {
	roots := enableTLS(t)
	for _, mode := range []string{"verify-ca", "verify-full"} {
		s := testServer((&net.Dialer{}).DialContext)
		s.At.TLS = mode
		if _, err := s.Connect(t.Context()); !errors.As(err, new(x509.UnknownAuthorityError)) {
			t.Errorf("%s without the CA: %v", mode, err)
		}
		s.RootCAs = roots
		if got := askServer(t, s, "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()"); got[0] != "t" {
			t.Errorf("%s: the connection is not encrypted", mode)
		}
	}
}
