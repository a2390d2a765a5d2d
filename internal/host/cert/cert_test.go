package cert

import (
	"crypto/x509"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestWhoMayBeWhat has each authority look at each kind of certificate.
func TestWhoMayBeWhat(t *testing.T) {
	dir, now := t.TempDir(), time.Now()
	if err := MakeAuthorities(dir, 48*time.Hour, now); err != nil {
		t.Fatal(err)
	}
	pool := func(name string) *x509.CertPool {
		pem, err := os.ReadFile(filepath.Join(dir, name+".crt"))
		if err != nil {
			t.Fatal(err)
		}
		p := x509.NewCertPool()
		p.AppendCertsFromPEM(pem)
		return p
	}
	for _, c := range []struct {
		kind                     Kind
		node, server, asOperator bool
	}{
		{Node, true, false, false},
		{Server, false, true, false},
		{Operator, false, false, true},
	} {
		files, err := Make(dir, dir, Spec{Kind: c.kind, Name: "one", Hosts: []string{"one.example.com"}, Life: time.Hour}, now)
		if err != nil {
			t.Fatal(err)
		}
		made, err := Read(files.Cert)
		if err != nil {
			t.Fatal(err)
		}
		fits := func(authority string, usage x509.ExtKeyUsage) bool {
			_, err := made.Verify(x509.VerifyOptions{Roots: pool(authority), KeyUsages: []x509.ExtKeyUsage{usage}, CurrentTime: now})
			return err == nil
		}
		asNode := fits(NodeAuthority, x509.ExtKeyUsageServerAuth) && fits(NodeAuthority, x509.ExtKeyUsageClientAuth)
		if asNode != c.node || fits(Authority, x509.ExtKeyUsageServerAuth) != c.server || fits(Authority, x509.ExtKeyUsageClientAuth) != c.asOperator {
			t.Errorf("a %s certificate is taken for something else", c.kind)
		}
		if info, err := os.Stat(files.Key); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("the key is for others to read: %v %v", info, err)
		}
	}
}

func TestLives(t *testing.T) {
	dir, now := t.TempDir(), time.Now()
	if err := MakeAuthorities(dir, time.Hour, now); err != nil {
		t.Fatal(err)
	}
	files, err := Make(dir, dir, Spec{Kind: Node, Name: "one", Life: 2 * time.Hour}, now)
	if err != nil {
		t.Fatal(err)
	}
	if c, err := Read(files.Cert); err != nil || c.NotAfter.After(now.Add(time.Hour)) {
		t.Errorf("a certificate outlives its authority: %v %v", c, err)
	}
	if _, err := Make(dir, dir, Spec{Kind: Node, Name: "two", Life: time.Hour}, now.Add(2*time.Hour)); err == nil || !strings.Contains(err.Error(), "expired") {
		t.Errorf("an expired authority signs: %v", err)
	}
}
