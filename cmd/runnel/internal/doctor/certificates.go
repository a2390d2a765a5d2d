package doctor

import (
	"crypto/x509"
	"fmt"
	"io/fs"
	"net"
	"os"
	"time"

	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/host/cert"
	"github.com/runnel-io/runnel/internal/lib/textfile"
)

func (f *findings) certificates(cfg *config.Server, now time.Time) {
	since := len(f.Findings)
	given := false
	for _, c := range []struct{ name, cert, key, at string }{
		{"peer-cert", cfg.PeerCert, cfg.PeerKey, ""}, // nodes know each other by the authority alone
		{"grpc-tls-cert", cfg.GRPCCert, cfg.GRPCKey, reached(cfg.GRPC, cfg.AdvertiseGRPC)},
		{"http-tls-cert", cfg.HTTPCert, cfg.HTTPKey, reached(cfg.HTTP, cfg.AdvertiseHTTP)},
	} {
		if c.cert == "" {
			continue
		}
		given = true
		pair, err := textfile.LoadKeyPair(c.cert, c.key)
		if err != nil {
			f.Add("certificates", Fail, fmt.Sprintf("--%s: %v", c.name, err), `specify a matching certificate and key; "runnel cert" creates them`)
			continue
		}
		f.CheckExpiry("--"+c.name, pair.Leaf.NotAfter, now)
		host, _, _ := net.SplitHostPort(c.at)
		if host == "" || pair.Leaf.VerifyHostname(host) == nil {
			continue
		}
		f.Add("certificates", Warn, fmt.Sprintf("--%s is not valid for %s, the host that clients connect to", c.name, host),
			`add the host with "runnel cert cluster NAME --hosts `+host+`"`)
	}
	for _, ca := range []struct{ name, file string }{{"peer-ca", cfg.PeerCA}, {"grpc-tls-client-ca", cfg.GRPCClientCA}} {
		if ca.file == "" {
			continue
		}
		c, err := cert.Read(ca.file)
		if err != nil {
			f.Add("certificates", Fail, fmt.Sprintf("--%s: %v", ca.name, err), "specify a PEM file with the CA certificate")
			continue
		}
		f.CheckExpiry("--"+ca.name, c.NotAfter, now)
	}
	f.signed(cfg, now)
	if given {
		f.PassIfNone(since, "certificates", "valid for more than 30 days")
	}
}

// signed tells whether other nodes will know this one.
func (f *findings) signed(cfg *config.Server, now time.Time) {
	if cfg.PeerCA == "" {
		return
	}
	pem, err := textfile.ReadPEM(cfg.PeerCA)
	if err != nil {
		return // which is told already
	}
	node, err := cert.Read(cfg.PeerCert)
	if err != nil || now.After(node.NotAfter) {
		return // as well
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		if _, err := node.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{usage}}); err != nil {
			f.Add("certificates", Fail, "other nodes will reject --peer-cert: "+err.Error(), `use a certificate that is signed by --peer-ca; "runnel cert node NAME --out NEW_DIR" creates one`)
			return
		}
	}
}

// secrets looks at who may read the files that hold keys.
func (f *findings) secrets(cfg *config.Server) {
	since, given := len(f.Findings), false
	for _, s := range []struct{ name, file string }{
		{"peer-key", cfg.PeerKey}, {"grpc-tls-key", cfg.GRPCKey}, {"http-tls-key", cfg.HTTPKey}, {"keyring", cfg.Keyring},
	} {
		if s.file == "" {
			continue
		}
		given = true
		info, err := os.Stat(s.file)
		switch {
		case err != nil:
			f.Add("secrets", Fail, fmt.Sprintf("--%s: %v", s.name, err), "specify an existing file")
		case info.Mode().Perm()&0o007 != 0:
			f.Add("secrets", Warn, fmt.Sprintf("every user on this machine has access to --%s (%s)", s.name, mode(info)), "chmod 600 "+s.file)
		}
	}
	if given {
		f.PassIfNone(since, "secrets", "key files are not world-accessible")
	}
}

func mode(info fs.FileInfo) string { return fmt.Sprintf("%04o", info.Mode().Perm()) }
