package config

import (
	"encoding/csv"
	"errors"
	"fmt"
	"slices"
	"strings"
)

func (d *Dev) addInit(s *Settings) {
	s.Add(Setting{
		Name: "init", List: true, Usage: "comma-separated CloudFormation or SAM template `FILES` to deploy, in order, before the node prints \"ready\"; each stack is named after its file",
		Parse: func(text string) error {
			d.Init = splitList(text)
			return nil
		},
	})
	s.Add(StackParameters(&d.StackParameters))
	s.AddSwitch("ephemeral", "use a temporary data directory, and delete it when the node stops", &d.Ephemeral)
	s.Check(func() error {
		if d.Ephemeral && s.FromFlag("data-dir") {
			return errors.New("--ephemeral chooses its own data directory; leave out --data-dir, and set TMPDIR to choose the disk")
		}
		return nil
	})
}

// StackParameters returns the setting for the parameters of templates. Its errors quote no value, which may be secret.
func StackParameters(p *map[string]string) Setting {
	return Setting{
		Name: "stack-parameters", List: true, Usage: "comma-separated `PAIRS` NAME=VALUE for the parameters of templates; put double quotes around a pair that contains a comma",
		Parse: func(text string) error {
			*p = map[string]string{}
			reader := csv.NewReader(strings.NewReader(text))
			reader.TrimLeadingSpace, reader.LazyQuotes, reader.FieldsPerRecord = true, true, -1
			lines, err := reader.ReadAll()
			for i, pair := range slices.Concat(lines...) {
				name, value, ok := strings.Cut(pair, "=")
				if _, repeated := (*p)[name]; !ok || repeated {
					return fmt.Errorf("pair %d must be NAME=VALUE with a new NAME", i+1)
				}
				(*p)[name] = value
			}
			return err
		},
	}
}
