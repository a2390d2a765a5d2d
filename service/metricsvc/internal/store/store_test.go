package store

import (
	"fmt"
	"testing"

	"github.com/runnel-io/runnel/service/metricsvc/internal/series"
	"github.com/runnel-io/runnel/stream"
)

func TestMarkerFormat(t *testing.T) {
	m := Marker{Account: "1", Region: "r", Node: "n", Process: 7, FromMs: 2, AheadMs: 3, EndMs: 4}
	const value = "\x01" + `[{"account":"1","region":"r","node":"n","process":7,"fromMs":2,"aheadMs":3,"endMs":4}]`
	if row := m.row(); string(row.Key) != "u1\x00r\x00\x00\x00\x00\x00\x00\x00\x00\x07" || string(row.Value) != value {
		t.Errorf("the row is %q", row)
	}
	if got, err := DecodeMarkers([]byte(value)); err != nil || len(got) != 1 || got[0] != m {
		t.Errorf("decoded %v, %v", got, err)
	}
	for _, bad := range []string{"", "\x02" + value[1:], value[:20]} {
		if _, err := DecodeMarkers([]byte(bad)); err == nil {
			t.Errorf("%q is accepted", bad)
		}
	}
}

func TestRowFormat(t *testing.T) {
	m := series.Metric{
		Realm: stream.Realm{Account: "1", Region: "r"}, Namespace: "n", Name: "m",
		Dimensions: []series.Dimension{{Name: "b", Value: "y"}, {Name: "a", Value: "x"}},
	}
	got := fmt.Sprintf("%x", rows(series.Entry{ID: m.ID(), UpdatedMs: 9, Chunk: series.Chunk{Tag: 7, Hour: 2*24 + 5, Data: []byte{1, 0}}}))
	const want = "[{63" + "00000002" + "f925c86d8bde9bcadd85f7f8cbf104f1" + "05" + "0000000000000007 0100} " +
		"{6d" + "310072006e006d006100780062007900 01" + "0000000000000009}]"
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
