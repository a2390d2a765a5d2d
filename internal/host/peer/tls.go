package peer

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/runnel-io/runnel/internal/lib/reload"
	"github.com/runnel-io/runnel/internal/lib/textfile"
)

// TLS names PEM files: the authority that signs the nodes of this cluster and
// nobody else, and this node's certificate and key. New connections use them as
// they are by then.
type TLS struct{ CAFile, CertFile, KeyFile string }

// Name is the common name of the certificate.
func (t TLS) Name() (string, error) {
	f, err := t.load()
	if err != nil {
		return "", err
	}
	leaf, err := x509.ParseCertificate(f.cert.Certificate[0])
	if err != nil {
		return "", fmt.Errorf("read the node's certificate: %w", err)
	}
	return leaf.Subject.CommonName, nil
}

// files is what the three files say.
type files struct {
	ca   *x509.CertPool
	cert tls.Certificate
}

func (t TLS) load() (*files, error) {
	pem, err := textfile.ReadPEM(t.CAFile)
	if err != nil {
		return nil, fmt.Errorf("load the peer CA: %w", err)
	}
	f := &files{ca: x509.NewCertPool()}
	if !f.ca.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("load the peer CA: %s contains no certificate", t.CAFile)
	}
	if f.cert, err = textfile.LoadKeyPair(t.CertFile, t.KeyFile); err != nil {
		return nil, fmt.Errorf("read the node's certificate: %w", err)
	}
	return f, nil
}

// certificates follow the files.
type certificates struct{ *reload.Files[*files] }

func loadCertificates(from TLS, log *slog.Logger) (*certificates, error) {
	f, err := reload.New(log, from.load, from.CAFile, from.CertFile, from.KeyFile)
	return &certificates{f}, err
}

// config verifies the other side by the authority. The name of the host says
// nothing: addresses change.
func (c *certificates) config(usage x509.ExtKeyUsage, name func(got string) error) *tls.Config {
	f := c.Current()
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		Certificates:           []tls.Certificate{f.cert},
		ClientAuth:             tls.RequireAnyClientCert,
		InsecureSkipVerify:     true, // VerifyConnection does it
		SessionTicketsDisabled: true,
		NextProtos:             []string{"h2"},
		VerifyConnection: func(s tls.ConnectionState) error {
			if err := f.verify(s.PeerCertificates, usage); err != nil {
				return err
			}
			return name(s.PeerCertificates[0].Subject.CommonName)
		},
	}
}

func (f *files) verify(chain []*x509.Certificate, usage x509.ExtKeyUsage) error {
	if len(chain) == 0 {
		return errors.New("the peer presented no certificate")
	}
	o := x509.VerifyOptions{Roots: f.ca, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{usage}}
	for _, c := range chain[1:] {
		o.Intermediates.AddCert(c)
	}
	if _, err := chain[0].Verify(o); err != nil {
		return fmt.Errorf("the certificate for %q is not signed by this cluster's CA: %w", chain[0].Subject.CommonName, err)
	}
	return nil
}

func anyName(string) error { return nil }

func (p *Peers) dialCredentials(node string) credentials.TransportCredentials {
	if p.certs == nil {
		return insecure.NewCredentials()
	}
	return fresh{TransportCredentials: credentials.NewTLS(&tls.Config{}), peers: p, node: node}
}

func (p *Peers) serverCredentials() credentials.TransportCredentials {
	if p.certs == nil {
		return insecure.NewCredentials()
	}
	return fresh{TransportCredentials: credentials.NewTLS(&tls.Config{}), peers: p}
}

// fresh makes credentials for each handshake, with the files as they are then.
type fresh struct {
	credentials.TransportCredentials
	peers *Peers
	node  string // who is dialled, "" if that is not known
}

// ClientHandshake refuses a certificate that is not the node's.
func (f fresh) ClientHandshake(ctx context.Context, authority string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	c := f.peers.certs.config(x509.ExtKeyUsageServerAuth, func(got string) error {
		want, _ := f.peers.cfg.Member(f.node)
		if f.node == "" || want == "" || got == want {
			return nil
		}
		return fmt.Errorf("the certificate at the address of node %s is for %q, but node %s expects one for %q", f.node, got, f.peers.cfg.Node, want)
	})
	return credentials.NewTLS(c).ClientHandshake(ctx, authority, raw)
}

// ServerHandshake refuses certificates of another authority; whose it is is
// known when a call says who calls.
func (f fresh) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	c := f.peers.certs.config(x509.ExtKeyUsageClientAuth, anyName)
	conn, info, err := credentials.NewTLS(c).ServerHandshake(raw)
	if err != nil {
		from := host(raw.RemoteAddr())
		f.peers.notes.warn(from, "rejected a connection", "from", from, "error", err)
	}
	return conn, info, err
}

func (f fresh) Clone() credentials.TransportCredentials { return f }
