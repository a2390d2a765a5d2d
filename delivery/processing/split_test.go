package processing

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/delivery/destination"
)

const twoMessages = `{"messageType":"DATA_MESSAGE","logEvents":[{"message":"one"},{"message":""}]}`

func TestMessagesEndWithALineFeed(t *testing.T) {
	extract := of(logProcessing, "DataMessageExtraction", "true")
	for _, c := range []struct {
		all  []Config
		want []string
	}{
		{[]Config{extract}, []string{"one\n", "\n"}},
		{[]Config{extract, of(delimiting)}, []string{"one\n", "\n"}},
		{[]Config{extract, of(delimiting, "Delimiter", "|")}, []string{"one|", "|"}},
		{[]Config{of(logProcessing, "DataMessageExtraction", "True")}, []string{"one\n", "\n"}},
		{[]Config{of(logProcessing, "DataMessageExtraction", "false")}, []string{twoMessages}},
		{[]Config{of(delimiting), of(delimiting)}, []string{twoMessages + "\n"}},
	} {
		if got, failed := run(t, c.all, twoMessages); !slices.Equal(got, c.want) || len(failed) > 0 {
			t.Errorf("%v: got %q, failed %v", c.all, got, failed)
		}
	}
}

func TestParametersOfAWSTemplates(t *testing.T) {
	const role = "arn:aws:iam::000000000000:role/any"
	for _, c := range []Config{
		of(decompression, "CompressionFormat", "gzip"), of(decompression, "NumberOfRetries", "3"),
		of(deaggregation, "SubRecordType", "json", "Delimiter", "Cg=="), of(deaggregation, "SubRecordType", "Delimited", "Delimiter", "Cg"),
		of(lambda, "LambdaArn", theFunction, "RoleArn", role, "NumberOfRetries", "3.0", "BufferSizeInMBs", "0.256", "BufferIntervalInSeconds", "60.0"),
		of(lambda, "LambdaArn", strings.Replace(theFunction, "live", "$LATEST", 1), "BufferIntervalInSeconds", "0"),
		of(metadata, "MetadataExtractionQuery", "{a: .a}", "JsonParsingEngine", "jq-1.6", "RoleArn", role, "NumberOfRetries", "1"),
		of(delimiting, "Delimiter", `\n`, "Delimiter", `\n`, "RoleArn", role),
	} {
		if _, err := New([]Config{c}, &Surroundings{}); err != nil {
			t.Errorf("%v: %v", c, err)
		}
	}
}

// A part that a retry splits again must not take the ID of a part that has arrived.
func TestRetriedPartsKeepDistinctIDs(t *testing.T) {
	parts := Parts([]Config{of(decompression), of(deaggregation, "SubRecordType", "JSON")})
	for data, want := range map[string][]int{"1": {2}, "1 2": {2_000_001, 2_000_002}} {
		var got []int
		for _, p := range parts(destination.Record{ID: destination.ID{Part: 2}, Data: []byte(data)}) {
			got = append(got, p.Part)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%q has parts %v, want %v", data, got, want)
		}
	}
}

func TestLimitsOfARecord(t *testing.T) {
	extract, separate := of(logProcessing, "DataMessageExtraction", "true"), of(deaggregation, "SubRecordType", "JSON")
	envelope := func(event string, n int) string {
		return `{"messageType":"DATA_MESSAGE","logEvents":[` + strings.Repeat(event+",", n) + `{}]}`
	}
	for want, data := range map[string]string{
		"JSON values":    envelope("{}", maxEnvelopeValues),
		"10000 parts":    envelope("{}", mostParts),
		"parts together": envelope(`{"message":"`+strings.Repeat("1 ", mostParts)+`"}`, maxRecordParts/mostParts+1),
	} {
		if got, failed := run(t, []Config{extract, separate}, data); len(got) > 0 || len(failed) != 1 || !strings.Contains(failed[0].Message, want) {
			t.Errorf("%s: %d records, %d failures", want, len(got), len(failed))
		}
	}
}

func TestLimitsOfABatch(t *testing.T) {
	s := &splitter{decompress: true, separate: values}
	r := destination.Record{Data: []byte(zipped(t, strings.Repeat(" ", 1<<20)+"1 2"))}
	for want, g := range map[error]*growth{errBatchBytes: {bytes: batchBytes}, errBatchParts: {parts: maxBatchParts - 1}} {
		if parts, failed := s.split(&r, g); len(parts) != 2 || failed != nil {
			t.Errorf("below the limit: %d parts, %v", len(parts), failed)
		}
		if parts, failed := s.split(&r, g); len(parts) != 0 || failed == nil || failed.Message != want.Error() {
			t.Errorf("past the limit: %d parts, %v; want %v", len(parts), failed, want)
		}
	}
	if err := (&growth{bytes: batchBytes + batchBytesTimes}).admit(0); !errors.Is(err, errBatchBytes) {
		t.Error(err)
	}
}

func TestLimitOfAResponse(t *testing.T) {
	f := functions(func(Function, []byte) ([]byte, error) {
		return []byte(`{"records":[` + strings.Repeat("{},", maxResponseValues) + `{}]}`), nil
	})
	_, failed := runIn(t, []Config{of(lambda, "LambdaArn", theFunction)}, &Surroundings{Functions: f}, "a")
	if len(failed) != 1 || !strings.Contains(failed[0].Message, "JSON values") {
		t.Errorf("failed %v", failed)
	}
}

func TestKeysOfAFunction(t *testing.T) {
	for raw, want := range map[string]string{`"a"`: "a", `9007199254740993`: "9007199254740993", `1.50`: "1.5", `true`: "true", `null`: "", `[1]`: ""} {
		if got, ok := keyText(json.RawMessage(raw)); got != want || ok != (want != "") {
			t.Errorf("%s gives %q, %v", raw, got, ok)
		}
	}
}
