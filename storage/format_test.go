package storage

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
)

// TestOtherFormats: a store keeps the format that it has, and one that this program does
// not know is refused, whether Pebble knows it or not.
func TestOtherFormats(t *testing.T) {
	for format, want := range map[pebble.FormatMajorVersion]error{newestFormat: nil, newestFormat + 1: ErrNewer, 99: ErrNewer} {
		fs := NewCrashableMem()
		mustClose(t, openJournaled(t, Config{Dir: "store", FS: fs}))
		f, err := fs.Create(fmt.Sprintf("store/marker.format-version.999999.%03d", format), "")
		if err != nil {
			t.Fatal(err)
		}
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
		s, err := Open(Config{Dir: "store", FS: fs})
		if !errors.Is(err, want) {
			t.Fatalf("format %d: %v", format, err)
		}
		if err != nil {
			continue
		}
		if got := dbOf(s).FormatMajorVersion(); got != format {
			t.Errorf("a store of format %d has %d", format, got)
		}
		mustClose(t, s)
	}
}

// TestFormatIsRaisedWithTheVersion: not by a start, and for good.
func TestFormatIsRaisedWithTheVersion(t *testing.T) {
	fs := NewCrashableMem()
	for _, version := range []uint32{1, 2, 3, 4, 5, 6, 7, 1} {
		s := open(t, Config{Dir: "store", FS: fs})
		before := dbOf(s).FormatMajorVersion()
		if err := s.RaiseFormat(version); err != nil {
			t.Fatal(err)
		}
		if got := dbOf(s).FormatMajorVersion(); got != max(before, formatOf(version)) {
			t.Errorf("with version %d the format is %d, after %d", version, got, before)
		}
		set(t, s, true, "a", "1")
		mustClose(t, s)
	}
}

func TestEachVersionAfterSixExcludesOlderBinaries(t *testing.T) {
	fs := NewCrashableMem()
	s := open(t, Config{Dir: "store", FS: fs})
	if err := s.RaiseFormat(7); err != nil || dbOf(s).FormatMajorVersion() <= repairFormat {
		t.Errorf("version 7 has format %d, %v", dbOf(s).FormatMajorVersion(), err)
	}
	if err := s.recordVersion(newestVersion+1, false); err != nil { // as the next release does
		t.Fatal(err)
	}
	mustClose(t, s)
	if _, err := Open(Config{Dir: "store", FS: fs}); !errors.Is(err, ErrNewer) {
		t.Errorf("a store of the next version opens with %v", err)
	}
}

func TestOnlyUpgradesAreLogged(t *testing.T) {
	for name, c := range map[string]struct {
		runs     [][]uint32 // the cluster's versions during each run of the node
		upgrades int
	}{
		"a new single node":                      {[][]uint32{{6}, {6}}, 0},
		"a new cluster that forms":               {[][]uint32{{1, 1, 6, 6}}, 0},
		"a new member of an older cluster":       {[][]uint32{{5, 5}}, 0},
		"a new member, and then finalize":        {[][]uint32{{5, 6}}, 1},
		"the same at the first format":           {[][]uint32{{3, 6}}, 1},
		"finalize while the node is not running": {[][]uint32{{3}, {6}}, 1},
	} {
		var log strings.Builder
		fs := NewCrashableMem()
		for _, versions := range c.runs {
			s := open(t, Config{Dir: "store", FS: fs, Logger: slog.New(slog.NewTextHandler(&log, nil))})
			for _, version := range versions {
				if err := s.RaiseFormat(version); err != nil {
					t.Fatal(err)
				}
			}
			mustClose(t, s)
		}
		if got := strings.Count(log.String(), "upgraded the storage format"); got != c.upgrades {
			t.Errorf("%s: %d upgrades were logged, want %d", name, got, c.upgrades)
		}
	}
}
