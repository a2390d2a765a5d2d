package connect

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/delivery/reach"
	"github.com/runnel-io/runnel/delivery/secrets"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/runnelsource"
)

// secretLifetime is how soon a changed secret takes effect.
const secretLifetime = 30 * time.Second

// Network is what a node's mirrors may use to reach their sources.
type Network struct {
	Reach reach.Policy
	// Each of the rest may be nil.
	Dial    func(ctx context.Context, address string) (net.Conn, error) // replaces TCP in tests
	AWS     aws.CredentialsProvider
	Secrets *secrets.Directory
	// Copied returns a shard of a mirror's copy, as kinesissource.Config.Copied does.
	Copied func(m *definition.Mirror, name string, shard uint32) (mirror.Shard, bool)
	// CopyIsForeign is as in kinesissource.Config. It must be set if Copied is.
	CopyIsForeign func(m *definition.Mirror, name string) bool
}

// dial makes every connection of a mirror.
func (n *Network) dial(ctx context.Context, address string) (net.Conn, error) {
	dialer := n.Reach.Dialer()
	if n.Dial == nil {
		return dialer.DialContext(ctx, "tcp", address)
	}
	if err := dialer.ControlContext(ctx, "tcp", address, nil); err != nil {
		return nil, err
	}
	return n.Dial(ctx, address)
}

func (n *Network) config(m *definition.Mirror) (cfg runnelsource.Config, err error) {
	cfg = runnelsource.Config{Dial: n.dial, CreatedMs: m.CreatedMs, Credentials: n.AWS, Mirror: m.Stopper()}
	if (m.Spec.Secret != "" || m.Spec.TLSSecret != "") && n.Secrets == nil {
		return cfg, errors.New("the mirror names a secret, which needs --delivery-secrets on every node")
	}
	if m.Spec.Secret != "" {
		cfg.Credentials = aws.NewCredentialsCache(aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) { return n.credentials(&m.Spec) }))
		if _, err := n.credentials(&m.Spec); err != nil {
			return cfg, err
		}
	}
	cfg.TLS, err = n.tls(&m.Spec)
	return cfg, err
}

func (n *Network) read(spec *definition.Spec, secret string, members ...string) ([]string, error) {
	values, err := n.Secrets.Read(awsarn.New("secretsmanager", spec.Realm(), "secret:"+secret), members...)
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("secret %.200q is not a file in the node's --delivery-secrets directory", secret)
	}
	return values, err
}

// credentialForms are the members that a secret may have. The error of the last form is the one to show.
var credentialForms = [][]string{
	{"id", "secret", "sessionToken"}, // as "runnel key create" prints them
	{"id", "secret"},
	{"access_key_id", "secret_access_key", "session_token"},
	{"access_key_id", "secret_access_key"},
}

func (n *Network) credentials(spec *definition.Spec) (_ aws.Credentials, err error) {
	for _, members := range credentialForms {
		var values []string // from one read, because the file may be replaced at any time
		if values, err = n.read(spec, spec.Secret, members...); err == nil {
			values = append(values, "")
			return aws.Credentials{
				AccessKeyID: values[0], SecretAccessKey: values[1], SessionToken: values[2], CanExpire: true, Expires: time.Now().Add(secretLifetime),
			}, nil
		}
	}
	return aws.Credentials{}, err
}

func (n *Network) tls(spec *definition.Spec) (*tls.Config, error) {
	cfg, name := n.Reach.TLS(), spec.TLSSecret
	if name == "" {
		return cfg, nil
	}
	if ca, err := n.read(spec, name, "ca"); err == nil {
		if cfg.RootCAs = x509.NewCertPool(); !cfg.RootCAs.AppendCertsFromPEM([]byte(ca[0])) {
			return nil, fmt.Errorf(`member "ca" of secret %q has no PEM certificate`, name)
		}
		if _, err := n.read(spec, name, "cert"); err != nil {
			return cfg, nil
		}
	}
	// Reading it for each connection picks up a renewed certificate.
	cfg.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		pair, err := n.read(spec, name, "cert", "key")
		if err != nil {
			return nil, err
		}
		cert, err := tls.X509KeyPair([]byte(pair[0]), []byte(pair[1]))
		if err != nil {
			return nil, fmt.Errorf("secret %q: %w", name, err)
		}
		return &cert, nil
	}
	_, err := cfg.GetClientCertificate(nil)
	return cfg, err
}
