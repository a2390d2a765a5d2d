//go:build integration

package scan

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/service/querysvc/internal/duckdb"
	"github.com/runnel-io/runnel/stream"
)

// addPartitions registers partitions that all have the table's folder.
func (f *fixture) addPartitions(n int, value string, serde func(i int) *catalog.SerDeInfo) {
	for i := range n {
		storage := &catalog.StorageDescriptor{Location: f.Table.StorageDescriptor.Location, SerdeInfo: serde(i)}
		f.Partitions = append(f.Partitions, catalog.Partition{Values: []string{fmt.Sprint(value, i)}, StorageDescriptor: storage})
	}
}

func TestPartitionValuesCountForEachObject(t *testing.T) {
	f := newFixture(t, duckdb.Config{})
	f.define("t", "json", "n int\nkey p string")
	for i := range 100 {
		f.put(t, fmt.Sprint(i), []byte("{}"))
	}
	f.addPartitions(120, strings.Repeat("<", 1000), func(int) *catalog.SerDeInfo { return nil })
	if rel, err := Open(t.Context(), f.Request); stream.CodeOf(err) != stream.CodeLimitExceeded || f.opened.Load() > 0 {
		t.Errorf("got %d bytes of SQL, error %v", len(rel.SQL), err)
	}
}

func TestReadersCountForEachFormat(t *testing.T) {
	f := newFixture(t, duckdb.Config{})
	f.define("t", "json", "n timestamp\nkey p string\ncase.insensitive = false\nmapping.n = "+strings.Repeat("k", 60_000))
	f.put(t, "a", []byte("{}"))
	f.addPartitions(90, "", func(i int) *catalog.SerDeInfo {
		return &catalog.SerDeInfo{SerializationLibrary: serdes["json"], Parameters: map[string]string{"mapping.other": fmt.Sprint(i)}}
	})
	if rel, err := Open(t.Context(), f.Request); stream.CodeOf(err) != stream.CodeLimitExceeded {
		t.Errorf("got %d bytes of SQL, error %v", len(rel.SQL), err)
	}
}

func TestStoppedQueryParsesNoMoreFormats(t *testing.T) {
	f := newFixture(t, duckdb.Config{})
	f.define("t", "json", "n int\nkey p string")
	f.addPartitions(1, "", func(int) *catalog.SerDeInfo { return &catalog.SerDeInfo{SerializationLibrary: "unknown"} })
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Open(ctx, f.Request); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

func TestPanicInAWorkerIsAnError(t *testing.T) {
	err := inParallel(t.Context(), 3, 2, func(context.Context, int) error { panic("a decoder's bug") })
	if err == nil || !strings.Contains(err.Error(), "a decoder's bug") {
		t.Error(err)
	}
}
