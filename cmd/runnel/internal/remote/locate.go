package remote

import (
	"cmp"
	"crypto/x509"
	"net"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/host/cert"
	"github.com/runnel-io/runnel/internal/lib/textfile"
)

const defaultGRPC = "127.0.0.1:7070"

// Listener is one of a node's listeners, as the configuration describes it to "runnel server".
type Listener struct {
	Listen, Advertised string

	certFile string
	caFiles  []string // that may have signed certFile
}

// ConfiguredListener returns the listener "grpc" or "http" from the settings that cmd can see.
func ConfiguredListener(cmd *cobra.Command, name string) Listener {
	v := givenValues(cmd, name, "advertise-"+name, name+"-tls-cert", "grpc-tls-client-ca", "peer-ca")
	l := Listener{Listen: v[0], Advertised: v[1], certFile: v[2]}
	l.caFiles = []string{v[3], filepath.Join(filepath.Dir(l.certFile), cert.Authority+".crt"), v[4]}
	return l
}

// givenValues returns the value of each setting, or "" if no flag, variable or file sets it. The command
// need not have these settings. It reports a faulty file itself, so errors are ignored here.
func givenValues(cmd *cobra.Command, names ...string) []string {
	values, s := make([]string, len(names)), &config.Settings{}
	for i, name := range names {
		s.Add(config.Setting{Name: name, Usage: usageOf(name), Parse: cli.AnyText(&values[i])})
	}
	_ = s.Load(cli.Sources(cmd), config.Known()...)
	for i, name := range names {
		if f := cmd.Flags().Lookup(name); f != nil && f.Changed {
			values[i] = f.Value.String()
		}
	}
	return values
}

// usageOf marks the settings that name files, so that ~ is expanded in them.
func usageOf(name string) string {
	switch name {
	case "grpc-tls-cert", "http-tls-cert", "grpc-tls-client-ca", "peer-ca":
		return "`FILE`"
	}
	return ""
}

// address returns where a client on the node's machine reaches the listener, or "" if that is unknown.
// It prefers the listen address, because a caller at that address can be a local operator.
func (l Listener) address() string {
	host, port, err := net.SplitHostPort(l.Listen)
	if err != nil || port == "0" || config.Address(new(string))(l.Listen) != nil {
		return ""
	}
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1"
	}
	if leaf, err := cert.Read(l.certFile); err == nil && leaf.VerifyHostname(host) != nil && l.Advertised != "" {
		return l.Advertised
	}
	return net.JoinHostPort(host, port)
}

// CA returns a value for --tls-ca that verifies the listener's certificate, or "" if it has none.
func (l Listener) CA() string {
	if l.certFile == "" {
		return ""
	}
	leaf, err := cert.Read(l.certFile)
	if err != nil {
		return l.certFile // loading it reports the reason
	}
	// An expired certificate should be reported as expired, and not as unknown.
	opts := x509.VerifyOptions{Intermediates: poolOf(l.certFile), CurrentTime: leaf.NotAfter}
	for _, file := range l.caFiles {
		opts.Roots = poolOf(file)
		if _, err := leaf.Verify(opts); err == nil {
			return file
		}
	}
	if _, err := leaf.Verify(x509.VerifyOptions{Intermediates: opts.Intermediates}); err == nil {
		return config.SystemCA
	}
	return l.certFile // trusts this node, and the others if the file has its chain
}

// poolOf returns an empty pool if the file cannot be read.
func poolOf(file string) *x509.CertPool {
	pool := x509.NewCertPool()
	if pem, err := textfile.ReadPEM(file); err == nil {
		pool.AppendCertsFromPEM(pem)
	}
	return pool
}

// locate makes --endpoint and --tls-ca default to the node that the configuration describes.
func (r *Remote) locate(cmd *cobra.Command) {
	l := ConfiguredListener(cmd, "grpc")
	l.Listen = cmp.Or(l.Listen, defaultGRPC)
	endpoint, own := givenValues(cmd, "endpoint")[0], l.address()
	if endpoint == "" && own != "" {
		r.Config.Endpoint = own
	}
	// Another endpoint may belong to another cluster, with another CA or without TLS.
	if r.Config.CA == "" && (endpoint == "" || endpoint == own || endpoint == l.Advertised) {
		r.Config.CA = l.CA()
	}
}
