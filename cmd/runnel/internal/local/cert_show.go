package local

import (
	"crypto/x509"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/host/cert"
)

// CertView is a certificate as --output json shows it.
type CertView struct {
	File     string   `json:"file"`
	Name     string   `json:"name"`
	Issuer   string   `json:"issuer"`
	Hosts    []string `json:"hosts"`
	Expires  string   `json:"expires"`
	DaysLeft int      `json:"daysLeft"` // negative once it has expired
}

func newCertShow(std cli.Stdio) *cobra.Command {
	s := &certSettings{}
	var output string
	s.addDir()
	cli.AddOutput(&s.Settings, &output)
	cmd := &cobra.Command{
		Use:     "show [FILE...]",
		Short:   "Show the names and expiry dates of certificates",
		Long:    "Show the names and expiry dates of the certificates in the given files, or of all certificates in --cert-dir.",
		Example: "  runnel cert show\n  runnel cert show /etc/runnel/server-one.crt --output json",
	}
	return s.bind(cmd, func(files []string) error {
		if len(files) == 0 {
			var err error
			if files, err = filepath.Glob(filepath.Join(s.dir, "*.crt")); err != nil || len(files) == 0 {
				return cli.Usage("no certificates in %s: specify files, or another directory with --cert-dir", s.dir)
			}
		}
		views := []CertView{}
		for _, name := range files {
			c, err := cert.Read(name)
			if err != nil {
				return &cli.Failure{Code: cli.ExitUsage, Err: err}
			}
			views = append(views, viewOfCert(name, c, time.Now()))
		}
		if output == "json" {
			return cli.PrintJSON(std.Out, views)
		}
		t := cli.NewTable(std.Out, "FILE", "NAME", "HOSTS", "EXPIRES", "IN")
		for _, v := range views {
			in := fmt.Sprintf("%d days", v.DaysLeft)
			if v.DaysLeft < 0 {
				in = "EXPIRED"
			}
			t.Row(v.File, v.Name, strings.Join(v.Hosts, ","), v.Expires, in)
		}
		return t.Flush()
	})
}

func viewOfCert(name string, c *x509.Certificate, now time.Time) CertView {
	v := CertView{File: name, Name: c.Subject.CommonName, Issuer: c.Issuer.CommonName, Hosts: append([]string{}, c.DNSNames...), Expires: cli.Moment(c.NotAfter), DaysLeft: -1}
	for _, ip := range c.IPAddresses {
		v.Hosts = append(v.Hosts, ip.String())
	}
	if left := c.NotAfter.Sub(now); left > 0 {
		v.DaysLeft = int(left.Hours() / 24)
	}
	return v
}
