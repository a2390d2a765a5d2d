package feed

import (
	"bytes"
	"encoding/json"
	"errors"
	"reflect"
	"testing"

	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

func TestExportedRecordsKeepTheirKeysAndData(t *testing.T) {
	const limit = 1 << 20
	want := []stream.Record{{PartitionKey: "ké\n", Data: []byte{0, '\n', 0xff}}, {PartitionKey: "k", Data: make([]byte, limit-1)}}
	var input bytes.Buffer
	for _, r := range want {
		if err := json.NewEncoder(&input).Encode(mirror.ExportedRecord{Version: mirror.ExportVersion, PartitionKey: r.PartitionKey, Data: r.Data}); err != nil {
			t.Fatal(err)
		}
	}
	input.WriteString(`{"partitionKey": "of some other file"}`)
	m := &memory{}
	_, err := New(Config{Input: &input, Exported: true, Sender: m, MaxBytes: limit}).Run(t.Context())
	if !errors.Is(err, errNotExported) || !reflect.DeepEqual(m.records, want) {
		t.Errorf("sent %d records, with error %v", len(m.records), err)
	}
}
