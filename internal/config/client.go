package config

import (
	"errors"
	"strings"
)

// Client is what every command that talks to a node can be told.
type Client struct {
	Endpoint string
	Output   string

	CA        string // file, or SystemCA; "" = in the clear
	Cert, Key string // files of a client's certificate; both or none
	AccessKey string // file; "" = that of the environment
}

// SystemCA stands for the authorities that the machine trusts.
const SystemCA = "system"

// Settings are the settings that fill c. The first output format is the default.
func (c *Client) Settings(outputs ...string) *Settings {
	s := &Settings{}
	s.Add(Setting{Name: "endpoint", Usage: "`ADDRESS` of a node's gRPC API, or several separated by commas", Default: "127.0.0.1:7070", Parse: endpoints(&c.Endpoint)})
	s.Add(Setting{Name: "tls-ca", Usage: "`FILE` of the certificates that sign the node's (PEM), or system for those of this machine: speak TLS", Default: "", Parse: optional(&c.CA)})
	s.Add(Setting{Name: "tls-cert", Usage: "`FILE` of an operator's certificate (PEM)", Default: "", Parse: optional(&c.Cert)})
	s.Add(Setting{Name: "tls-key", Usage: "`FILE` of its key (PEM)", Default: "", Parse: optional(&c.Key)})
	s.Check(func() error {
		if given := c.Cert != ""; given != (c.Key != "") || given && c.CA == "" {
			return errors.New("--tls-cert and --tls-key come together, and with --tls-ca")
		}
		return nil
	})
	s.Add(Setting{Name: "key", Usage: "`FILE` of an access key, as key create --output json shows it; without one $AWS_ACCESS_KEY_ID and its secret", Default: "", Parse: optional(&c.AccessKey)})
	if len(outputs) > 0 {
		s.Add(Setting{Name: "output", Usage: "`FORMAT`: " + join(outputs), Default: outputs[0], Parse: OneOf(&c.Output, outputs...)})
	}
	return s
}

// endpoints takes one or more addresses, separated by commas.
func endpoints(p *string) func(string) error {
	return func(text string) error {
		var all []string
		if err := addresses(&all)(text); err != nil {
			return err
		}
		if len(all) == 0 {
			return Address(p)(text) // for its error
		}
		*p = strings.Join(all, ",")
		return nil
	}
}

func join(words []string) string {
	text := words[0]
	for i, w := range words[1:] {
		if i == len(words)-2 {
			text += " or " + w
		} else {
			text += ", " + w
		}
	}
	return text
}

// Known are the names of the settings of all commands, which one file may hold.
func Known() []string {
	var names []string
	names = append(names, new(Dev).Settings().names()...)
	names = append(names, new(Server).Settings().names()...)
	return append(names, new(Client).Settings("table").names()...)
}
