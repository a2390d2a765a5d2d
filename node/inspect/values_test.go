package inspect

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/faultfs"
)

func TestCorruptValuesAreNamedAndTheRestIsChecked(t *testing.T) {
	dir := makeData(t).clean
	paths, err := faultfs.FlipText(storage.OSFS(), filepath.Join(node.StoreDir(dir), "journal"), strings.Repeat("data 7", 10))
	if err != nil {
		t.Fatal(err)
	}
	want := func(detail string, records uint64) {
		t.Helper()
		r, err := look(t, dir)
		if err != nil {
			t.Fatal(err)
		}
		named := slices.ContainsFunc(r.Findings, func(f Finding) bool {
			return f.Kind == BadBlock && strings.Contains(f.Where, "segment") &&
				strings.Contains(f.Detail, strings.TrimSuffix(paths[0], filepath.Ext(paths[0]))) && strings.Contains(f.Detail, detail)
		})
		if !named || len(r.Findings) > 10 || r.Verified.Records != records {
			t.Errorf("%d records were verified, want %d and a finding with %q: %v", r.Verified.Records, records, detail, r.Findings)
		}
	}
	want("checksum mismatch", testRecords-1)
	if err := os.Remove(paths[0]); err != nil {
		t.Fatal(err)
	}
	want("the file is missing", testRecords/2)
}
