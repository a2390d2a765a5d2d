package remote

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"os"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/lib/textfile"
)

// Credentials returns the options that make a client use TLS and sign its calls, if the settings and
// the environment ask for that.
func (r *Remote) Credentials() (opts []client.Option, err error) {
	if r.Config.CA != "" {
		secure, err := r.TLS()
		if err != nil {
			return nil, err
		}
		opts = append(opts, client.WithTLS(secure))
	}
	key, err := r.AccessKey()
	if err == nil && key.ID != "" {
		opts = append(opts, client.WithKey(key.ID, key.Secret, key.SessionToken))
	}
	return opts, err
}

// TLS returns the configuration of --tls-ca and --tls-cert.
func (r *Remote) TLS() (*tls.Config, error) {
	cfg, c := &r.Config, &tls.Config{MinVersion: tls.VersionTLS12}
	if cfg.CA != config.SystemCA {
		pem, err := textfile.ReadPEM(cfg.CA)
		if err != nil {
			return nil, cli.Usage("--tls-ca: %w", err)
		}
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM(pem) {
			return nil, cli.Usage("--tls-ca: %s contains no PEM certificate", cfg.CA)
		}
	}
	if cfg.Cert != "" {
		own, err := textfile.LoadKeyPair(cfg.Cert, cfg.Key)
		if err != nil {
			return nil, cli.Usage("--tls-cert: %w", err)
		}
		c.Certificates = []tls.Certificate{own}
	}
	return c, nil
}

// Key is an access key as "runnel key" prints it in JSON and as --key reads it. Only a new key is printed
// with its secrets. The zero value is none.
type Key struct {
	ID           string   `json:"id"`
	Secret       string   `json:"secret,omitempty"`
	SessionToken string   `json:"sessionToken,omitempty"`
	Account      string   `json:"account"`
	User         string   `json:"user"`
	Status       string   `json:"status"` // active, disabled or expired
	Created      string   `json:"created"`
	Expires      string   `json:"expires,omitempty"`
	Policies     []string `json:"policies"`
}

// AccessKey reads the file of --key, or else the variables that AWS's programs use.
func (r *Remote) AccessKey() (k Key, err error) {
	file := r.Config.AccessKey
	if file == "" && r.unsigned {
		return k, nil
	}
	if file == "" {
		k.ID, k.Secret, k.SessionToken = os.Getenv("AWS_ACCESS_KEY_ID"), os.Getenv("AWS_SECRET_ACCESS_KEY"), os.Getenv("AWS_SESSION_TOKEN")
		if (k.ID == "") != (k.Secret == "") {
			return k, cli.Usage("AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY must be set together")
		}
		return k, nil
	}
	text, err := cli.ReadJSON(file, cli.MaxTextFile)
	if err == nil {
		err = json.Unmarshal(text, &k)
	}
	if err == nil && (k.ID == "" || k.Secret == "") {
		err = fmt.Errorf(`%s must contain "id" and "secret", as printed by "runnel key create --output json"`, file)
	}
	if err != nil {
		return k, cli.Usage("--key: %w", err)
	}
	return k, nil
}
