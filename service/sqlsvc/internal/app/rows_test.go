package app

import (
	"flag"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/format"
	"github.com/runnel-io/runnel/stream"
)

var update = flag.Bool("update", false, "rewrite the golden file")

var realm = stream.Realm{Account: "111122223333", Region: "eu-west-1"}

func TestGoldenRows(t *testing.T) {
	columns := []format.Column{{Name: "n", Mapping: "$.n", Type: "INT"}}
	a := &Application{
		Summary: Summary{Key{realm, "shop"}, "abcdefghijklmnopqrstuvwxyz", Ready, "too much state", 2, 3, 4000, 5000, Mirror{}},
		Definition: Definition{
			"a shop", "SELECT 1;", "arn:role",
			&Input{"1.1", "IN", NewResource(Delivery, realm, "in"), new(NewResource(Function, realm, "f:1")), 2, format.Schema{Format: format.JSON, RowPath: "$", Columns: columns}, "orders"},
			[]Output{{"1.1", "OUT", Resource{Stream, NewResource(Stream, realm, "out").ARN, "arn:role"}, format.CSV}},
			&Reference{"2.1", "T", Object{"arn:aws:s3:::b", "k", "arn:role"}, format.Schema{Format: format.CSV, Encoding: "UTF-8", RowDelimiter: "\n", ColumnDelimiter: ",", Columns: columns}},
			&Logging{"1.1", "arn:log", "arn:role"},
			&VPC{"1.1", []string{"subnet"}, []string{"group"}},
		},
		Run:  Run{1, TrimHorizon, 4500, true, "c1"},
		Tags: map[string]string{"team": "data"},
	}
	summary, _ := encodeRow(a.Summary)
	detail, _ := encodeRow(detailRow{a, "W"})
	var got string
	synctest.Test(t, func(t *testing.T) {
		n := testbroker.Start(t)
		_, err := NewStore(&service.Env{Broker: n.Broker, KV: n.KV}).apps.Create(t.Context(), realm, a.Name, a)
		n.Must(err)
		page, err := n.KV.Scan(t.Context(), Partition, kv.Query{})
		n.Must(err)
		if rows := page.Items; len(rows) != 4 || string(rows[0].Key) != "changes" || rows[0].Counter() != 1 || rows[2].Counter() != 1 {
			t.Fatalf("stored %+v", rows)
		}
		d, count, s := page.Items[1], page.Items[2], page.Items[3]
		got = fmt.Sprintf("%s\n%s\n%s\n%s\n%s\n", s.Key, s.Value, d.Key, d.Value, count.Key)
		got = regexp.MustCompile(`"write":"\w{26}"`).ReplaceAllString(got, `"write":"W"`)
	})
	got = strings.ReplaceAll(got, "\x01", "01 ")
	const file = "testdata/rows.golden"
	if *update {
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(file); got != string(want) {
		t.Errorf("the stored format has changed (%v):\n%s", err, got)
	}

	decode := func(detail []byte) (*Application, error) {
		return decodeApplication([]kv.Item{{Value: summary, Revision: 1}, {Value: detail}})
	}
	if decoded, err := decode(detail); !reflect.DeepEqual(decoded, a) {
		t.Errorf("decoded %+v, %v", decoded, err)
	}
	a.Mirror = Mirror{"origin", 7}
	if marked, _ := encodeRow(a.Summary); !strings.HasSuffix(string(marked), `"updatedMs":5000,"mirror":{"origin":"origin","copy":7}}`) {
		t.Errorf("the summary of a standby is %s", marked)
	}
	for _, bad := range [][]byte{nil, detail[:len(detail)-1], []byte("\x02{}")} {
		if _, err := decode(bad); stream.CodeOf(err) != stream.CodeCorrupt {
			t.Errorf("decoding %.20q: %v", bad, err)
		}
	}
}
