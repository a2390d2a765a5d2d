package charts

import (
	"strconv"
	"testing"

	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/stream"
)

func TestStoredFormat(t *testing.T) {
	realm := stream.Realm{Account: "111111111111", Region: "eu-west-1"}
	chart := Chart{Name: "a/b", Type: Line, SQL: "SELECT 1<2", Database: "d", WorkGroup: "w", X: "x", Y: []string{"y"}, Series: "s", Stream: "t", StreamSeconds: 60}
	for want, got := range map[string][]byte{
		"c/111111111111/eu-west-1/a/b": kvdoc.Key(charts.Kind, realm, chart.Name),
		"a/111111111111":               accountKey(realm),

		"\x01" + `{"lastPosition":7,"counts":{"eu-west-1":2}}`: kvdoc.Encode(accountRow{7, map[string]int{realm.Region: 2}}),
		"\x01" + `{"name":"a/b","type":"line","sql":"SELECT 1<2","database":"d","workGroup":"w","x":"x","y":["y"],` +
			`"series":"s","stream":"t","streamSeconds":60,"position":7}`: kvdoc.Encode(chartRow{chart, 7}),
	} {
		if string(got) != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAccountLimitCoversAllRegions(t *testing.T) {
	a := accountRow{Counts: map[string]int{}}
	for i := range maxPerAccount {
		if err := a.add(strconv.Itoa(i)); err != nil {
			t.Fatal(err)
		}
	}
	if a.add("new") == nil {
		t.Fatal("a chart beyond the limit was accepted")
	}
	a.remove("0")
	if err := a.add("new"); err != nil || len(a.Counts) != maxPerAccount {
		t.Fatalf("after a deletion: %v, with %d regions", err, len(a.Counts))
	}
}
