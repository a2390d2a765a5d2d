package main

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"os"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/domain/config"
	"github.com/runnel-io/runnel/internal/lib/textfile"
)

// credentialsOf are the options of a client that speaks TLS and signs, as far as cfg and
// the environment say so.
func credentialsOf(cfg *config.Client) (opts []client.Option, err error) {
	if cfg.CA != "" {
		secure, err := clientTLS(cfg)
		if err != nil {
			return nil, err
		}
		opts = append(opts, client.WithTLS(secure))
	}
	key, err := accessKeyOf(cfg.AccessKey, os.Getenv)
	if err == nil && key.ID != "" {
		opts = append(opts, client.WithKey(key.ID, key.Secret, key.SessionToken))
	}
	return opts, err
}

func clientTLS(cfg *config.Client) (*tls.Config, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	if cfg.CA != config.SystemCA {
		pem, err := textfile.ReadPEM(cfg.CA)
		if err != nil {
			return nil, usage("--tls-ca: %w", err)
		}
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM(pem) {
			return nil, usage("--tls-ca: %s contains no PEM certificate", cfg.CA)
		}
	}
	if cfg.Cert != "" {
		own, err := textfile.LoadKeyPair(cfg.Cert, cfg.Key)
		if err != nil {
			return nil, usage("--tls-cert: %w", err)
		}
		c.Certificates = []tls.Certificate{own}
	}
	return c, nil
}

// accessKeyOf reads an access key: from the file, or else from the variables of AWS's
// programs. The zero value is none.
func accessKeyOf(file string, env func(string) string) (k keyView, err error) {
	if file == "" {
		k.ID, k.Secret, k.SessionToken = env("AWS_ACCESS_KEY_ID"), env("AWS_SECRET_ACCESS_KEY"), env("AWS_SESSION_TOKEN")
		if (k.ID == "") != (k.Secret == "") {
			return k, usage("AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY must be set together")
		}
		return k, nil
	}
	text, err := readJSON(file, maxTextFile)
	if err == nil {
		err = json.Unmarshal(text, &k)
	}
	if err == nil && (k.ID == "" || k.Secret == "") {
		err = fmt.Errorf(`%s must contain "id" and "secret", as printed by "runnel key create --output json"`, file)
	}
	if err != nil {
		return k, usage("--key: %w", err)
	}
	return k, nil
}
