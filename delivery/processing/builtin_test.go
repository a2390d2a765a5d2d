package processing

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"maps"
	"slices"
	"testing"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/stream"
)

func of(kind string, parameters ...string) Config {
	c := Config{Type: kind}
	for i := 0; i < len(parameters); i += 2 {
		c.Parameters = append(c.Parameters, Parameter{parameters[i], parameters[i+1]})
	}
	return c
}

func zipped(t *testing.T, text string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	if _, err := w.Write([]byte(text)); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// What a subscription of CloudWatch Logs sends becomes lines.
func TestCloudWatchLogs(t *testing.T) {
	all := []Config{of("AppendDelimiterToRecord"), of("CloudWatchLogProcessing", "DataMessageExtraction", "true"), of("Decompression", "CompressionFormat", "GZIP")}
	got, failed := run(t, all,
		zipped(t, `{"messageType":"CONTROL_MESSAGE","logEvents":[{"id":"","timestamp":1,"message":"CWL CONTROL MESSAGE: Checking health of destination Firehose."}]}`),
		zipped(t, `{"messageType":"DATA_MESSAGE","owner":"1","logGroup":"g","logStream":"s","logEvents":[{"id":"1","timestamp":1,"message":"one"},{"id":"2","timestamp":2,"message":"two"}]}`),
		"not compressed", zipped(t, `{"a": 1}`), zipped(t, "text"), zipped(t, "cut off")[:15],
	)
	if !slices.Equal(got, []string{"one\n", "two\n"}) {
		t.Errorf("got %q", got)
	}
	for i, want := range []string{"Decompression.Failed", "CloudWatchLogProcessing.Failed", "CloudWatchLogProcessing.Failed", "Decompression.Failed"} {
		if len(failed) != 4 || failed[i].Code != want || failed[i].Kind != destination.KindProcessing || failed[i].Record.Sequence.Position != stream.Position(i+3) {
			t.Fatalf("failed %+v", failed)
		}
	}
}

func TestBomb(t *testing.T) {
	got, failed := run(t, []Config{of("Decompression")}, zipped(t, string(make([]byte, mostUnpacked+1))))
	if len(got) != 0 || len(failed) != 1 {
		t.Errorf("%d records, failed %v", len(got), failed)
	}
}

func TestDeaggregation(t *testing.T) {
	got, failed := run(t, []Config{of("RecordDeAggregation", "SubRecordType", "JSON")}, `{"a":1}{"a":2}`+"\n"+`{"a":3}`, "", `{"a":1}{"a":`)
	if !slices.Equal(got, []string{`{"a":1}`, `{"a":2}`, `{"a":3}`}) || len(failed) != 1 {
		t.Errorf("got %q, failed %v", got, failed)
	}
	delimiter := base64.StdEncoding.EncodeToString([]byte("||"))
	got, _ = run(t, []Config{of("RecordDeAggregation", "SubRecordType", "DELIMITED", "Delimiter", delimiter)}, "a|b||c||", "d")
	if !slices.Equal(got, []string{"a|b", "c", "d"}) {
		t.Errorf("got %q", got)
	}
}

// Parts of one record have places of their own, also when they are split again: who delivers
// tells them apart.
func TestPlacesOfParts(t *testing.T) {
	data := `{"messageType":"DATA_MESSAGE","logEvents":[{"message":"{}{}"},{"message":"{}"}]}`
	var parts []int
	for _, r := range records(t, []Config{of("CloudWatchLogProcessing", "DataMessageExtraction", "true"), of("RecordDeAggregation", "SubRecordType", "JSON")}, &Surroundings{}, data, data) {
		parts = append(parts, r.Part)
	}
	if !slices.Equal(parts, []int{1, 2, 3, 1, 2, 3}) {
		t.Errorf("places %v", parts)
	}
}

func TestMetadata(t *testing.T) {
	all := []Config{of("MetadataExtraction", "MetadataExtractionQuery", `{c: .customer, destinationTableName: .t, destinationDatabaseName: "d"}`, "JsonParsingEngine", "JQ-1.6")}
	got := records(t, all, &Surroundings{}, `{"customer": 7, "t": "x"}`, `{"customer": null, "t": "x"}`, `{"customer": "", "t": "x"}`)
	want := map[string]string{fromQuery + "c": "7", fromQuery + "destinationTableName": "x", fromQuery + "destinationDatabaseName": "d"}
	if len(got) != 1 || !maps.Equal(got[0].Keys, want) || *got[0].Table != (destination.Table{Database: "d", Name: "x"}) {
		t.Errorf("got %+v", got)
	}
}

func TestSettingsAreChecked(t *testing.T) {
	const arn = "arn:aws:lambda:us-east-1:000000000000:function:"
	for _, bad := range []Config{
		of("Decompression", "CompressionFormat", "ZIP"), of("CloudWatchLogProcessing"), of("RecordDeAggregation"),
		of("RecordDeAggregation", "SubRecordType", "DELIMITED"), of("RecordDeAggregation", "SubRecordType", "DELIMITED", "Delimiter", "|"),
		of("CloudWatchLogProcessing", "DataMessageExtraction", "yes"), of("MetadataExtraction"), of("MetadataExtraction", "MetadataExtractionQuery", "{a: input}"),
		of("MetadataExtraction", "MetadataExtractionQuery", "{}", "JsonParsingEngine", "JQ-1.7"),
		of("Lambda"), of("Lambda", "LambdaArn", "f"), of("Lambda", "LambdaArn", arn+"../f"), of("Lambda", "LambdaArn", arn+"a/b"), of("Lambda", "LambdaArn", arn),
		of("Lambda", "LambdaArn", arn+"f", "BufferSizeInMBs", "NaN"), of("Lambda", "LambdaArn", arn+"f", "BufferSizeInMBs", "4"),
		of("Lambda", "LambdaArn", arn+"f", "NumberOfRetries", "-1"), of("Lambda", "LambdaArn", arn+"f", "BufferIntervalInSeconds", "x"),
	} {
		if _, err := New([]Config{bad}, &Surroundings{}); stream.CodeOf(err) != stream.CodeInvalidArgument {
			t.Errorf("%v: %v", bad, err)
		}
	}
}
