package iceberg

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/internal/lake/hive"
)

// The hashes are those that the specification of Iceberg tells for its readers to check.
func TestTransforms(t *testing.T) {
	const second = 1_000_000
	price := &hive.Type{Kind: hive.Decimal, Precision: 9, Scale: 2}
	for _, c := range []struct {
		transform string
		column    *hive.Type
		value     any
		want      any
	}{
		{"bucket[2147483647]", &hive.Type{Kind: hive.Int}, int64(34), int64(2017239379)},
		{"bucket[2147483647]", &hive.Type{Kind: hive.BigInt}, int64(34), int64(2017239379)},
		{"bucket[2147483647]", price, big.NewInt(1420), int64(-500754589 & 0x7fffffff)},
		{"bucket[2147483647]", &hive.Type{Kind: hive.Date}, int64(17486), int64(-653330422 & 0x7fffffff)},
		{"bucket[2147483647]", &hive.Type{Kind: hive.Timestamp}, int64(1510871468 * second), int64(-2047944441 & 0x7fffffff)},
		{"bucket[2147483647]", &hive.Type{Kind: hive.String}, "iceberg", int64(1210000089)},
		{"bucket[2147483647]", &hive.Type{Kind: hive.Binary}, "\x00\x01\x02\x03", int64(-188683207 & 0x7fffffff)},
		{"bucket[16]", &hive.Type{Kind: hive.String}, "iceberg", int64(1210000089 % 16)},
		{"truncate[10]", &hive.Type{Kind: hive.Int}, int64(1), int64(0)},
		{"truncate[10]", &hive.Type{Kind: hive.BigInt}, int64(-1), int64(-10)},
		{"truncate[50]", price, big.NewInt(1065), big.NewInt(1050)},
		{"truncate[50]", price, big.NewInt(-1), big.NewInt(-50)},
		{"truncate[3]", &hive.Type{Kind: hive.String}, "iceberg", "ice"},
		{"truncate[3]", &hive.Type{Kind: hive.String}, "漢字", "漢字"},
		{"truncate[1]", &hive.Type{Kind: hive.String}, "漢字", "漢"},
		{"truncate[3]", &hive.Type{Kind: hive.Binary}, "漢字", "漢"},
		{"identity", &hive.Type{Kind: hive.Float}, 1.5, 1.5},
		{"identity", price, big.NewInt(-1), big.NewInt(-1)},
		{"void", &hive.Type{Kind: hive.Double}, 1.5, nil},
		{"year", &hive.Type{Kind: hive.Date}, int64(17486), int64(47)},
		{"year", &hive.Type{Kind: hive.Date}, int64(-1), int64(-1)},
		{"month", &hive.Type{Kind: hive.Date}, int64(17486), int64(574)},
		{"month", &hive.Type{Kind: hive.Timestamp}, int64(-1), int64(-1)},
		{"day", &hive.Type{Kind: hive.Date}, int64(-3), int64(-3)},
		{"day", &hive.Type{Kind: hive.Timestamp}, int64(-1), int64(-1)},
		{"day", &hive.Type{Kind: hive.Timestamp}, int64(1510871468 * second), int64(17486)},
		{"hour", &hive.Type{Kind: hive.Timestamp}, int64(1510871468 * second), int64(419686)},
		{"hour", &hive.Type{Kind: hive.Timestamp}, int64(-1), int64(-1)},
	} {
		of, kind, err := transform(c.transform, c.column)
		if err != nil {
			t.Errorf("%s of %+v: %v", c.transform, c.column, err)
			continue
		}
		got := of(c.value)
		if !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s of %v is %v, want %v", c.transform, c.value, got, c.want)
		}
		var schema any // as it is after JSON
		text, _ := json.Marshal([]any{"null", avroOf(kind, 1000)})
		if err := json.Unmarshal(text, &schema); err != nil {
			t.Fatal(err)
		}
		if _, err := appendValue(nil, schema, got); err != nil {
			t.Errorf("%s of %v as %s: %v", c.transform, c.value, text, err)
		}
	}
	for name, column := range map[string]*hive.Type{
		"bucket[0]": {Kind: hive.Int}, "bucket[4]": {Kind: hive.Double}, "truncate[4]": {Kind: hive.Date}, "hour": {Kind: hive.Date}, "day": {Kind: hive.String},
		"identity": {Kind: hive.Struct}, "zorder": {Kind: hive.Int},
	} {
		if _, _, err := transform(name, column); !errors.Is(err, errTransform) && !errors.Is(err, errColumn) {
			t.Errorf("%s of %+v: %v", name, column, err)
		}
	}
}

// byNumber has a table be partitioned by parts of a hundred numbers, and by the first letter.
func byNumber(m *metadata) {
	m.Specs[0].Fields = []json.RawMessage{
		[]byte(`{"source-id":1,"field-id":1000,"name":"n_trunc","transform":"truncate[100]"}`),
		[]byte(`{"source-id":2,"field-id":1001,"name":"text-trunc","transform":"truncate[1]"}`),
	}
}

// inOrder gives rows as they were sent: those of a partition are together in the table.
type inOrder struct{ *fake }

func (f inOrder) Arrived(t *testing.T) []string {
	all := f.fake.Arrived(t)
	slices.SortStableFunc(all, func(a, b string) int {
		var n, m int
		_, _ = fmt.Sscanf(a, `{"n":%d`, &n)
		_, _ = fmt.Sscanf(b, `{"n":%d`, &m)
		return n - m
	})
	return all
}

func TestDestinationWithPartitions(t *testing.T) {
	deliverytest.Destination(t, deliverytest.Traits{Once: true, Poison: `{"n":"many"}`}, func(t *testing.T) (destination.Destination, deliverytest.Sink) {
		f, c := newFake(t)
		byNumber(f.tables["db t"])
		return toTable(c), inOrder{f}
	})
}

func TestPartitions(t *testing.T) {
	f, c := newFake(t)
	byNumber(f.tables["db t"])
	texts := []string{`{"n":1,"text":"ab"}`, `{"n":2,"text":"b"}`, `{"n":3,"text":"ac"}`, `{"n":100,"text":"a"}`, `{"n":4,"text":null}`}
	if failed, err := toTable(c).Deliver(t.Context(), deliverytest.Batch(texts)); err != nil || len(failed) > 0 {
		t.Fatal(err, failed)
	}
	var got []string
	s := f.tables["db t"].CurrentSnapshot()
	list := records(t, f.files[s.ManifestList])
	for _, entry := range records(t, f.files[list[0][500].(string)]) {
		data := entry[2].(record)
		p := data[102].(record)
		got = append(got, fmt.Sprint(p[1000], " ", p[1001], " ", data[103]))
	}
	if want := []string{"0 a 2", "0 b 1", "100 a 1", "0 <nil> 1"}; !slices.Equal(got, want) || list[0][504] != int64(4) || s.Summary["added-data-files"] != "4" {
		t.Errorf("the partitions are %q, want %q; %v, %v", got, want, list, s.Summary)
	}
}

// One partition too many is set aside, whether the table has the others already or not.
func TestTooManyPartitions(t *testing.T) {
	f, c := newFake(t)
	byNumber(f.tables["db t"])
	var texts []string
	for i := range mostPartitions + 1 {
		texts = append(texts, fmt.Sprintf(`{"n":%d,"text":"a"}`, i*100))
	}
	texts = append(texts, `{"n":1,"text":"a"}`)
	for range 2 {
		failed, err := toTable(c).Deliver(t.Context(), deliverytest.Batch(texts))
		if got := codes(failed); err != nil || !slices.Equal(got, []string{codePartition}) || int(failed[0].Record.Sequence.Position) != mostPartitions*100+1 {
			t.Fatalf("%v, %+v", err, failed)
		}
	}
	if got := f.Arrived(t); len(got) != mostPartitions+1 {
		t.Errorf("%d rows have arrived", len(got))
	}
}

// Processors may make much of little: that is stored before it fills the memory, and in one
// snapshot nevertheless.
func TestPartitionsAreStoredInParts(t *testing.T) {
	f, c := newFake(t)
	byNumber(f.tables["db t"])
	texts := []string{`{"n":1,"text":"` + strings.Repeat("x", 1000) + `"}`, `{"n":2,"text":"x"}`, `{"n":3,"text":"x"}`}
	b := deliverytest.Batch(texts)
	b.Bytes = 10
	d := toTable(c)
	d.kept = 500
	if failed, err := d.Deliver(t.Context(), b); err != nil || len(failed) > 0 {
		t.Fatal(err, failed)
	}
	if got := f.Arrived(t); !slices.Equal(got, texts) || f.commits != 1 || f.tables["db t"].CurrentSnapshot().Summary["added-data-files"] != "2" {
		t.Errorf("%d rows in %d commits, %v", len(got), f.commits, f.tables["db t"].CurrentSnapshot().Summary)
	}
}

// The column may be in a struct, which may be missing.
func TestPartitionByField(t *testing.T) {
	inner := &hive.Type{Kind: hive.Struct, Fields: []hive.Field{{Name: "a", ID: 3, Type: &hive.Type{Kind: hive.Int}}, {Name: "b", ID: 4, Type: &hive.Type{Kind: hive.Int}}}}
	columns := &hive.Type{Kind: hive.Struct, Fields: []hive.Field{{Name: "n", ID: 1, Type: &hive.Type{Kind: hive.Int}}, {Name: "s", ID: 2, Type: inner}}}
	p, err := partitioningOf([]json.RawMessage{[]byte(`{"source-id":4,"field-id":1000,"name":"b","transform":"identity"}`)}, columns)
	if err != nil {
		t.Fatal(err)
	}
	for want, row := range map[any][]any{int64(7): {int64(1), []any{int64(2), int64(7)}}, nil: {int64(1), nil}} {
		if values, _, err := p.values(row); err != nil || values[1000] != want {
			t.Errorf("the partition of %v is %v, %v", row, values, err)
		}
	}
	if _, _, err := p.values([]any{nil, []any{nil, int64(1 << 40)}}); err == nil {
		t.Error("a partition that no manifest can have")
	}
}
