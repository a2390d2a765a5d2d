package routes

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/runnel-io/runnel/delivery"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/directory"
	"github.com/runnel-io/runnel/delivery/reach"
	"github.com/runnel-io/runnel/stream"
)

func TestWhichStreamsReadJSONPathsFiles(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "lake"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "lake", "paths"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	all, err := directory.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	home := stream.Realm{Account: "000000000000", Region: "us-east-1"}
	p := &Places{Home: home, Buckets: func(bucket, _ string) (destination.Store, error) { return destination.Under(all, bucket), nil }}
	for _, c := range []struct {
		realm stream.Realm
		key   string
		ok    bool
	}{
		{home, "paths", true},
		{home, "../lake/paths", false},
		{stream.Realm{Account: home.Account, Region: "eu-west-1"}, "paths", true},
		{stream.Realm{Account: "111111111111", Region: home.Region}, "paths", false},
	} {
		r, err := p.openObject(t.Context(), &delivery.Stream{Name: home.Full(c.realm, "d")}, "lake", c.key)
		if err == nil {
			err = r.Close()
		}
		if (err == nil) != c.ok {
			t.Errorf("%v reads %s: %v", c.realm, c.key, err)
		}
	}
}

func TestDatabaseIsVerifiedWithThePrivateCA(t *testing.T) {
	issuer := httptest.NewTLSServer(nil)
	issuer.Close()
	private := x509.NewCertPool()
	private.AddCert(issuer.Certificate())
	for _, roots := range []*x509.CertPool{private, nil} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		handshake := make(chan error, 1)
		go func() { handshake <- acceptTLS(l, issuer.TLS.Certificates) }()

		p, r := &Places{Reach: reach.Policy{Local: true, Roots: roots}}, &delivery.Route{}
		to := &definition.Redshift{URL: "jdbc:postgresql://" + l.Addr().String() + "/db?sslmode=verify-full", User: "u", Table: "t", Options: "csv"}
		if err := p.database(r, &delivery.Stream{Name: "d"}, 1, to); err != nil {
			t.Fatal(err)
		}
		_, delivered := r.To.Deliver(t.Context(), deliverytest.Batch([]string{"1"}))
		l.Close()
		if err := <-handshake; (err == nil) != (roots != nil) {
			t.Errorf("with the CA: %v; the server got %v, the client %v", roots != nil, err, delivered)
		}
	}
}

// acceptTLS acts as PostgreSQL for one connection, up to the end of the TLS handshake.
func acceptTLS(l net.Listener, certificates []tls.Certificate) error {
	c, err := l.Accept()
	if err != nil {
		return err
	}
	defer c.Close()
	var sslRequest [8]byte
	if _, err := io.ReadFull(c, sslRequest[:]); err != nil {
		return err
	}
	if _, err := c.Write([]byte("S")); err != nil {
		return err
	}
	return tls.Server(c, &tls.Config{Certificates: certificates, MinVersion: tls.VersionTLS12}).Handshake()
}
