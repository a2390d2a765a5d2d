package values

import (
	"bytes"
	"encoding/hex"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// goldenFile is the example of docs/internals/formats/values.md.
const goldenFile = "636465 6869  02000000 03000000 07000000 02000000  02000000 07000000 524e4c5601000000 c1ee2746"

func unhex(s string) []byte {
	b, err := hex.DecodeString(strings.ReplaceAll(s, " ", ""))
	if err != nil {
		panic(err)
	}
	return b
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func writeFile(t *testing.T, fs vfs.FS, path string, content []byte) {
	t.Helper()
	f, err := fs.Create(path, vfs.WriteCategoryUnspecified)
	must(t, err)
	_, err = f.Write(bytes.Clone(content))
	must(t, errors.Join(err, f.Close()))
}

func TestGoldenRef(t *testing.T) {
	ref, got := Ref{File: 7, Offset: 2, Length: 9, Checksum: Checksum([]byte("123456789"))}, make([]byte, RefSize)
	if ref.Put(got); !bytes.Equal(got, unhex("ff524601 07000000 02000000 09000000 839206e3")) {
		t.Errorf("encoded as %x", got)
	}
	if parsed, ok := ParseRef(got); !ok || parsed != ref {
		t.Errorf("parsed as %+v, %t", parsed, ok)
	}
	for _, inline := range [][]byte{nil, got[:RefSize-1], append(got, 0), make([]byte, RefSize)} {
		if _, ok := ParseRef(inline); ok {
			t.Errorf("%x is taken for a reference", inline)
		}
	}
}

func TestGoldenRewrite(t *testing.T) {
	fs := vfs.NewMem()
	writeFile(t, fs, "0000000007.log", []byte("abcdefghijk"))
	files := NewFiles(fs, "")
	defer files.Close()
	w, err := files.Create(7)
	must(t, err)
	must(t, errors.Join(w.Copy(t.Context(), []Range{{2, 1}, {3, 2}, {7, 2}}), w.Finish(), w.Install()))
	f, err := fs.Open("0000000007.val")
	must(t, err)
	got, err := io.ReadAll(f)
	must(t, errors.Join(err, f.Close()))
	if !bytes.Equal(got, unhex(goldenFile)) {
		t.Errorf("the file is %x", got)
	}
	for off, want := range []string{2: "cd", 3: "de", 7: "hi", 10: ""} {
		p := make([]byte, 2)
		if err := files.ReadAt(7, p, int64(off)); (err == nil) != (want != "") || err == nil && string(p) != want {
			t.Errorf("offset %d: %q, %v; want %q", off, p, err, want)
		}
	}
}

func TestEveryCorruptionOfTheTrailerIsFound(t *testing.T) {
	intact := unhex(goldenFile)
	wantCorrupt := func(b []byte, file uint32) {
		t.Helper()
		_, err := readOffsetMap(bytes.NewReader(b), int64(len(b)), file)
		if _, ok := errors.AsType[Corruption](err); !ok {
			t.Errorf("%x as file %d: error %v", b, file, err)
		}
	}
	wantCorrupt(intact, 8)
	for n := range intact {
		wantCorrupt(intact[:n], 7)
		wantCorrupt(intact[n+1:], 7)
	}
	for bit := 8 * len("cdehi"); bit < 8*len(intact); bit++ {
		b := bytes.Clone(intact)
		b[bit/8] ^= 1 << (bit % 8)
		wantCorrupt(b, 7)
	}
}

func FuzzOffsetMap(f *testing.F) {
	f.Add([]byte("cdehi"), unhex("02000000 03000000 07000000 02000000"), uint32(7), uint8(2))
	f.Fuzz(func(t *testing.T, data, entries []byte, off uint32, n uint8) {
		var ranges []Range
		for ; len(entries) >= entrySize; entries = entries[entrySize:] {
			ranges = append(ranges, Range{le.Uint32(entries), le.Uint32(entries[4:])})
		}
		for _, b := range [][]byte{data, slices.Concat(data, trailer(7, ranges))} {
			m, err := readOffsetMap(bytes.NewReader(b), int64(len(b)), 7)
			at, ok := m.locate(int64(off), int(n))
			if err == nil && ok && (at+int64(n) > int64(len(data)) || at != m.before(int64(off))) {
				t.Errorf("%d bytes at offset %d are at position %d of %d", n, off, at, len(data))
			}
		}
	})
}

func TestRecover(t *testing.T) {
	fs := vfs.NewMem()
	kept := []string{"0000000001.log", "0000000002.val", "2147483648.val", "3.part", "notes"}
	for _, name := range append([]string{"0000000001.part", "0000000002.log"}, kept...) {
		writeFile(t, fs, name, nil)
	}
	files, err := NewFiles(fs, "").Recover()
	must(t, err)
	names, err := fs.List("")
	must(t, err)
	if slices.Sort(names); !slices.Equal(names, kept) || !slices.Equal(files, []uint32{1, 2, FirstIngested}) {
		t.Errorf("found files %v and left %v", files, names)
	}
}

// countingFS counts the files that are opened for reading.
type countingFS struct {
	vfs.FS
	opened, closed int
}

type countedFile struct {
	vfs.File
	fs *countingFS
}

func (c *countingFS) Open(name string, o ...vfs.OpenOption) (vfs.File, error) {
	f, err := c.FS.Open(name, o...)
	if err != nil {
		return nil, err
	}
	c.opened++
	return countedFile{f, c}, nil
}

func (f countedFile) Close() error {
	f.fs.closed++
	return f.File.Close()
}

func TestOpenFilesAreBounded(t *testing.T) {
	fs := &countingFS{FS: vfs.NewMem()}
	files := NewFiles(fs, "")
	for n := range uint32(2 * maxOpenFiles) {
		writeFile(t, fs, files.path(n, journalSuffix), []byte{1})
		must(t, errors.Join(files.ReadAt(n, make([]byte, 1), 0), files.ReadAt(0, make([]byte, 1), 0)))
	}
	if fs.opened != 2*maxOpenFiles || fs.closed != maxOpenFiles {
		t.Errorf("%d files were opened and %d closed; the busy one should have stayed open", fs.opened, fs.closed)
	}
	if must(t, files.Remove(0)); fs.closed != maxOpenFiles+1 {
		t.Error("a removed file is still open")
	}
	if files.Close(); fs.closed != fs.opened {
		t.Errorf("%d files are open after Close", fs.opened-fs.closed)
	}
}
