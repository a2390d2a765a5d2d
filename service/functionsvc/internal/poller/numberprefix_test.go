package poller

import (
	"testing"

	"github.com/runnel-io/runnel/stream"
)

func TestEventsShowTheNumberPrefix(t *testing.T) {
	e, own := encoder{prefix: "10"}, stream.Sequence{Position: 7}
	for want, origin := range map[string]*stream.Origin{"10" + own.String(): nil, "42": {Number: "42"}} {
		if got := e.record(stream.Stamp{Sequence: own, Origin: origin}, stream.Record{}).sequence(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
