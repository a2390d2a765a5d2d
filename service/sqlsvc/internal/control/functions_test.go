package control

import (
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/format"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/source"
	"github.com/runnel-io/runnel/stream"
)

func TestOnlyTheClustersAccountUsesFunctions(t *testing.T) {
	node, home := testbroker.Start(t), testbroker.Home
	schema := format.Schema{Format: format.CSV, Columns: []format.Column{{Name: "V", Type: "INTEGER"}}}
	for _, strict := range []bool{false, true} {
		m := &Manager{Env: source.Env{Broker: node.Broker, Home: home, Strict: strict}}
		for _, account := range []string{home.Account, "111111111111"} {
			of := stream.Realm{Account: account, Region: "eu-west-1"}
			function := app.NewResource(app.Function, of, "f")
			for use, d := range map[string]*app.Definition{
				"output":        {Outputs: []app.Output{{Stream: "O", Destination: function, Format: format.JSON}}},
				"pre-processor": {Input: &app.Input{Prefix: "S", Parallelism: 1, Source: app.NewResource(app.Stream, of, "s"), Schema: schema, Processor: &function}},
			} {
				err := m.Validate(of, d)
				if (err == nil) != (account == home.Account) || err != nil && !strings.Contains(err.Error(), "own account") {
					t.Errorf("%s in account %s, strict %t: %v", use, account, strict, err)
				}
			}
		}
	}
}
