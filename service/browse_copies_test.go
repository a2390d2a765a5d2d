package service_test

import (
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/proto/runnel/wire"
)

func TestBrowseWarnsOfACopyThatIsBehind(t *testing.T) {
	t.Parallel()
	n := startBrowseNode(t, 1)
	c := testbroker.NewCopy(t, n.Broker(), "copy", 1, false)
	c.Append(0, time.Now().Add(-time.Hour).UnixMilli(), "old")
	for _, behind := range []bool{true, false} {
		for _, req := range []*request{{Stream: "copy"}, {Stream: "copy", Start: &atTime{}}, {Stream: "copy", Follow: true}} {
			call, err := n.BrowseRecords(t.Context(), req)
			n.must(err)
			header, err := call.Header()
			n.must(err)
			if got := strings.Join(header.Get(wire.Warning), ""); strings.Contains(got, "behind its source") != behind {
				t.Errorf("%v, behind %t: the warning is %q", req, behind, got)
			}
		}
		c.Promote()
	}
}
