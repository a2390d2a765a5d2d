package matroska

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	mk "github.com/runnel-io/runnel/internal/testkit/mkvtest"
)

func join(parts ...[]byte) []byte { return slices.Concat(parts...) }

// readAll returns the frames of all complete clusters, and those clusters written again.
func readAll(t testing.TB, in io.Reader) (frames []Frame, rewritten []byte, _ error) {
	for r := NewReader(in); ; {
		c, err := r.NextCluster()
		if err == io.EOF {
			return frames, rewritten, nil
		}
		var blocks bytes.Buffer
		for err == nil {
			_, err = r.NextBlock(&blocks)
		}
		if err != io.EOF {
			return frames, rewritten, err
		}
		h, err := ParseHeader(c.Header.Raw)
		if err != nil || !reflect.DeepEqual(h, c.Header) {
			t.Fatalf("ParseHeader = %v, %v; want %v", h, err, c.Header)
		}
		more, err := h.Frames(c.Time, blocks.Bytes())
		if err != nil {
			t.Fatalf("Frames rejects what the reader accepted: %v", err)
		}
		frames = append(frames, more...)
		rewritten = append(rewritten, join(h.Raw, c.Tags, h.AppendCluster(nil, c.Time, int64(blocks.Len())), blocks.Bytes())...)
	}
}

func describe(frames []Frame) string {
	var out []string
	for _, f := range frames {
		out = append(out, fmt.Sprintf("%d@%v+%v %t %.3s/%d", f.Track, f.Time, f.Duration, f.Key, f.Data, len(f.Data)))
	}
	return strings.Join(out, ", ")
}

func laced(rest string) []byte {
	return mk.Cluster(0, mk.Element(idSimpleBlock, []byte("\x82\x00\x00"+rest)))
}

var (
	header = mk.Header(mk.H264, mk.Track{Type: Audio, Extra: mk.Uint(idDefaultDuration, 20e6)})
	key    = mk.Block(1, 0, true, []byte("k"))
	inner  = mk.Element(idBlock, []byte("\x81\x00\x05\x00g"))
	void   = mk.Element(idVoid, []byte("..."))
)

// Each input follows header.
var cases = map[string]struct {
	input  []byte
	frames string
	err    error
}{
	"no clusters":   {},
	"negative time": {mk.Cluster(10, mk.Block(1, -30, false, []byte("b"))), "1@-20ms+0s false b/1", nil},
	"unknown sizes": {join(mk.OpenCluster(1, key), mk.Tags("a", "b"), mk.OpenCluster(2), header, mk.OpenCluster(3, key)), "1@1ms+0s true k/1, 1@3ms+0s true k/1", nil},
	"padding":       {join(void, mk.Element(idCluster, mk.Uint(idCRC, 0), mk.Uint(idTimestamp, 7), void, key, void), mk.Element(idCues)), "1@7ms+0s true k/1", nil},
	"scale":         {join(mk.Element(idInfo, mk.Uint(idScale, 1000)), mk.Cluster(5, mk.Block(1, 2, true, nil))), "1@7µs+0s true /0", nil},
	"large frame":   {mk.Cluster(0, mk.Block(1, 0, true, bytes.Repeat([]byte("x"), 70000))), "1@0s+0s true xxx/70000", nil},
	"groups": {
		mk.Cluster(0, mk.Element(idGroup, mk.Uint(idBlockDuration, 9), inner), mk.Element(idGroup, inner, mk.Uint(idRef, 1))),
		"1@5ms+9ms true g/1, 1@5ms+0s false g/1", nil,
	},
	"fixed lacing": {laced("\x84\x01aabb"), "2@0s+20ms true aa/2, 2@20ms+20ms true bb/2", nil},
	"Xiph lacing":  {laced("\x82\x01\xff\x00" + strings.Repeat("a", 255) + "b"), "2@0s+20ms true aaa/255, 2@20ms+20ms true b/1", nil},
	"EBML lacing":  {laced("\x86\x02\x83\xbdaaabcc"), "2@0s+20ms true aaa/3, 2@20ms+20ms true b/1, 2@40ms+20ms true cc/2", nil},

	"uneven lace":      {laced("\x84\x01aab"), "", ErrInvalid},
	"long lace":        {laced("\x82\x01\x09a"), "", ErrInvalid},
	"negative lace":    {laced("\x86\x02\x81\x80aaa"), "", ErrInvalid},
	"no lace count":    {laced("\x86"), "", ErrInvalid},
	"short block":      {laced(""), "", ErrInvalid},
	"garbage":          {join(mk.Cluster(0, key), []byte("some text")), "1@0s+0s true k/1", ErrInvalid},
	"no timestamp":     {mk.Element(idCluster, key), "", ErrInvalid},
	"two timestamps":   {mk.Cluster(0, key, mk.Uint(idTimestamp, 1)), "", ErrInvalid},
	"huge timestamp":   {mk.Cluster(1<<60, key), "", ErrInvalid},
	"block overflows":  {mk.Cluster(0, mk.Declared(idSimpleBlock, 9)), "", ErrInvalid},
	"empty group":      {mk.Cluster(0, mk.Element(idGroup)), "", ErrInvalid},
	"double group":     {mk.Cluster(0, mk.Element(idGroup, inner, inner)), "", ErrInvalid},
	"zero scale":       {join(mk.Element(idInfo, mk.Uint(idScale, 0)), mk.Cluster(0)), "", ErrInvalid},
	"no tracks":        {join(mk.Header(), mk.Cluster(0)), "", ErrInvalid},
	"content encoding": {join(mk.Header(mk.Track{Extra: mk.Element(idEncodings)}), mk.Cluster(0)), "", ErrInvalid},
	"malformed tags":   {mk.Element(idTags, mk.Element(idTag, mk.Declared(idSimpleTag, 5))), "", ErrInvalid},
	"huge header":      {mk.Declared(idTracks, 1<<40), "", ErrInvalid},
	"huge tags":        {mk.Declared(idTags, 1<<40), "", ErrTooManyTags},
	"huge cluster":     {mk.Declared(idCluster, MaxClusterBytes+1), "", ErrTooLarge},
	"huge block":       {mk.OpenCluster(0, mk.Declared(idSimpleBlock, MaxClusterBytes)), "", ErrTooLarge},
	"many frames":      {mk.Cluster(0, bytes.Repeat([]byte("\xa3\x85\x82\x00\x00\x04\xff"), 257)), "", ErrTooLarge},
	"unknown track":    {mk.Cluster(0, mk.Block(3, 0, true, nil)), "", ErrUnknownTrack},
	"four tracks":      {join(mk.Header(mk.H264, mk.H265, mk.AAC, mk.AAC), mk.Cluster(0)), "", ErrTooManyTracks},
	"short segment":    {join(mk.Declared(idSegment, 999), mk.Cluster(0, key)), "1@0s+0s true k/1", ErrTruncated},
}

func TestRead(t *testing.T) {
	for name, c := range cases {
		frames, _, err := readAll(t, bytes.NewReader(join(header, c.input)))
		if got := describe(frames); got != c.frames || !errors.Is(err, c.err) {
			t.Errorf("%s: got %q, %v; want %q, %v", name, got, err, c.frames, c.err)
		}
	}
	for _, input := range []string{"x", "\x00\x00\x00\x18ftypmp42", string(mk.Cluster(0, key))} {
		if _, _, err := readAll(t, strings.NewReader(input)); !errors.Is(err, ErrInvalid) {
			t.Errorf("%q: %v", input, err)
		}
	}
}

func TestTruncatedAnywhere(t *testing.T) {
	first, second := join(header, mk.Cluster(0, key)), mk.Cluster(9, key, mk.Element(idGroup, inner))
	for n := 1; n < len(second); n++ {
		for end, want := range map[error]error{io.EOF: ErrTruncated, io.ErrClosedPipe: io.ErrClosedPipe} {
			frames, _, err := readAll(t, io.MultiReader(bytes.NewReader(join(first, second[:n])), iotest.ErrReader(end)))
			if len(frames) != 1 || !errors.Is(err, want) {
				t.Errorf("%v after %d bytes: %d frames, %v", end, n, len(frames), err)
			}
		}
	}
}

func TestKnownSizeNeedsNoLookahead(t *testing.T) {
	in := bytes.NewReader(join(header, mk.Cluster(0, key), void))
	r := NewReader(iotest.OneByteReader(in))
	_, err := r.NextCluster()
	for err == nil {
		_, err = r.NextBlock(io.Discard)
	}
	if err != io.EOF || in.Len() != len(void) {
		t.Errorf("%v with %d bytes unread", err, in.Len())
	}
}

func TestDeclaredSizeAllocatesNothing(t *testing.T) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, _, err := readAll(t, bytes.NewReader(join(header, mk.OpenCluster(0, mk.Declared(idSimpleBlock, 49e6), []byte("\x81\x00\x00\x00some data")))))
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; !errors.Is(err, ErrTruncated) || used > 4*bufferBytes {
		t.Errorf("%v after allocating %d bytes", err, used)
	}
}

func TestHeadersAndTags(t *testing.T) {
	tags := AppendTags(nil, Tag{"a", "b"})
	if want := "\x12\x54\xc3\x67\x8e\x73\x73\x8b\x67\xc8\x88\x45\xa3\x81a\x44\x87\x81b"; string(tags) != want {
		t.Errorf("tags = %x, want %x", tags, want)
	}
	tags = AppendTags(tags, Tag{"a size of all ones", strings.Repeat("v", 127)})
	r := NewReader(bytes.NewReader(join(header, tags, mk.Tags("AWS_KINESISVIDEO_END_OF_FRAGMENT", ""), mk.Cluster(0, key), header, mk.Cluster(1, key), mk.Header(mk.H265), mk.Cluster(2))))
	a, _ := r.NextCluster()
	b, _ := r.NextCluster()
	c, err := r.NextCluster()
	if err != nil || !bytes.Equal(a.Tags, tags) || b.Tags != nil || a.Header != b.Header || !bytes.Equal(c.Header.Tracks[0].CodecPrivate, mk.H265.CodecPrivate) {
		t.Errorf("clusters %v, %v, %v: %v", a, b, c, err)
	}
}

func TestMoveBlock(t *testing.T) {
	r := NewReader(bytes.NewReader(join(header, mk.Cluster(1000, void, mk.Element(idGroup, void, inner)))))
	var element bytes.Buffer
	c, _ := r.NextCluster()
	b, _ := r.NextBlock(&element)
	if c.Header.MoveBlock(element.Bytes(), b, time.Minute) || !c.Header.MoveBlock(element.Bytes(), b, 3*time.Second) {
		t.Error("only differences of up to 32 s fit")
	}
	if frames, err := c.Header.Frames(3*time.Second, element.Bytes()); describe(frames) != "1@1.005s+0s true g/1" {
		t.Error(describe(frames), err)
	}
}

// FuzzRead checks that the result does not depend on how the input arrives, and survives being written again.
func FuzzRead(f *testing.F) {
	for _, c := range cases {
		f.Add(join(header, c.input))
	}
	f.Fuzz(func(t *testing.T, input []byte) {
		frames, rewritten, err := readAll(t, iotest.DataErrReader(bytes.NewReader(input)))
		slow, _, slowErr := readAll(t, iotest.OneByteReader(bytes.NewReader(input)))
		if !reflect.DeepEqual(frames, slow) || fmt.Sprint(err) != fmt.Sprint(slowErr) {
			t.Fatalf("at once: %s, %v; byte by byte: %s, %v", describe(frames), err, describe(slow), slowErr)
		}
		if again, _, err := readAll(t, bytes.NewReader(rewritten)); err != nil || !reflect.DeepEqual(frames, again) {
			t.Fatalf("read %s; rewritten: %s, %v", describe(frames), describe(again), err)
		}
	})
}

func BenchmarkRead(b *testing.B) {
	input := join(header, bytes.Repeat(mk.Fragment(0, 50, 10_000), 20))
	b.SetBytes(int64(len(input)))
	b.ReportAllocs()
	for b.Loop() {
		var err error
		for r := NewReader(bytes.NewReader(input)); err == nil; {
			_, err = r.NextCluster()
		}
		if err != io.EOF {
			b.Fatal(err)
		}
	}
}
