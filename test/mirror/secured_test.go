//go:build faults

package mirror

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/processes"
)

// securedSite is three nodes with TLS on every port, strict authentication, a memory limit, and a CA and a key ring
// of their own. Its clients use a region other than the cluster's.
type securedSite struct {
	*site
	name, certs string
	tls         *tls.Config
}

// startSecuredSites starts the sites of losing-a-site.md, which trust each other's CA.
func startSecuredSites(t *testing.T, flags ...string) (east, west *securedSite) {
	east, west = newSecuredSite(t, "east", flags), newSecuredSite(t, "west", flags)
	for s, other := range map[*securedSite]*securedSite{east: west, west: east} {
		for _, n := range s.Cluster {
			n.Args = append(n.Args, "--delivery-ca", other.file("ca.crt"))
		}
		s.Start()
		s.signIn()
	}
	return east, west
}

func newSecuredSite(t *testing.T, name string, flags []string) *securedSite {
	s := &securedSite{site: newSite(t, 3, flags...), name: name, certs: t.TempDir(), tls: &tls.Config{RootCAs: x509.NewCertPool()}}
	s.region = "eu-west-1"
	runnel := s.Cluster[0].Program
	runnel.MustRun(t, "cert", "cluster", "127.0.0.1", "--cert-dir", s.certs)
	runnel.MustRun(t, "cert", "client", "ann", "--cert-dir", s.certs)
	runnel.MustRun(t, "keyring", "create", "--keyring", s.file("keyring.json"))
	secure := strings.ReplaceAll(`--auth strict --local-operators=off --keyring @keyring.json --grpc-tls-client-ca @ca.crt
		--peer-ca @node-ca.crt --peer-cert @node-127.0.0.1.crt --peer-key @node-127.0.0.1.key
		--grpc-tls-cert @server-127.0.0.1.crt --grpc-tls-key @server-127.0.0.1.key
		--http-tls-cert @server-127.0.0.1.crt --http-tls-key @server-127.0.0.1.key`, "@", s.certs+"/")
	for _, n := range s.Cluster {
		n.Program, n.Args = n.With("RUNNEL_TLS_CA="+s.file("ca.crt"), "GOMEMLIMIT=256MiB"), append(n.Args, strings.Fields(secure)...)
	}
	ca, err := os.ReadFile(s.file("ca.crt"))
	must(t, err)
	s.tls.RootCAs.AppendCertsFromPEM(ca)
	s.https = &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{TLSClientConfig: s.tls.Clone(), MaxIdleConnsPerHost: 8}}
	t.Cleanup(s.https.CloseIdleConnections)
	return s
}

func (s *securedSite) file(name string) string { return filepath.Join(s.certs, name) }

// signIn creates the key of the site's clients, with an operator's certificate.
func (s *securedSite) signIn() {
	operator := s.CLI().With(accessKey{}.env()...).With("RUNNEL_TLS_CERT="+s.file("client-ann.crt"), "RUNNEL_TLS_KEY="+s.file("client-ann.key"))
	must(s.t, json.Unmarshal([]byte(operator.MustRun(s.t, "key", "create", "--operator", "--output", "json")), &s.key))
}

// writeConfig writes NAME.conf, which describes a site to the commands of a runbook.
func (s *site) writeConfig(dir, name, ca string) {
	file := filepath.Join(dir, name)
	must(s.t, os.WriteFile(file+".json", fmt.Appendf(nil, `{"id": %q, "secret": %q}`, s.key.ID, s.key.Secret), 0o600))
	must(s.t, os.WriteFile(file+".conf", fmt.Appendf(nil, "endpoint = %s\ntls-ca = %s\nkey = %s.json\nregion = %s\n", s.Endpoint(), ca, name, s.region), 0o600))
}

// fullName returns the name by which the Go client finds a stream or a queue of the site's region.
func (s *securedSite) fullName(name string) string { return "000000000000/" + s.region + "/" + name }

func (s *securedSite) connect(opts ...client.Option) *client.Client {
	c, err := client.New(s.Endpoint(), append(opts, client.WithTLS(s.tls), client.WithKey(s.key.ID, s.key.Secret, ""))...)
	must(s.t, err)
	s.t.Cleanup(func() { _ = c.Close() })
	return c
}

// awsURL returns the AWS endpoint of the node that the tests keep running.
func (s *securedSite) awsURL() string { return "https://" + s.Cluster[0].HTTP }

// java returns a Java that has the site's key and trusts its CA.
func (s *securedSite) java() processes.Program {
	store := filepath.Join(s.t.TempDir(), "trusted")
	thirdParty("keytool").MustRun(s.t, "-importcert", "-noprompt", "-file", s.file("ca.crt"), "-keystore", store, "-storepass", "public")
	return thirdParty("java").With(s.key.env()...).With("AWS_REGION="+s.region, "JAVA_TOOL_OPTIONS=-Djavax.net.ssl.trustStorePassword=public -Djavax.net.ssl.trustStore="+store)
}
