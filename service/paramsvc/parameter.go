package paramsvc

import (
	"fmt"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
)

// parameter is one version of a parameter. It is stored as JSON; see docs/internals/formats/parameters.md.
type parameter struct {
	Name        string            `json:"name"`
	Version     int64             `json:"version"`
	Type        string            `json:"type"`
	Tier        string            `json:"tier"`
	Description string            `json:"description,omitempty"`
	Pattern     string            `json:"pattern,omitempty"`
	Value       string            `json:"value,omitempty"` // only if there was no key to seal it with
	Sealed      []byte            `json:"sealed,omitempty"`
	Secret      secret            `json:"secret,omitzero"`
	ModifiedMs  int64             `json:"modifiedMs"`
	ModifiedBy  string            `json:"modifiedBy"`
	Tags        map[string]string `json:"tags,omitempty"`
}

const (
	secureString = "SecureString"
	dataType     = "text"
	versionKind  = "version"
)

func (p *parameter) key() string { return strings.TrimPrefix(p.Name, "/") }

// historyOf returns the parent of a parameter's versions. No name has a colon, so the versions of /a
// are apart from the versions of /a/b.
func historyOf(key string) string { return key + ":" }

func versionName(key string, version int64) string {
	return fmt.Sprintf("%s/%019d", historyOf(key), version)
}

func (p *parameter) writeBasics(o shape.Out) {
	o.Text("Name", p.Name)
	o.Text("Type", p.Type)
	o.Int("Version", p.Version)
	o.Time("LastModifiedDate", p.ModifiedMs)
	o.Text("DataType", dataType)
}

func (p *parameter) writeSettings(o shape.Out) {
	p.writeBasics(o)
	o.Text("Tier", p.Tier)
	o.Text("LastModifiedUser", p.ModifiedBy)
	shapes.WriteText(o, "KeyId", p.Secret.KeyName)
	shapes.WriteText(o, "Description", p.Description)
	shapes.WriteText(o, "AllowedPattern", p.Pattern)
	o.Texts("Policies")
}
