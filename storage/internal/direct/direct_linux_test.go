package direct

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"
)

func isDirect(t *testing.T, f vfs.File) bool {
	t.Helper()
	flags, err := unix.FcntlInt(f.Fd(), unix.F_GETFL, 0)
	if err != nil {
		t.Fatal(err)
	}
	return flags&unix.O_DIRECT != 0
}

func createIn(t *testing.T, fs vfs.FS, name string) (vfs.File, string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	f, err := fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		t.Fatal(err)
	}
	return f, path
}

func noise(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{byte(n)}).Read(b)
	return b
}

// mustHold allows a log zeros up to the end of its last page.
func mustHold(t *testing.T, path string, want []byte) {
	t.Helper()
	got, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if filepath.Ext(path) == ".log" && len(got) > len(want) {
		want = append(bytes.Clone(want), make([]byte, -len(want)&(directAlign-1))...)
	}
	if !bytes.Equal(got, want) {
		t.Fatalf("%s has %d bytes that are not the %d that were written", filepath.Base(path), len(got), len(want))
	}
}

func TestLogsAndTablesAreDirect(t *testing.T) {
	plain, _ := createIn(t, vfs.Default, "plain")
	defer plain.Close()
	can := setDirect(plain, true) == nil
	fs := Wrap(vfs.Default)
	for name, want := range map[string]bool{"000001.sst": can, "000001.log": can, "MANIFEST-000001": false} {
		made, path := createIn(t, fs, name)
		reused, err := fs.ReuseForWrite(path, path, vfs.WriteCategoryUnspecified)
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range []vfs.File{made, reused} {
			if got := isDirect(t, f); got != want {
				t.Errorf("%s is direct: %t", name, got)
			}
			if err := f.Close(); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func TestDirectFileHasAllAfterEachSync(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	sizes := []int{0, 1, 19, directAlign - 20, directAlign, directPiece - 1, 1, directPiece, directPiece + 1, 2*directPiece + 777, 3}
	for first := range sizes {
		for _, name := range []string{"000001.sst", "000001.log"} {
			f, path := createIn(t, Wrap(vfs.Default), name)
			var want []byte
			for i, end := range []func() error{f.SyncData, f.Sync, f.SyncData, f.Close} {
				more := noise(sizes[(first+i)%len(sizes)])
				want = append(want, more...)
				for len(more) > 0 {
					n := min(len(more), 1+rng.IntN(2*directPiece))
					if wrote, err := f.Write(more[:n]); wrote != n || err != nil {
						t.Fatalf("%d of %d bytes are written: %v", wrote, n, err)
					}
					more = more[n:]
				}
				if err := end(); err != nil {
					t.Fatal(err)
				}
				mustHold(t, path, want)
			}
		}
	}
}

// balking takes half of its first write and fails it.
type balking struct {
	vfs.File
	with error
}

func (b *balking) WriteAt(p []byte, at int64) (int, error) {
	if b.with == nil {
		return b.File.WriteAt(p, at)
	}
	n, err := b.File.WriteAt(p[:len(p)/2], at)
	err, b.with = errors.Join(err, b.with), nil
	return n, err
}

func balkingTable(t *testing.T, with error) (vfs.File, string) {
	f, path := createIn(t, vfs.Default, "000001.sst")
	return &directFile{File: &balking{f, with}, piece: pieces.Get().(*[directPiece]byte), direct: true}, path
}

func TestDirectFileGoesOnWhereItsAlignmentIsRefused(t *testing.T) {
	f, path := balkingTable(t, unix.EINVAL)
	want := noise(2*directPiece + 5)
	if n, err := f.Write(want); n != len(want) || err != nil {
		t.Fatalf("%d bytes are written: %v", n, err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	mustHold(t, path, want)
}

func TestDirectFileNeverForgetsAFailure(t *testing.T) {
	for _, size := range []int{5, 2 * directPiece} { // it shows in the sync, or in the write
		f, _ := balkingTable(t, unix.ENOSPC)
		below := f.(*directFile).File
		if _, err := f.Write(noise(size)); errors.Is(err, unix.ENOSPC) != (size > directPiece) {
			t.Errorf("write of %d bytes: %v", size, err)
		}
		more := func() error { _, err := f.Write([]byte{1}); return err }
		for i, next := range []func() error{f.SyncData, more, f.Sync, f.Close} {
			if err := next(); !errors.Is(err, unix.ENOSPC) {
				t.Errorf("call %d after %d bytes: %v", i, size, err)
			}
			if _, err := below.Stat(); !errors.Is(err, os.ErrClosed) {
				t.Errorf("after call %d the file keeps its space: %v", i, err)
			}
		}
	}
}

func TestJournalFileFallsBackToThePageCache(t *testing.T) {
	plain, path := createIn(t, vfs.Default, "plain")
	defer plain.Close()
	can := setDirect(plain, true) == nil && setDirect(plain, false) == nil
	f := direct(plain, "journal/0000000001.log")
	if isDirect(t, f) != can {
		t.Errorf("the journal file is direct: %t", !can)
	}
	if _, err := f.WriteAt(noise(100), 0); err != nil { // not aligned
		t.Fatal(err)
	}
	mustHold(t, path, noise(100))
}
