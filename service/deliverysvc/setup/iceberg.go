package setup

import (
	"cmp"
	"crypto/x509"
	"net"
	"net/url"
	"strings"
	"time"

	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/destination/iceberg"
	"github.com/runnel-io/runnel/delivery/destination/postgres"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/lib/textfile"
	"github.com/runnel-io/runnel/objectstore"
)

// maxTokenFile limits the size of the file that --iceberg-token names.
const maxTokenFile = 1 << 20

// openCatalog returns the Iceberg catalog, or nil if there is none. Its tables' files must be in buckets.
func openCatalog(cfg *config.Node, buckets *objectstore.Buckets, roots *x509.CertPool) (*iceberg.Catalog, error) {
	if cfg.IcebergCatalog == "" {
		return nil, nil
	}
	secret := func() (string, error) {
		if cfg.IcebergToken == "" {
			return "", nil
		}
		b, err := textfile.ReadFile(cfg.IcebergToken, maxTokenFile)
		return strings.TrimSpace(string(b)), err
	}
	if _, err := secret(); err != nil {
		return nil, invalid("--iceberg-token: %w", err)
	}
	locate := func(url string) (iceberg.Store, string, error) { return buckets.Locate(url) }
	c := &iceberg.Catalog{URL: cfg.IcebergCatalog, Client: objectstore.HTTPClient(roots), Locate: locate}
	c.Client.Timeout = 2 * time.Minute
	if strings.HasPrefix(c.URL, "postgres") {
		var err error
		c.SQL, err = postgresServer(c.URL, secret)
		return c, err
	}
	if cfg.IcebergToken != "" {
		c.Token = secret
	}
	return c, nil
}

// postgresServer returns the PostgreSQL server that holds a JDBC catalog.
func postgresServer(address string, password func() (string, error)) (*postgres.Server, error) {
	u, err := url.Parse(address)
	if err != nil {
		return nil, invalid("--iceberg-catalog: invalid URL")
	}
	if _, has := u.User.Password(); has || u.User.Username() == "" || strings.Trim(u.Path, "/") == "" {
		return nil, invalid("--iceberg-catalog: use postgresql://USER@HOST/DATABASE, and put the password in the --iceberg-token file")
	}
	for name := range u.Query() {
		if name != "sslmode" {
			return nil, invalid("--iceberg-catalog: unknown parameter %q; valid parameters: sslmode", name)
		}
	}
	return &postgres.Server{
		At: definition.Database{
			Address: net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "5432")), Name: strings.Trim(u.Path, "/"), TLS: cmp.Or(u.Query().Get("sslmode"), "prefer"),
		},
		Dial: (&net.Dialer{Timeout: 10 * time.Second, KeepAlive: 30 * time.Second}).DialContext,
		Login: func() (string, string, error) {
			secret, err := password()
			return u.User.Username(), secret, err
		},
	}, nil
}
