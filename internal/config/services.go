package config

import (
	"errors"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/internal/host/supervise"
)

func (d *Node) addServices(s *Settings) {
	s.Add(Setting{
		Name: "services", Default: "all",
		Usage: "comma-separated `NAMES` of the services to run: streams (always runs), " + strings.Join(supervise.Optional, ", ") +
			"; all,-NAME runs all but one; a disabled service keeps its data",
		Parse: func(text string) (err error) {
			d.DisabledServices, err = supervise.ParseSelection(text)
			return err
		},
	})
	s.Check(func() error {
		if d.Uploads.Enabled && slices.Contains(d.DisabledServices, supervise.Functions) {
			return errors.New("--function-uploads needs the service functions; add it to --services, or turn uploads off")
		}
		return nil
	})
}
