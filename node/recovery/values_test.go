package recovery

import (
	crand "crypto/rand"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/faultfs"
)

func TestCorruptValueOfASurvivorIsNotCopied(t *testing.T) {
	t.Parallel()
	disk, given := survivors(t)
	change(t, disk, erase)
	dir := filepath.Join(node.StoreDir("1"), "journal")
	if _, err := faultfs.FlipText(disk, dir, "kdata"); err != nil { // the key and data of each record
		t.Fatal(err)
	}
	_, _, err := Run(Config{Dir: "0", Survivors: []string{"1"}, FS: disk, Random: crand.Reader, Now: time.Now})
	if !errors.Is(err, storage.ErrCorrupt) || !strings.Contains(err.Error(), dir) {
		t.Fatalf("the recovery returned %v, want corruption in %s", err, dir)
	}
	soundIsWhole(t, disk)
	if _, err := faultfs.FlipText(disk, dir, "jdata"); err != nil { // restores them
		t.Fatal(err)
	}
	recoverOn(t, disk)
	goesOn(t, disk, given)
}
