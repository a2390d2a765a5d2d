package main

import (
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"strings"
	"time"

	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/destination/directory"
	"github.com/runnel-io/runnel/delivery/destination/iceberg"
	"github.com/runnel-io/runnel/delivery/destination/postgres"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/textfile"
)

// catalogOf is the catalog of tables that delivery streams append to, nil for none.
func catalogOf(ctx context.Context, cfg *config.Node, roots *x509.CertPool) (*iceberg.Catalog, error) {
	if cfg.IcebergCatalog == "" {
		return nil, nil
	}
	locate, err := locationsOf(ctx, cfg, roots)
	if err != nil {
		return nil, err
	}
	secret := func() (string, error) {
		if cfg.IcebergToken == "" {
			return "", nil
		}
		b, err := textfile.ReadFile(cfg.IcebergToken, maxTextFile)
		return strings.TrimSpace(string(b)), err
	}
	if _, err := secret(); err != nil {
		return nil, usage("--iceberg-token: %w", err)
	}
	c := &iceberg.Catalog{URL: cfg.IcebergCatalog, Client: operatorClient(roots), Locate: locate}
	c.Client.Timeout = 2 * time.Minute
	if strings.HasPrefix(c.URL, "postgres") {
		c.SQL, err = databaseOf(c.URL, secret)
		return c, err
	}
	if cfg.IcebergToken != "" {
		c.Token = secret
	}
	return c, nil
}

// databaseOf is the PostgreSQL that has a catalog.
func databaseOf(place string, password func() (string, error)) (*postgres.Server, error) {
	u, err := url.Parse(place)
	if err != nil {
		return nil, usage("--iceberg-catalog: invalid URL")
	}
	if _, has := u.User.Password(); has || u.User.Username() == "" || strings.Trim(u.Path, "/") == "" {
		return nil, usage("--iceberg-catalog: use postgresql://USER@HOST/DATABASE, and put the password in the --iceberg-token file")
	}
	if err := only("--iceberg-catalog", u.Query(), "sslmode"); err != nil {
		return nil, err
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

// locationsOf finds the files of tables where the buckets of delivery streams are.
func locationsOf(ctx context.Context, cfg *config.Node, roots *x509.CertPool) (func(url string) (iceberg.Store, string, error), error) {
	place := cfg.DeliveryTo
	if scheme, _, isURL := strings.Cut(place, "://"); isURL && scheme != "file" {
		cloud, open, err := cloudOf(ctx, place, roots)
		return func(url string) (iceberg.Store, string, error) {
			bucket, name, ok := locationIn(cloud, url)
			if !ok {
				return nil, "", fmt.Errorf("%s is outside the %s:// store that the nodes write to (--delivery-to)", url, scheme)
			}
			store, err := open(bucket, "")
			return store, name, err
		}, err
	}
	place = cmp.Or(strings.TrimPrefix(place, "file://"), filepath.Join(cfg.DataDir, "delivery"))
	place, err := filepath.Abs(place)
	if err != nil {
		return nil, err
	}
	all, err := directory.Open(place)
	return func(url string) (iceberg.Store, string, error) {
		name, ok := strings.CutPrefix(strings.TrimPrefix(strings.TrimPrefix(url, "file:"), "//"), place+"/")
		if !ok {
			return nil, "", fmt.Errorf("%s is outside %s, the directory that the nodes write to (--delivery-to)", url, place)
		}
		return all, name, nil
	}, err
}
