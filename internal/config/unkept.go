package config

import (
	"strings"

	"github.com/runnel-io/runnel/internal/aws/unkept"
)

func (d *Node) addUnkept(s *Settings) {
	accepted := "none"
	if d.dev {
		accepted = "all"
	}
	s.Add(Setting{
		Name: unkept.Flag, Default: accepted,
		Usage: "comma-separated `KINDS` of settings to accept with a warning, although Runnel does not do what they promise: " +
			strings.Join(unkept.Names(), ", ") + "; or all, or none",
		Parse: func(text string) (err error) {
			d.Applications.Unkept.Accepted, err = unkept.Parse(text)
			return err
		},
	})
}
