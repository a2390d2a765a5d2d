package config

import "github.com/runnel-io/runnel/internal/lake/warehouses"

func (d *Node) addStacks(s *Settings) {
	s.Add(Setting{
		Name:  "warehouses",
		Usage: "comma-separated PostgreSQL `SERVERS` that stand for Redshift clusters, each NAME=postgres://HOST:PORT[?sslmode=MODE]; to run SQL on one, write USER:PASSWORD@HOST:PORT/DATABASE",
		Parse: func(text string) (err error) {
			d.Applications.Stacks.Warehouses, err = warehouses.Parse(splitList(text))
			return err
		},
	})
	s.Add(Setting{
		Name: "skip-unsupported-types", Usage: "`on|off`: deploy stacks without the resources whose types Runnel does not support, instead of rejecting their templates",
		Default: "off", Bool: true, Parse: Switch(&d.Applications.Stacks.SkipUnsupported),
	})
}
