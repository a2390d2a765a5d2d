package store

import (
	"encoding/hex"
	"reflect"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/tablesvc/internal/attr"
	"github.com/runnel-io/runnel/stream"
)

func goldenTable() *Table {
	units := Units{1, 2}
	return &Table{
		Name: "abc", ID: uuid.UUID{0: 0xaa, 15: 0xbb}, CreatedMs: 5, Key: Schema{Attribute{"id", "S"}, Attribute{"n", "N"}},
		Indexes: []*Index{{
			Name: "byB", Number: 1, Key: Schema{Hash: Attribute{"b", "B"}}, Local: true, Projection: ProjectInclude, Included: []string{"x"},
			Backfilling: true, Throughput: Throughput{Max: units},
		}},
		Expiry: &Index{Number: 2, Key: Schema{Hash: Attribute{"n", "N"}}, Projection: ProjectKeys}, LastIndex: 2,
		Destination: &Destination{"s", 3, true, true}, Protected: true, Tags: map[string]string{"k": "v"},
		OnDemand: true, Class: "STANDARD", Throughput: Throughput{Provisioned: units, Warm: units},
	}
}

var goldenItem = attr.Item{}.With("id", attr.String("a")).With("n", attr.Int(1)).With("b", attr.Binary("\x00"))

// These bytes are on disks and in docs/internals/formats/tables.md. They must never change.
func TestGoldenRows(t *testing.T) {
	const prefix = "74 aa0000000000000000000000000000bb "
	table := goldenTable()
	for want, got := range map[string][]byte{
		prefix + "00000000 72 b32fda83 610001 c1020001":          table.rowKey(nil, goldenItem),
		prefix + "00000001 72 59cd6e74 00ff0001 610001 c1020001": table.rowKey(table.Indexes[0], goldenItem),
		prefix + "00000002 72 c1020001 610001 c1020001":          table.rowKey(table.Expiry, goldenItem),
		prefix + "00000000 63":                                   table.part(nil, partCount),
		"62 66 73 6e 6f 77":                                      {partBytes, partCursor, partSkipped, spaceTableCount, spaceDraining, spaceWork},
		"64 616263":                                              table.unchanged().Key,
		"78 6b 61":                                               tokenKey("a"),
		"78 74":                                                  tombstoneKey([]byte{spaceTable}),
		"01 e807 01 0162 030100 026964 010161 016e 0202c102":     table.encodeItem(nil, 1000, goldenItem),
	} {
		if hex.EncodeToString(got) != strings.ReplaceAll(want, " ", "") {
			t.Errorf("got %x, want %s", got, want)
		}
	}
}

func TestGoldenEncryptedKeys(t *testing.T) {
	const prefix = "74 aa0000000000000000000000000000bb "
	table := goldenTable()
	table.Encryption, table.secrets = &Encryption{}, &secrets{plain: make([]byte, secretBytes)}
	for want, got := range map[string][]byte{
		prefix + "00000000 72 95ee6374ef19bf18b5b87f5560883144 c1020001":                                  table.rowKey(nil, goldenItem),
		prefix + "00000001 72 8539a1716f7041330622415397ffef10 86b2f817eb6894f757d103e8bdbf756d c1020001": table.rowKey(table.Indexes[0], goldenItem),
		prefix + "00000002 72 c1020001 1266efdf7f4ee3eca16114c888df2e34 c1020001":                         table.rowKey(table.Expiry, goldenItem),
	} {
		if hex.EncodeToString(got) != strings.ReplaceAll(want, " ", "") {
			t.Errorf("got %x, want %s", got, want)
		}
	}
}

func TestGoldenDefinition(t *testing.T) {
	const want = "\x01" + `{"name":"abc","id":"aa000000-0000-0000-0000-0000000000bb","createdMs":5,` +
		`"key":{"hash":{"name":"id","type":"S"},"sort":{"name":"n","type":"N"}},` +
		`"indexes":[{"name":"byB","number":1,"key":{"hash":{"name":"b","type":"B"}},"local":true,"projection":"INCLUDE","included":["x"],` +
		`"backfilling":true,"throughput":{"max":{"read":1,"write":2}}}],` +
		`"expiry":{"number":2,"key":{"hash":{"name":"n","type":"N"}},"projection":"KEYS_ONLY"},"lastIndex":2,` +
		`"destination":{"stream":"s","streamId":3,"microseconds":true,"disabled":true},"protected":true,"tags":{"k":"v"},` +
		`"onDemand":true,"class":"STANDARD","throughput":{"provisioned":{"read":1,"write":2},"warm":{"read":1,"write":2}}}`
	if got, err := goldenTable().encode(); string(got) != want {
		t.Errorf("encoded as %s, %v", got, err)
	}
	if got, err := decodeTable(kv.Item{Value: []byte(want)}); !reflect.DeepEqual(got, goldenTable()) {
		t.Errorf("decoded as %+v, %v", got, err)
	}
}

func TestUnreadableRowsAreReported(t *testing.T) {
	for _, value := range []string{"", "\x01", "\x02{}", "\x02\x00\x01", "\x01\x00\x01\x05a"} {
		row := kv.Item{Value: []byte(value), Revision: 1}
		_, tableErr := decodeTable(row)
		_, _, itemErr := goldenTable().decodeItem(row)
		if stream.CodeOf(tableErr) != stream.CodeCorrupt || stream.CodeOf(itemErr) != stream.CodeCorrupt {
			t.Errorf("%q: %v and %v", value, tableErr, itemErr)
		}
	}
}

func TestGoldenChangeRecord(t *testing.T) {
	const key = `{"id":{"S":"a"},"n":{"N":"1"}}`
	const want = `{"awsRegion":"us-west-2","eventID":"00000000-0000-0000-0000-000000000000","eventName":"MODIFY","userIdentity":null,` +
		`"recordFormat":"application/json","tableName":"abc","dynamodb":{"ApproximateCreationDateTime":1000,"Keys":` + key +
		`,"NewImage":{"b":{"B":"QUE9PQ=="},"id":{"S":"a"},"n":{"N":"1"}},"OldImage":` + key +
		`,"SizeBytes":20,"ApproximateCreationDateTimePrecision":"MICROSECOND"},"eventSource":"aws:dynamodb"}`
	w := &Write{Table: goldenTable(), Item: goldenItem, Result: Result{Old: goldenItem.Pick("id", "n"), New: goldenItem, changedUs: 1000}}
	if got := changeRecord("us-west-2", uuid.Nil, w); string(got) != want {
		t.Errorf("got %s", got)
	}
	// Another partition key could put an item's later records into another shard.
	if got := w.Table.partitionKey(goldenItem); got != "D6290BD0E2B05819D3648744B5884AFF" {
		t.Errorf("the partition key is %s", got)
	}
}
