package config

import (
	"errors"
	"fmt"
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
	s.Add(Setting{Name: "tls-ca", Usage: "connect with TLS and trust the CA certificates in this PEM `FILE`; \"system\" uses this machine's CAs", Default: "", Parse: optional(&c.CA)})
	s.Add(Setting{Name: "tls-cert", Usage: "PEM `FILE` with an operator's client certificate", Default: "", Parse: optional(&c.Cert)})
	s.Add(Setting{Name: "tls-key", Usage: "PEM `FILE` with the private key for --tls-cert", Default: "", Parse: optional(&c.Key)})
	s.Check(func() error {
		if given := c.Cert != ""; given != (c.Key != "") || given && c.CA == "" {
			return errors.New("--tls-cert and --tls-key must be set together, and require --tls-ca")
		}
		return nil
	})
	s.Add(Setting{Name: "key", Usage: "access key `FILE`, as printed by \"runnel key create --output json\" (default: $AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY)", Default: "", Parse: optional(&c.AccessKey)})
	if len(outputs) > 0 {
		s.Add(Setting{Name: "output", Usage: "output `FORMAT`: " + join(outputs), Default: outputs[0], Parse: OneOf(&c.Output, outputs...)})
	}
	return s
}

// endpoints takes one or more addresses, separated by commas.
func endpoints(p *string) func(string) error {
	return func(text string) error {
		if strings.Contains(text, "://") {
			return fmt.Errorf("%q is a URL: write the host:port of a node's gRPC API, for example 127.0.0.1:7070; the URL with port 4567 is for AWS clients", text)
		}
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
