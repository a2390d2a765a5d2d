package cert

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/runnel-io/runnel/internal/lib/textfile"
)

// Kind is what a certificate is for.
type Kind string

// Kinds of certificates, the authorities apart.
const (
	Node     Kind = "node"   // --peer-cert: to be a node of the cluster
	Server   Kind = "server" // --grpc-tls-cert and --http-tls-cert: to be known by clients
	Operator Kind = "client" // --tls-cert: to run the cluster
)

// authority is the name of who signs certificates of this kind.
func (k Kind) authority() string {
	if k == Node {
		return NodeAuthority
	}
	return Authority
}

// Names of the authorities' files, without .crt and .key.
const (
	Authority     = "ca"      // of servers and operators
	NodeAuthority = "node-ca" // of nodes
)

// backdated is how far the clock of who looks at a certificate may be behind.
const backdated = time.Hour

// Spec is what a certificate is to say.
type Spec struct {
	Kind  Kind
	Name  string
	Hosts []string // of a server: names and addresses that clients know it by
	Life  time.Duration
}

func (s Spec) files(dir string) Files { return filesOf(dir, string(s.Kind)+"-"+s.Name) }

// Files are those of a certificate and of its key.
type Files struct{ Cert, Key string }

func filesOf(dir, name string) Files {
	return Files{filepath.Join(dir, name+".crt"), filepath.Join(dir, name+".key")}
}

// MakeAuthorities makes both authorities in a directory.
func MakeAuthorities(dir string, life time.Duration, now time.Time) error {
	for _, name := range authorities {
		if err := makeAuthority(dir, name, life, now); err != nil {
			return err
		}
	}
	return nil
}

var authorities = []string{Authority, NodeAuthority}

func makeAuthority(dir, name string, life time.Duration, now time.Time) error {
	title := "Runnel servers and operators"
	if name == NodeAuthority {
		title = "Runnel nodes"
	}
	template := template(title, now, life)
	template.IsCA, template.BasicConstraintsValid, template.MaxPathLenZero = true, true, true
	template.KeyUsage = x509.KeyUsageCertSign | x509.KeyUsageCRLSign
	return issue(template, nil, filesOf(dir, name))
}

// Make makes a certificate, signed by the authority in dir, in the directory out.
func Make(dir, out string, s Spec, now time.Time) (Files, error) {
	if err := checkName(s.Name); err != nil {
		return Files{}, err
	}
	ca := filesOf(dir, s.Kind.authority())
	signer, err := textfile.LoadKeyPair(ca.Cert, ca.Key)
	if err != nil {
		return Files{}, fmt.Errorf("load the CA: %w", err)
	}
	template := template(s.Name, now, s.Life)
	if template.NotAfter.After(signer.Leaf.NotAfter) {
		template.NotAfter = signer.Leaf.NotAfter
	}
	if !template.NotAfter.After(now) {
		return Files{}, fmt.Errorf("the CA certificate %s has expired", ca.Cert)
	}
	template.KeyUsage = x509.KeyUsageDigitalSignature
	if s.Kind != Operator {
		template.ExtKeyUsage = append(template.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
	}
	if s.Kind != Server {
		template.ExtKeyUsage = append(template.ExtKeyUsage, x509.ExtKeyUsageClientAuth)
	}
	for _, host := range s.Hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	files := s.files(out)
	return files, issue(template, &signer, files)
}

const nameAlphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-"

func checkName(name string) error {
	const longest = 64 // of a common name
	if name == "" || len(name) > longest || strings.Trim(name, nameAlphabet) != "" || name[0] == '.' {
		return fmt.Errorf("invalid name %q: use 1 to %d letters, digits and any of ._-", name, longest)
	}
	return nil
}

func template(name string, now time.Time, life time.Duration) *x509.Certificate {
	return &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotBefore: now.Add(-backdated), NotAfter: now.Add(life)}
}

// issue signs a certificate, by itself without a signer, and writes it and its new key.
func issue(template *x509.Certificate, signer *tls.Certificate, to Files) error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return fmt.Errorf("generate a key: %w", err)
	}
	parent, with := template, any(key)
	if signer != nil {
		parent, with = signer.Leaf, signer.PrivateKey
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), with)
	if err != nil {
		return fmt.Errorf("create the certificate: %w", err)
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return fmt.Errorf("encode the key: %w", err)
	}
	if err := write(to.Key, "PRIVATE KEY", secret, 0o600); err != nil {
		return err
	}
	if err := write(to.Cert, "CERTIFICATE", der, 0o644); err != nil {
		return errors.Join(err, os.Remove(to.Key))
	}
	return nil
}

// write writes a new file. One that is there stays as it is.
func write(name, kind string, der []byte, mode os.FileMode) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	if err := errors.Join(pem.Encode(f, &pem.Block{Type: kind, Bytes: der}), f.Sync(), f.Close()); err != nil {
		return errors.Join(fmt.Errorf("write %s: %w", name, err), os.Remove(name))
	}
	return nil
}

// Read is the first certificate of a file: that of a server, not those that vouch for it.
func Read(name string) (*x509.Certificate, error) {
	text, err := textfile.ReadPEM(name)
	if err != nil {
		return nil, err
	}
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			c, err := x509.ParseCertificate(block.Bytes)
			if err != nil {
				return nil, fmt.Errorf("read %s: %w", name, err)
			}
			return c, nil
		}
	}
	return nil, fmt.Errorf("%s contains no certificate", name)
}
