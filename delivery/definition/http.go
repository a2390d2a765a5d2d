package definition

import (
	"net/url"
	"strings"
	"unicode"
)

// HTTP is an endpoint that takes what Firehose delivers.
type HTTP struct {
	Common
	URL        string       `json:"url"`
	Name       string       `json:"name,omitempty"`
	AccessKey  Secret       `json:"accessKey,omitempty"`
	Kept       StoredSecret `json:"secret,omitzero"` // in place of the access key
	Gzip       bool         `json:"gzip,omitempty"`
	Attributes []Attribute  `json:"attributes,omitempty"` // that come with every request
}

// Attribute is a name with a value.
type Attribute struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

func (h *HTTP) check(string) error {
	if err := checkURL(h.URL); err != nil {
		return err
	}
	const maxMiB, maxSec, maxAttributes = 64, 900, 50
	if len(h.Attributes) > maxAttributes {
		return invalid("At most %d common attributes are allowed, not %d", maxAttributes, len(h.Attributes))
	}
	if strings.ContainsFunc(string(h.AccessKey), unicode.IsControl) && h.AccessKey != Missing {
		return invalid("The access key must not contain control characters.")
	}
	if err := h.Kept.check(); err != nil {
		return err
	}
	return h.checkCommon(maxMiB, maxSec)
}

// checkURL refuses what no request can go to. Where one may go is for package reach to say.
func checkURL(text string) error {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Hostname() == "" || u.User != nil || u.Fragment != "" {
		return invalid("The URL is invalid. Use https://host/path, without a user name.") // it may have a password
	}
	return nil
}

// checkBase refuses what no path can be added to.
func checkBase(text string) error {
	if err := checkURL(text); err != nil {
		return err
	}
	if u, err := url.Parse(text); err != nil || u.RawQuery != "" || u.ForceQuery {
		return invalid("The URL must not have a query. Use https://host:port.")
	}
	return nil
}
