package config

import (
	"fmt"

	"github.com/runnel-io/runnel/internal/config/appconfig"
)

func (d *Node) addLogs(s *Settings) {
	logs := &d.Applications.Logs
	s.Add(Setting{
		Name: "log-group-size", Usage: "`SIZE` at which a CloudWatch log group loses its oldest events, up to 4GiB",
		Default: fmt.Sprintf("%dMiB", appconfig.DefaultLogGroupBytes>>20), Parse: sizeCap(&logs.GroupBytes, 4),
	})
	s.Add(Setting{
		Name: "log-account-size", Usage: "`SIZE` at which all CloudWatch log groups of an account lose their oldest events",
		Default: fmt.Sprintf("%dGiB", appconfig.DefaultLogAccountBytes>>30), Parse: sizeCap(&logs.AccountBytes, 4096),
	})
}

func sizeCap(p *int64, maxGiB int64) func(string) error {
	return func(text string) error {
		err := ByteSize(p)(text)
		if err == nil && (*p < 1<<20 || *p > maxGiB<<30) {
			return fmt.Errorf("%s is not between 1MiB and %dGiB", text, maxGiB)
		}
		return err
	}
}
