package firehose

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/delivery/definition"
)

func mustDecode(t *testing.T, b []byte) *definition.Definition {
	t.Helper()
	d, err := definition.Decode(b)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestConversion(t *testing.T) {
	c := newClient(t)
	create := func(name, conversion, rest string) string {
		return `{"DeliveryStreamName": "` + name + `", "ExtendedS3DestinationConfiguration": {` + bucket + rest + `, "DataFormatConversionConfiguration": {` + conversion + `}}}`
	}
	const (
		schema = `"SchemaConfiguration": {"DatabaseName": "db", "TableName": "t", "RoleARN": "r"}`
		openX  = `"InputFormatConfiguration": {"Deserializer": {"OpenXJsonSerDe": {"ColumnToJsonKeyMappings": {"b": "B", "a": "A"}}}}`
		file   = `"OutputFormatConfiguration": {"Serializer": {"ParquetSerDe": {"Compression": "GZIP"}}}`
	)
	c.do("CreateDeliveryStream", create("a", schema+","+openX+","+file, ""))
	d := c.do("DescribeDeliveryStream", `{"DeliveryStreamName": "a"}`)["DeliveryStreamDescription"].(map[string]any)
	to := d["Destinations"].([]any)[0].(map[string]any)["ExtendedS3DestinationDescription"].(map[string]any)
	got, err := json.Marshal(to["DataFormatConversionConfiguration"])
	want := `{"Enabled":true,"InputFormatConfiguration":{"Deserializer":{"OpenXJsonSerDe":{"CaseInsensitive":true,"ColumnToJsonKeyMappings":{"a":"A","b":"B"},` +
		`"ConvertDotsInJsonKeysToUnderscores":false}}},"OutputFormatConfiguration":{"Serializer":{"ParquetSerDe":{"BlockSizeBytes":268435456,"Compression":"GZIP",` +
		`"PageSizeBytes":1048576,"WriterVersion":"V1"}}},"SchemaConfiguration":{"DatabaseName":"db","RoleARN":"r","TableName":"t"}}`
	if hints, _ := json.Marshal(to["BufferingHints"]); err != nil || string(got) != want || !strings.Contains(string(hints), `"SizeInMBs":128`) {
		t.Errorf("%s, buffer %s\nwant %s", got, hints, want)
	}
	c.do("CreateDeliveryStream", create("orc", schema+`, "OutputFormatConfiguration": {"Serializer": {"OrcSerDe": {"Compression": "ZLIB", "RowIndexStride": 5000, "EnablePadding": false,
		"PaddingTolerance": 0.05, "DictionaryKeyThreshold": 0, "BloomFilterFalsePositiveProbability": 0.05, "FormatVersion": "V0_11"}}}`, ""))
	if got := Describe(mustDecode(t, c.f.streams["orc"].Definition)); !strings.Contains(got, `"OrcSerDe":{"StripeSizeBytes":67108864,"Compression":"ZLIB","BloomFilterFalsePositiveProbability":0.05,"DictionaryKeyThreshold":0,`+
		`"EnablePadding":false,"FormatVersion":"V0_11","PaddingTolerance":0.05,"RowIndexStride":5000}`) || !mustDecode(t, c.f.streams["orc"].Definition).S3.Conversion.Output.Old {
		t.Errorf("ORC is described as %s", got)
	}
	refused := func(conversion, rest, words string) {
		t.Helper()
		c.refused("CreateDeliveryStream", create("b", conversion, rest), "InvalidArgumentException", words)
	}
	refused(schema, "", "OutputFormatConfiguration")
	refused(file, "", "DatabaseName")
	refused(schema+","+file, `, "CompressionFormat": "GZIP"`, "UNCOMPRESSED")
	refused(schema+","+file, `, "BufferingHints": {"SizeInMBs": 5, "IntervalInSeconds": 60}`, "at least 64")
	refused(schema+`,"InputFormatConfiguration": {"Deserializer": {}},`+file, "", "OpenXJsonSerDe")
	refused(schema+`,"OutputFormatConfiguration": {"Serializer": {}}`, "", "ParquetSerDe")
	refused(schema+`,"OutputFormatConfiguration": {"Serializer": {"OrcSerDe": {"BloomFilterColumns": ["a"]}}}`, "", "OrcSerDe.BloomFilterColumns is not available")
	c.do("CreateDeliveryStream", create("b", `"Enabled": false`, ""))
}

// The keys of the mappings are the user's text, and must be escaped like any other.
func TestMappedColumnsAreEscaped(t *testing.T) {
	c := newClient(t)
	c.do("CreateDeliveryStream", `{"DeliveryStreamName": "a", "ExtendedS3DestinationConfiguration": {`+bucket+`, "DataFormatConversionConfiguration": {
		"SchemaConfiguration": {"DatabaseName": "db", "TableName": "t", "RoleARN": "r"},
		"InputFormatConfiguration": {"Deserializer": {"OpenXJsonSerDe": {"ColumnToJsonKeyMappings": {"a\"b": "A"}}}},
		"OutputFormatConfiguration": {"Serializer": {"ParquetSerDe": {}}}}}}`)
	if got := Describe(mustDecode(t, c.f.streams["a"].Definition)); !strings.Contains(got, `{"a\"b":"A"}`) {
		t.Errorf("described as %s", got)
	}
}
