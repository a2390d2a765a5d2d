package config

import (
	"fmt"

	"github.com/runnel-io/runnel/internal/config/appconfig"
)

func (d *Node) addDeadLetters(s *Settings) {
	caps := &d.Applications.DeadLetters
	s.Add(Setting{
		Name: "dead-letter-size", Usage: "`SIZE` of a delivery stream's dead letters in the cluster at which its delivery waits, up to 4GiB",
		Default: fmt.Sprintf("%dMiB", appconfig.DefaultDeadLetterStreamBytes>>20), Parse: sizeCap(&caps.StreamBytes, 4),
	})
	s.Add(Setting{
		Name: "dead-letter-account-size", Usage: "`SIZE` of an account's dead letters in the cluster at which its delivery streams wait, up to 16GiB",
		Default: fmt.Sprintf("%dGiB", appconfig.DefaultDeadLetterAccountBytes>>30), Parse: sizeCap(&caps.AccountBytes, 16),
	})
}
