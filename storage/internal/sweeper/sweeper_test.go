package sweeper

import (
	"testing"

	"github.com/cockroachdb/pebble/v2"
)

func TestIngestedTablesHideNothing(t *testing.T) {
	var table pebble.SSTableInfo
	table.TableStats.NumEntries, table.TableStats.NumDeletions = 10, 1
	table.Smallest.UserKey, table.Largest.UserKey = []byte{1}, []byte{2}
	table.SmallestSeqNum, table.LargestSeqNum = 70, 70
	if mixed(&table) {
		t.Error("a table whose rows are all of one moment would be written again")
	}
	if table.LargestSeqNum++; !mixed(&table) {
		t.Error("a delete that is younger than the blocks beside it is passed over")
	}
}
