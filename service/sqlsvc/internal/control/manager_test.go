package control

import (
	"testing"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/format"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/source"
)

// A released node ignores what marks a schema as inferred, so the marks wait for the upgrade's end.
func TestInferredSchemaBeforeFinalize(t *testing.T) {
	for _, finalized := range []bool{false, true} {
		node := testbroker.Start(t, func(c *broker.Config) {
			if !finalized {
				c.Supports = metadata.VersionRepair - 1
			}
		})
		m := &Manager{Env: source.Env{Broker: node.Broker}}
		found, err := format.Discover([][]byte{[]byte("name,n\ntea,1\n")}, format.Plain)
		node.Must(err)
		d := &app.Definition{Input: &app.Input{Schema: found.Schema}, Reference: &app.Reference{Schema: found.Schema}}
		if notes := m.SchemaNotes(d); (len(notes) == 0) != finalized {
			t.Errorf("finalized %t: the notes are %q", finalized, notes)
		}
		node.Must(m.admitSchemas(t.Context(), d))
		for _, s := range d.Schemas() {
			if s.IsInferred() != finalized {
				t.Errorf("finalized %t: the stored schema is %+v", finalized, s)
			}
		}
	}
}
