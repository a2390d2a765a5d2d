package iceberg

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/twmb/avro"
	"github.com/twmb/avro/ocf"

	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/internal/lake/hive"
)

// tableWith returns a table whose column c, with ID 3, has the given type and partition transforms.
func tableWith(typ string, transforms ...string) *metadata {
	m := tableOf(fmt.Sprintf(`{"id":3,"name":"c","type":%q}`, typ))
	for i, name := range transforms {
		m.Specs[0].Fields = append(m.Specs[0].Fields, fmt.Appendf(nil, `{"source-id":3,"field-id":%d,"name":"c%d","transform":%q}`, 1000+i, i, name))
	}
	return m
}

func recordsWith(values ...string) (texts []string) {
	for _, v := range values {
		texts = append(texts, `{"c":`+v+`}`)
	}
	return texts
}

// appendTo delivers a batch to a new table, and returns its manifest list entry and first data file.
func appendTo(t *testing.T, m *metadata, texts []string) (manifest, dataFile record) {
	t.Helper()
	f, c := newFake(t)
	f.tables["db t"] = m
	if failed, err := toTable(c).Deliver(t.Context(), deliverytest.Batch(texts)); err != nil || len(failed) > 0 {
		t.Fatal(err, failed)
	}
	manifest = records(t, f.files[m.CurrentSnapshot().ManifestList])[0]
	return manifest, records(t, f.files[manifest[500].(string)])[0][2].(record)
}

// metric returns a map of a data file by column ID. key is the field ID of the map's keys.
func metric(dataFile record, field, key int) map[int64]any {
	byColumn := map[int64]any{}
	pairs, _ := dataFile[field].([]any)
	for _, pair := range pairs {
		byColumn[pair.(record)[key].(int64)] = pair.(record)[key+1]
	}
	return byColumn
}

func TestColumnMetrics(t *testing.T) {
	repeat, binary := strings.Repeat, func(s string) string { return `"` + base64.StdEncoding.EncodeToString([]byte(s)) + `"` }
	for _, c := range []struct {
		typ                string
		values             []string
		lower, upper, nans any
	}{
		{"boolean", []string{"true", "false"}, "\x00", "\x01", nil},
		{"int", []string{"1", "-2", "256"}, "\xfe\xff\xff\xff", "\x00\x01\x00\x00", nil},
		{"int", nil, nil, nil, nil},
		{"long", []string{"1", "-1"}, repeat("\xff", 8), "\x01" + repeat("\x00", 7), nil},
		{"float", []string{`"NaN"`, "0.1", "-1"}, "\x00\x00\x80\xbf", "\xcd\xcc\xcc\x3d", int64(1)},
		{"float", []string{`"NaN"`}, nil, nil, int64(1)},
		{"double", []string{"0.0", "-0.0"}, repeat("\x00", 7) + "\x80", repeat("\x00", 8), int64(0)},
		{"double", []string{"-0.0", "0.0"}, repeat("\x00", 7) + "\x80", repeat("\x00", 8), int64(0)},
		{"decimal(20,2)", []string{"1.28", "-1.28", "0"}, "\x80", "\x00\x80", nil},
		{"date", []string{`"1969-12-31"`, `"1970-01-03"`}, repeat("\xff", 4), "\x02\x00\x00\x00", nil},
		{"timestamptz", []string{`"1970-01-01T00:00:00.000001Z"`}, "\x01" + repeat("\x00", 7), "\x01" + repeat("\x00", 7), nil},
		{"string", []string{`"\uffff"`, `"🙂"`, `""`}, "", "🙂", nil},
		{"string", []string{`"` + repeat("é", 16) + `"`}, repeat("é", 16), repeat("é", 16), nil},
		{"string", []string{`"` + repeat("é", 17) + `"`}, repeat("é", 16), repeat("é", 15) + "ê", nil},
		{"string", []string{`"` + repeat("\ud7ff", 17) + `"`}, repeat("\ud7ff", 16), repeat("\ud7ff", 15) + "\ue000", nil},
		{"string", []string{`"a` + repeat("\U0010ffff", 16) + `"`}, "a" + repeat("\U0010ffff", 15), "b", nil},
		{"string", []string{`"` + repeat("\U0010ffff", 17) + `"`}, repeat("\U0010ffff", 16), nil, nil},
		{"binary", []string{binary("\x7f" + repeat("\xff", 16))}, "\x7f" + repeat("\xff", 15), "\x80", nil},
		{"binary", []string{binary(repeat("\xff", 17)), binary("\x01")}, "\x01", nil, nil},
	} {
		_, f := appendTo(t, tableWith(c.typ), recordsWith(append(c.values, "null")...))
		got := []any{metric(f, 109, 119)[3], metric(f, 110, 121)[3], metric(f, 137, 138)[3], metric(f, 125, 126)[3], metric(f, 128, 129)[3]}
		if want := []any{int64(len(c.values) + 1), int64(1), c.nans, c.lower, c.upper}; !slices.Equal(got, want) {
			t.Errorf("%s %s: values, nulls, NaNs and bounds are %#v, want %#v", c.typ, c.values, got, want)
		}
	}
}

func TestTruncatedBoundsContainTheValues(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for kind, alphabet := range map[hive.Kind][]string{
		hive.String: {"\x00", "a", "\x7f", "\u07ff", "\ud7ff", "\ue000", "\ufffd", "\uffff", "\U0010ffff"},
		hive.Binary: {"\x00", "\x7f", "\xfe", "\xff"},
	} {
		for range 5000 {
			var r valueRange
			values := make([]string, 1+random.IntN(3))
			for i := range values {
				for range random.IntN(6) {
					values[i] += alphabet[random.IntN(len(alphabet))]
				}
				r.add(values[i])
			}
			lower, upper := r.bounds(&hive.Type{Kind: kind}, 1+random.IntN(4))
			above, bounded := upper.(string)
			if lower.(string) > slices.Min(values) || bounded && above < slices.Max(values) || kind == hive.String && !utf8.ValidString(lower.(string)+above) {
				t.Fatalf("%q has the bounds %q and %q", values, lower, upper)
			}
		}
	}
}

func TestMetricsModes(t *testing.T) {
	const fields = `{"id":1,"name":"s","type":{"type":"struct","fields":[{"id":4,"name":"x","type":"string"}]}},{"id":2,"name":"a","type":"string"},
		{"id":3,"name":"l","type":{"type":"list","element-id":5,"element":"string"}}`
	long := strings.Repeat("a", 20)
	for _, c := range []struct {
		properties, sortedBy, value string
		want                        string // ID:nulls:length of the lower bound
	}{
		{want: "2:0:16 4:1:16"},
		{properties: "default=none", want: ""},
		{properties: "default=Counts", want: "2:0:0 4:1:0"},
		{properties: "default=full", want: "2:0:20 4:1:20"},
		{properties: "default=full", value: strings.Repeat("a", maxBoundBytes+1), want: "2:0:0 4:1:20"},
		{properties: "default=truncate(0)", want: "2:0:16 4:1:16"},
		{properties: "default=none column.s.x=truncate(3)", want: "4:1:3"},
		{properties: "column.a=none", want: "4:1:16"},
		{properties: "max-inferred-column-defaults=1", want: "2:0:16"},
		{properties: "default=none", sortedBy: "identity", want: "2:0:16"},
		{properties: "default=none", sortedBy: "bucket[4]", want: ""},
		{properties: "default=none column.a=counts", sortedBy: "identity", want: "2:0:0"},
	} {
		m := tableOf(fields)
		m.Properties = map[string]string{}
		for property := range strings.FieldsSeq(c.properties) {
			name, value, _ := strings.Cut(property, "=")
			m.Properties["write.metadata.metrics."+name] = value
		}
		if c.sortedBy != "" {
			if err := json.Unmarshal(fmt.Appendf(nil, `[{"fields":[{"source-id":2,"transform":%q}]}]`, c.sortedBy), &m.Orders); err != nil {
				t.Fatal(err)
			}
		}
		a := max(long, c.value)
		_, f := appendTo(t, m, []string{fmt.Sprintf(`{"a":%q,"s":{"x":%q},"l":["x"]}`, a, long), fmt.Sprintf(`{"a":%q}`, a)})
		var got []string
		nulls := metric(f, 110, 121)
		for _, id := range slices.Sorted(maps.Keys(nulls)) {
			lower, _ := metric(f, 125, 126)[id].(string)
			got = append(got, fmt.Sprintf("%d:%d:%d", id, nulls[id], len(lower)))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%q sorted by %q: got %q, want %q", c.properties, c.sortedBy, got, c.want)
		}
	}
}

func TestPartitionSummaries(t *testing.T) {
	summary := func(null, nan bool, lower, upper any) record {
		return record{509: null, 518: nan, 510: lower, 511: upper}
	}
	for _, c := range []struct {
		table  *metadata
		values []string
		want   any
	}{
		{tableWith("int"), []string{"1"}, []any{}},
		{tableWith("decimal(9,2)", "identity", "truncate[100]", "void"), []string{"1.28", "-0.01"}, []any{
			summary(false, false, "\xff", "\x00\x80"), summary(false, false, "\x9c", "\x64"), summary(true, false, nil, nil),
		}},
		{tableWith("float", "identity"), []string{`"NaN"`, "null", "1"}, []any{summary(true, true, "\x00\x00\x80\x3f", "\x00\x00\x80\x3f")}},
		{tableWith("timestamp", "day", "hour"), []string{`"1969-12-31 23:00:00"`, `"1970-01-02 00:00:00"`}, []any{
			summary(false, false, "\xff\xff\xff\xff", "\x01\x00\x00\x00"), summary(false, false, "\xff\xff\xff\xff", "\x18\x00\x00\x00"),
		}},
		{tableWith("string", "identity"), []string{`"` + strings.Repeat("a", 1000) + `"`}, []any{
			summary(false, false, strings.Repeat("a", summaryWidth), strings.Repeat("a", summaryWidth-1)+"b"),
		}},
		{tableWith("string", "identity"), []string{`"` + strings.Repeat("\U0010ffff", 1000) + `"`}, nil},
	} {
		if manifest, _ := appendTo(t, c.table, recordsWith(c.values...)); !reflect.DeepEqual(manifest[507], c.want) {
			t.Errorf("%s: got %#v, want %#v", c.table.Specs[0].Fields, manifest[507], c.want)
		}
	}
}

// A field's name may be invalid in Avro, and the column of a void field may have been dropped.
func TestUnusualPartitionFields(t *testing.T) {
	m := tableWith("int")
	m.Specs[0].Fields = []json.RawMessage{
		[]byte(`{"source-id":3,"field-id":1000,"name":"a b","transform":"identity"}`),
		[]byte(`{"source-id":9,"field-id":1001,"name":"p0","transform":"void"}`),
	}
	if _, f := appendTo(t, m, recordsWith("7")); !reflect.DeepEqual(f[102], record{1000: int64(7), 1001: nil}) {
		t.Errorf("the partition is %v", f[102])
	}
}

func TestTruncationBelowTheRangeIsDeadLettered(t *testing.T) {
	for typ, value := range map[string]string{"int": "-2147483648", "long": "-9223372036854775808", "decimal(2,0)": "-1", "decimal(3,0)": "-1"} {
		f, c := newFake(t)
		f.tables["db t"] = tableWith(typ, "truncate[1000]")
		failed, err := toTable(c).Deliver(t.Context(), deliverytest.Batch(recordsWith(value, "1")))
		if err != nil || !slices.Equal(codes(failed), []string{codePartition}) || f.commits != 1 {
			t.Errorf("%s: %v, %+v, %d commits", typ, err, failed, f.commits)
		}
	}
}

// The previous manifest list may have any codec, and a schema without partition summaries.
func TestAppendToOtherManifestLists(t *testing.T) {
	short, _, _ := strings.Cut(listSchema, ",\n"+`{"name":"partitions"`)
	old := map[string]any{
		"manifest_path": "old", "manifest_length": int64(1), "partition_spec_id": int32(2), "content": int32(1), "sequence_number": int64(3),
		"min_sequence_number": int64(4), "added_snapshot_id": int64(1<<62 + 1), "added_files_count": int32(5), "existing_files_count": int32(6),
		"deleted_files_count": int32(7), "added_rows_count": int64(8), "existing_rows_count": int64(9), "deleted_rows_count": int64(10),
	}
	want := maps.Clone(old)
	want["partitions"], want["key_metadata"] = nil, nil
	for _, schema := range []string{short + "]}", listSchema} {
		for _, codec := range []ocf.Codec{nil, ocf.DeflateCodec(1), ocf.SnappyCodec(), ocf.MustZstdCodec(nil, nil)} {
			var list bytes.Buffer
			w, err := ocf.NewWriter(&list, avro.MustParse(schema), ocf.WithCodec(codec), ocf.WithSchema(schema))
			if err != nil || w.Encode(old) != nil || w.Close() != nil {
				t.Fatal("cannot write the list", err)
			}
			f, c := newFake(t)
			m := f.tables["db t"]
			byNumber(m)
			m.Snapshots, m.Current, f.files["list"] = []snapshot{{ID: 1, ManifestList: "list"}}, new(int64(1)), list.Bytes()
			if failed, err := toTable(c).Deliver(t.Context(), deliverytest.Batch([]string{`{"n":1}`})); err != nil || len(failed) > 0 {
				t.Fatal(err, failed)
			}
			r, err := ocf.NewReader(bytes.NewReader(f.files[m.CurrentSnapshot().ManifestList]))
			var first, second, third map[string]any
			if err != nil || r.Decode(&first) != nil || r.Decode(&second) != nil || r.Decode(&third) != io.EOF || r.Close() != nil {
				t.Fatal("the new list does not have two entries", err)
			}
			if summaries, _ := second["partitions"].([]any); !reflect.DeepEqual(first, want) || len(summaries) != 2 {
				t.Errorf("codec %T: the entries are %v and %v", codec, first, second)
			}
		}
	}
}
