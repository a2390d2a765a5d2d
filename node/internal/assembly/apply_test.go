package assembly

import (
	"testing"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/parts"
)

// A member without a name could be impersonated with any certificate until it has announced itself.
func TestMembersAreBoundToTheirCertificates(t *testing.T) {
	plan := &parts.Plan{Founder: "a", Members: []parts.Member{{ID: "a", CertName: "one"}, {ID: "b", CertName: "two"}}}
	commands, err := applier{State: &State{Part: &parts.Part{Backup: "B"}, Plan: plan}}.foundingCommands()
	names := map[string]string{}
	for _, encoded := range commands {
		c, _, _ := metadata.Decode(encoded)
		if join, ok := c.(*metadata.Join); ok {
			names[join.Node.ID] = join.Node.CertName
		}
	}
	if err != nil || names["a"] != "one" || names["b"] != "two" {
		t.Errorf("got %v, %v", names, err)
	}
}
