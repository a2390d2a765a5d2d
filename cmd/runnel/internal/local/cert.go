package local

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/host/cert"
)

// Cert returns "runnel cert".
func Cert(std cli.Stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "cert",
		Short:   "Create, renew and inspect TLS certificates",
		GroupID: "node",
		Long: `Create, renew and inspect the TLS certificates of a cluster.

"runnel cert cluster" creates everything that the nodes need in one step. The other commands create one item each.

"runnel cert ca" creates two certificate authorities (CAs): ca.crt signs server and operator certificates, and
node-ca.crt signs the certificates that nodes present to each other. The CAs' .key files can issue certificates, so
keep them off the nodes.

No certificate outlives its CA. Only "runnel cert cluster" overwrites files, to renew them; the other commands exit
with code 10 if a file exists.`,
		Example: `  runnel cert cluster one two three
  runnel cert ca
  runnel cert node one
  runnel cert server one --hosts one.example.com,10.0.0.1
  runnel cert client ann
  runnel cert show`,
	}
	cmd.AddCommand(
		newCertCluster(std),
		newCertAuthorities(std),
		newCertMake(std, cert.Node, "Create a node's certificate for peer connections (--peer-cert)"),
		newCertMake(std, cert.Server, "Create a node's server certificate (--grpc-tls-cert, --http-tls-cert)"),
		newCertMake(std, cert.Operator, "Create an operator's client certificate (--tls-cert)"),
		newCertShow(std),
	)
	return cmd
}

// certSettings are what all "runnel cert" commands share.
type certSettings struct {
	config.Settings

	dir  string
	days int
}

func (s *certSettings) addDir() {
	s.Add(config.Setting{Name: "cert-dir", Usage: "`DIR` that holds the CA certificates and keys", Default: "certs", Parse: config.Text(&s.dir)})
}

func (s *certSettings) addDays(deflt string) {
	const century = 36_500
	s.Add(config.Setting{Name: "days", Usage: "`NUMBER` of days for which the certificate is valid", Default: deflt, Parse: config.Int(&s.days, 1, century)})
}

func (s *certSettings) addHosts(to *string, usage string) {
	s.Add(config.Setting{Name: "hosts", Usage: usage, Default: "", Parse: cli.AnyText(to)})
}

func (s *certSettings) addOut(to *string) {
	s.Add(config.Setting{Name: "out", Usage: "`DIR` to write the new files to (default: --cert-dir)", Default: "", Parse: cli.AnyText(to)})
}

func (s *certSettings) life() time.Duration { return time.Duration(s.days) * 24 * time.Hour }

// bind gives cmd the flags and runs do when they are read.
func (s *certSettings) bind(cmd *cobra.Command, do func(args []string) error) *cobra.Command {
	return cli.Bind(cmd, &s.Settings, func(_ context.Context, args []string) error {
		err := do(args)
		if errors.Is(err, fs.ErrExist) {
			return &cli.Failure{Code: cli.ExitInUse, Err: err, Hint: "Existing files are not overwritten. Write to another directory with --out, then move the files into place."}
		}
		return err
	})
}

func newCertAuthorities(std cli.Stdio) *cobra.Command {
	s := &certSettings{}
	s.addDir()
	s.addDays("3650")
	cmd := &cobra.Command{
		Use:     "ca",
		Short:   "Create the certificate authorities of a cluster",
		Example: "  runnel cert ca\n  runnel cert ca --cert-dir /media/vault/runnel",
		Args:    cobra.NoArgs,
	}
	return s.bind(cmd, func([]string) error {
		if err := cert.MakeAuthorities(s.dir, s.life(), time.Now()); err != nil {
			return err
		}
		_, err := fmt.Fprintf(std.Out, "created %s and %s, and their keys\n", filepath.Join(s.dir, cert.Authority+".crt"), filepath.Join(s.dir, cert.NodeAuthority+".crt"))
		return err
	})
}

func newCertMake(std cli.Stdio, kind cert.Kind, short string) *cobra.Command {
	s := &certSettings{}
	var out, hosts string
	s.addDir()
	s.addDays("365")
	s.addOut(&out)
	example := "  runnel cert " + string(kind) + " one"
	if kind == cert.Server {
		s.addHosts(&hosts, "comma-separated host `NAMES` and IP addresses that clients use for the node; localhost is always included")
		example += " --hosts one.example.com,10.0.0.1"
	}
	cmd := &cobra.Command{
		Use:     string(kind) + " NAME",
		Short:   short,
		Example: example + "\n" + example + " --out renewed   # to replace an expiring certificate",
		Args:    cli.OneArg("specify one " + string(kind) + " name"),
	}
	return s.bind(cmd, func(args []string) error {
		spec := cert.Spec{Kind: kind, Name: args[0], Life: s.life()}
		if kind == cert.Server {
			spec.Hosts = hostsOf(hosts)
		}
		files, err := cert.Make(s.dir, cmp.Or(out, s.dir), spec, time.Now())
		if errors.Is(err, fs.ErrNotExist) {
			return &cli.Failure{Code: cli.ExitUsage, Err: err, Hint: `Create the CAs first with "runnel cert ca", or specify their directory with --cert-dir.`}
		}
		if err != nil {
			return err
		}
		_, err = fmt.Fprintf(std.Out, "created %s and %s\n", files.Cert, files.Key)
		return err
	})
}

// hostsOf are those of a list, and this machine.
func hostsOf(list string) []string {
	hosts := []string{"localhost", "127.0.0.1", "::1"}
	for host := range strings.SplitSeq(list, ",") {
		if host = strings.TrimSpace(host); host != "" {
			hosts = append(hosts, host)
		}
	}
	return hosts
}
