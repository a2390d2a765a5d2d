package collector

import (
	"encoding/hex"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/storage/key"
)

func TestGoldenRows(t *testing.T) {
	const segment, next = " 10 00000001 02 0000000000000003 ", " 10 00000001 02 0000000000000004 "
	const deleted = "01 76616c7565732f64 0000000000000009"
	block := key.BlockKey{Group: 1, Class: 2, Segment: 3, First: 5}.Append(nil)
	lo, hi := key.SegmentBounds(1, 2, 3)
	count := countRow(7, key.SegmentPrefixOf(block), 300)
	for name, c := range map[string]struct {
		got  []byte
		want string
	}{
		"count":           {count.Key, "01 76616c7565732f66 00000007" + segment},
		"counted bytes":   {count.Value, "2c010000"},
		"mark":            {markKey(7), "01 76616c7565732f65 00000007"},
		"marked at":       {markRow(7, time.Unix(300, 0)).Value, "2c01000000000000"},
		"link":            {linkKey(key.SegmentPrefixOf(block), 7), "01 76616c7565732f73" + segment + "00000007"},
		"deleted segment": {deletionOf(9, lo, hi).Key(), deleted + segment + next},
		"deleted part":    {deletionOf(9, lo, block).Key(), deleted + segment + next},
		"deleted block":   {deletionOf(9, block, nil).Key(), deleted + segment + next},
	} {
		if got := hex.EncodeToString(c.got); got != strings.ReplaceAll(c.want, " ", "") {
			t.Errorf("%s is %s, want %s", name, got, c.want)
		}
	}
}
