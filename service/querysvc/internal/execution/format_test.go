package execution

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/testkit/clustertest"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/querysvc/internal/workgroup"
	"github.com/runnel-io/runnel/stream"
)

func TestGoldenCalls(t *testing.T) {
	c := clustertest.New(t, cluster.Config{}, cluster.Deps{})
	NewPeers(c)
	clustertest.CheckCalls(t, c, "testdata/calls", "query.")
}

func checkDocument[T any](t *testing.T, name string) {
	text, err := os.ReadFile("testdata/documents/" + name + ".json")
	must(t, err)
	item := kv.Item{Revision: 1, Value: append([]byte{1}, bytes.TrimSpace(text)...)}
	document, err := kvdoc.Decode[T](item)
	must(t, err)
	equal(t, string(kvdoc.Encode(document)), string(item.Value))
	item.Value[0] = 2
	_, err = kvdoc.Decode[T](item)
	clustertest.WantCode(t, err, stream.CodeCorrupt, "newer release")
}

func TestGoldenDocuments(t *testing.T) {
	checkDocument[Record](t, "record")
	checkDocument[tokenUse](t, "token")
	checkDocument[workgroup.WorkGroup](t, "workgroup")
	checkDocument[workgroup.NamedQuery](t, "namedquery")
	checkDocument[workgroup.Statement](t, "statement")
}

func TestGoldenKeys(t *testing.T) {
	simulate(t, func(t *testing.T, n *node) {
		ctx, groups := t.Context(), n.cfg.WorkGroups
		_, err := groups.Create(ctx, realm, "team", &workgroup.WorkGroup{Name: "team"})
		must(t, err)
		must(t, groups.CreateNamedQuery(ctx, realm, workgroup.NamedQuery{ID: "id", WorkGroup: "team"}))
		must(t, groups.PutStatement(ctx, realm, "team", workgroup.Statement{Name: "name"}, func(error) error { return nil }))
		req := n.request("1h")
		req.WorkGroup, req.Token = "team", "abc"
		id, err := n.Start(ctx, req)
		must(t, err)
		equal(t, n.keys("query/workgroups"), "c/1/r g/1/r/team i/1/r/team/id n/1/r/id p/1/r/team/name")
		equal(t, strings.ReplaceAll(n.keys("query/history"), id, "ID"), "e/1/r/ID s/1/r t/1/r/ba7816bf8f01cfea414140de5dae2223 w/1/r/team/ID")

		must(t, n.DeleteWorkGroup(ctx, realm, "team", true))
		pass(2 * watchInterval)
		equal(t, n.keys("query/workgroups")+" "+n.keys("query/history"), "c/1/r s/1/r")
		equal(t, n.running.Load(), 0)
	})
}
