package local

import (
	"cmp"
	"math"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/host/cert"
)

// authorityLife is that of "runnel cert ca".
const authorityLife = 3650 * 24 * time.Hour

func newCertCluster(std cli.Stdio) *cobra.Command {
	s := &certSettings{}
	var out, hosts string
	s.addDir()
	s.addDays("365")
	s.addOut(&out)
	s.addHosts(&hosts, "comma-separated host `NAMES` and IP addresses to add to every server certificate, besides the node's name and localhost")
	cmd := &cobra.Command{
		Use:   "cluster NAME...",
		Short: "Create or renew all certificates for the named nodes",
		Long: `Create all certificates that a cluster needs to use TLS on every connection. NAME is the host name or IP address
that clients use for a node.

Run the command again at any time to renew. It keeps valid certificates and replaces those that expire within 30
days or lack a requested name. Running nodes reload the files automatically.

Start node NAME with:
  --peer-ca node-ca.crt --peer-cert node-NAME.crt --peer-key node-NAME.key
  --grpc-tls-cert server-NAME.crt --grpc-tls-key server-NAME.key --grpc-tls-client-ca ca.crt
  --http-tls-cert server-NAME.crt --http-tls-key server-NAME.key

Give clients ca.crt, as --tls-ca or $AWS_CA_BUNDLE. Keep ca.key and node-ca.key private: they can issue
certificates. With --out, those two keys stay in --cert-dir, and everything that nodes and clients need is written
to --out.`,
		Example: "  runnel cert cluster one two three\n  runnel cert cluster 10.0.0.1 10.0.0.2 10.0.0.3 --hosts runnel.example.com\n" +
			"  runnel cert cluster one two three --cert-dir /media/vault/runnel --out certs",
		Args: cli.Args(1, math.MaxInt, "specify the node names, for example: one two three"),
	}
	return s.bind(cmd, func(names []string) error {
		now := time.Now()
		results, err := cert.Cluster(s.dir, cmp.Or(out, s.dir), names, hostsOf(hosts), cert.Lives{Authorities: authorityLife, Others: s.life()}, now)
		t := cli.NewTable(std.Out)
		for _, r := range results {
			c, unread := cert.Read(r.File)
			if unread != nil {
				return unread
			}
			t.Row(r.Done, r.File, "expires in "+cli.Plural(viewOfCert(r.File, c, now).DaysLeft, "day"))
		}
		if unwritten := t.Flush(); err == nil {
			err = unwritten
		}
		return err
	})
}
