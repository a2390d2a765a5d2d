package cert

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"slices"
	"time"

	"github.com/runnel-io/runnel/internal/lib/textfile"
)

// Soon is how long before its end a certificate is to be renewed.
const Soon = 30 * 24 * time.Hour

// Done is what Cluster did with a certificate.
type Done string

// What Cluster does.
const (
	Made    Done = "made"
	Renewed Done = "renewed"
	Kept    Done = "kept"
)

// Result is what became of a certificate.
type Result struct {
	File string
	Done Done
}

// Lives are how long new certificates are good.
type Lives struct{ Authorities, Others time.Duration }

// Cluster makes what nodes of these names need to speak TLS and is not there: the authorities,
// in dir, and in out for each node a certificate for the others and one for clients, who also
// know it by hosts. It renews what expires soon or does not fit, and keeps the rest. A renewed
// certificate has the hosts that the old one had, too. If out is another directory it gets the
// certificates of the authorities as well, and never their keys.
func Cluster(dir, out string, names, hosts []string, lives Lives, now time.Time) ([]Result, error) {
	for _, name := range names {
		if err := checkName(name); err != nil {
			return nil, err
		}
	}
	var results []Result
	for _, name := range authorities {
		done, err := ensureAuthority(dir, out, name, lives.Authorities, now)
		if err == nil {
			err = publish(dir, out, name)
		}
		if err != nil {
			return results, err
		}
		results = append(results, Result{filesOf(dir, name).Cert, done})
	}
	for _, name := range names {
		for _, s := range []Spec{
			{Kind: Node, Name: name, Life: lives.Others},
			{Kind: Server, Name: name, Life: lives.Others, Hosts: append([]string{name}, hosts...)},
		} {
			done, err := ensure(dir, out, s, now)
			if err != nil {
				return results, err
			}
			results = append(results, Result{s.files(out).Cert, done})
		}
	}
	return results, nil
}

func ensureAuthority(dir, out, name string, life time.Duration, now time.Time) (Done, error) {
	files := filesOf(dir, name)
	_, err := os.Stat(files.Cert)
	if !errors.Is(err, fs.ErrNotExist) {
		return Kept, err
	}
	// A new one would shut out who has a certificate of the old one.
	for _, left := range []string{files.Key, filesOf(out, name).Cert} {
		if _, err := os.Stat(left); err == nil {
			return "", fmt.Errorf("%s exists, but the CA certificate %s is missing; restore the CA certificate or remove the first file", left, files.Cert)
		}
	}
	return Made, makeAuthority(dir, name, life, now)
}

// publish puts the certificate of an authority beside those that it signs.
func publish(dir, out, name string) error {
	from, to := filesOf(dir, name).Cert, filesOf(out, name).Cert
	c, err := Read(from)
	if err != nil {
		return err
	}
	there, err := Read(to)
	if errors.Is(err, fs.ErrNotExist) {
		return write(to, "CERTIFICATE", c.Raw, 0o644)
	}
	if err == nil && !there.Equal(c) {
		err = fmt.Errorf("%s and %s are from different CAs; remove the one that does not belong to the cluster", to, from)
	}
	return err
}

func ensure(dir, out string, s Spec, now time.Time) (Done, error) {
	old, err := Read(s.files(out).Cert)
	if errors.Is(err, fs.ErrNotExist) {
		return Made, replace(dir, out, s, now)
	}
	if err != nil {
		return "", err
	}
	ca, err := Read(filesOf(dir, s.Kind.authority()).Cert)
	if err != nil {
		return "", err
	}
	whole, err := hasKey(s.files(out))
	if err != nil {
		return "", err
	}
	if whole && fits(old, ca, s, now) {
		return Kept, nil
	}
	s.Hosts = withHostsOf(s.Hosts, old)
	return Renewed, replace(dir, out, s, now)
}

// hasKey tells whether the key of a certificate is there. After a crash it may be another's.
func hasKey(f Files) (bool, error) {
	cert, err := textfile.ReadPEM(f.Cert)
	if err != nil {
		return false, err
	}
	key, err := textfile.ReadPEM(f.Key)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	_, err = tls.X509KeyPair(cert, key)
	return err == nil, nil
}

// fits tells whether a certificate says what it should, for long enough or as long as a new one could.
func fits(c, ca *x509.Certificate, s Spec, now time.Time) bool {
	if c.CheckSignatureFrom(ca) != nil {
		return false
	}
	for _, host := range s.Hosts {
		if !has(c, host) {
			return false
		}
	}
	soon := min(Soon, c.NotAfter.Sub(c.NotBefore)/3) // short lives are not renewed all the time
	return c.NotAfter.After(now.Add(soon)) || c.NotAfter.After(now) && !c.NotAfter.Before(ca.NotAfter)
}

func has(c *x509.Certificate, host string) bool {
	if ip := net.ParseIP(host); ip != nil {
		return slices.ContainsFunc(c.IPAddresses, ip.Equal)
	}
	return slices.Contains(c.DNSNames, host)
}

func withHostsOf(hosts []string, old *x509.Certificate) []string {
	all := append([]string{}, old.DNSNames...)
	for _, ip := range old.IPAddresses {
		all = append(all, ip.String())
	}
	for _, host := range hosts {
		if !has(old, host) {
			all = append(all, host)
		}
	}
	return all
}

// replace makes a certificate and moves it to where the old one is, whole. A node that reads
// the new key with the old certificate stays with what it has, and looks again.
func replace(dir, out string, s Spec, now time.Time) error {
	fresh, err := os.MkdirTemp(out, ".new-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(fresh) }()
	made, err := Make(dir, fresh, s, now)
	if err != nil {
		return err
	}
	to := s.files(out)
	if err := os.Rename(made.Key, to.Key); err != nil {
		return err
	}
	return os.Rename(made.Cert, to.Cert)
}
