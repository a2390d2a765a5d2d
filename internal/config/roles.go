package config

import (
	"fmt"
	"strings"
)

func (d *Node) addRoles(s *Settings) {
	r := &d.Applications.Roles
	s.AddSwitch("require-roles", "reject a new or changed resource that names an IAM role which does not exist", &r.Required)
	s.Add(Setting{
		Name: "oidc-keys", Parse: issuerFiles(&r.IssuerKeys),
		Usage: "comma-separated pairs of `ISSUER=FILE`: the JSON Web Key Sets of OpenID Connect issuers (default: fetch keys from each registered issuer)",
	})
}

func issuerFiles(p *map[string]string) func(string) error {
	return func(text string) error {
		if *p = nil; text == "" {
			return nil
		}
		*p = map[string]string{}
		for pair := range strings.SplitSeq(text, ",") {
			issuer, file, _ := strings.Cut(strings.TrimSpace(pair), "=")
			if !strings.HasPrefix(issuer, "https://") || file == "" {
				return fmt.Errorf("%q must have the form https://ISSUER=FILE", pair)
			}
			(*p)[strings.TrimSuffix(issuer, "/")] = file
		}
		return nil
	}
}
