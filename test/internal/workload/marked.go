package workload

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/runnel-io/runnel/client"
)

// Marked describes a stream whose records can be found, and damaged, in a node's files.
type Marked struct {
	Stream               string
	Records, RecordBytes int
}

const markerBytes = 32

// data returns the first bytes of a record. They are random, so compression leaves them as they are.
func (m Marked) data(record, length int) []byte {
	var seed [32]byte
	copy(seed[:], fmt.Sprint(record, " ", m.Stream))
	b := make([]byte, length)
	_, _ = rand.NewChaCha8(seed).Read(b) // never fails
	return b
}

// Fill creates the stream, and puts each record into a block of its own.
func (m Marked) Fill(t testing.TB, c *client.Client, shards int) {
	t.Helper()
	CreateStream(t, c, m.Stream, client.StreamSpec{Shards: shards})
	for i := range m.Records {
		if _, err := c.Put(t.Context(), m.Stream, client.Record{PartitionKey: fmt.Sprint(i), Data: m.data(i, m.RecordBytes)}); err != nil {
			t.Fatal(err)
		}
	}
}

// Check returns an error unless got holds each record once, in any order.
func (m Marked) Check(got []string) error {
	want := make([]string, m.Records)
	for i := range want {
		want[i] = string(m.data(i, m.RecordBytes))
	}
	if !slices.Equal(sorted(got), sorted(want)) {
		return fmt.Errorf("the %d records of %s differ from the %d that were put", len(got), m.Stream, len(want))
	}
	return nil
}

// DataFiles returns the tables and journal files in a data directory.
func DataFiles(dir string) []string {
	tables, _ := filepath.Glob(filepath.Join(dir, "store", "*.sst")) // the patterns are valid
	journal, _ := filepath.Glob(filepath.Join(dir, "store", "journal", "*"))
	return append(tables, journal...)
}

// Damage flips a byte in each of some records, in the data directory of a running or stopped node.
func (m Marked) Damage(t testing.TB, dir string, records ...int) {
	t.Helper()
	hit := map[int]bool{}
	for _, path := range DataFiles(dir) {
		if err := m.damageFile(path, records, hit); err != nil && !errors.Is(err, fs.ErrNotExist) { // a compaction removes files
			t.Fatal(err)
		}
	}
	if len(hit) != len(records) {
		t.Fatalf("found only %d of %d records in %s", len(hit), len(records), dir)
	}
}

func (m Marked) damageFile(path string, records []int, hit map[int]bool) error {
	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	for _, record := range records {
		if at := bytes.LastIndex(content, m.data(record, markerBytes)); at >= 0 && err == nil {
			hit[record] = true
			_, err = f.WriteAt([]byte{^content[at]}, int64(at))
		}
	}
	return errors.Join(err, f.Sync(), f.Close())
}
