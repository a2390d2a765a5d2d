package pack

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	serial "github.com/klauspost/compress/gzip"

	"github.com/runnel-io/runnel/internal/lib/ordered"
	"github.com/runnel-io/runnel/internal/recordgen"
)

func eventLines(size int) (text []byte) {
	template, state := recordgen.Events(), recordgen.NewState(1)
	for ; len(text) < size; state.Number++ {
		text = append(template.Append(text, state), '\n')
	}
	return text[:size]
}

func writeInPieces(t testing.TB, w io.WriteCloser, content []byte, pieceBytes int) {
	t.Helper()
	for piece := range slices.Chunk(content, pieceBytes) {
		if n, err := w.Write(piece); err != nil || n != len(piece) {
			t.Fatalf("wrote %d of %d bytes: %v", n, len(piece), err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestGzipIsOneMemberThatDependsOnlyOnTheContent(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	all := eventLines((ordered.Window+2)*gzipChunkBytes + 99)
	_, _ = rand.NewChaCha8([32]byte{}).Read(all[2*gzipChunkBytes-100_000:][:200_000]) // stored blocks around a boundary
	for _, size := range []int{0, 1, gzipChunkBytes - 1, gzipChunkBytes, gzipChunkBytes + 1, ordered.Window * gzipChunkBytes, len(all)} {
		var one, many bytes.Buffer
		runtime.GOMAXPROCS(1)
		writeInPieces(t, newGzip(&one), all[:size], len(all))
		runtime.GOMAXPROCS(8)
		writeInPieces(t, newGzip(&many), all[:size], 531)
		if !bytes.Equal(one.Bytes(), many.Bytes()) {
			t.Errorf("%d bytes are compressed in two ways", size)
		}
		r, err := gzip.NewReader(&many)
		if err != nil {
			t.Fatal(err)
		}
		r.Multistream(false)
		if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, all[:size]) || many.Len() > 0 {
			t.Errorf("the first member has %d of %d bytes, and %d bytes follow it: %v", len(got), size, many.Len(), err)
		}
	}
}

func TestGzipChunksCostLittleSpace(t *testing.T) {
	var chunked, whole bytes.Buffer
	content := eventLines(4 << 20)
	w, err := serial.NewWriterLevel(&whole, level)
	if err != nil {
		t.Fatal(err)
	}
	writeInPieces(t, w, content, 531)
	writeInPieces(t, newGzip(&chunked), content, 531)
	if chunked.Len() > whole.Len()*102/100 {
		t.Errorf("%d bytes in chunks, %d without", chunked.Len(), whole.Len())
	}
}

// flakyWriter fails only the write with the given number, counted from 1.
type flakyWriter struct{ failAt, writes int }

func (w *flakyWriter) Write(p []byte) (int, error) {
	if w.writes++; w.writes == w.failAt {
		return 0, io.ErrClosedPipe
	}
	return len(p), nil
}

func TestGzipStopsAtAFailedWrite(t *testing.T) {
	const chunks = ordered.Window + 2
	content := make([]byte, chunks*gzipChunkBytes)
	for failAt := 1; failAt <= chunks+1; failAt++ { // the last is the trailer
		to := &flakyWriter{failAt: failAt}
		z := newGzip(to)
		_, _ = z.Write(content) // Close must repeat its error
		if err := z.Close(); !errors.Is(err, io.ErrClosedPipe) || to.writes != failAt {
			t.Errorf("write %d of %d failed, and Close returned %v", failAt, to.writes, err)
		}
	}
}

func BenchmarkGzip(b *testing.B) {
	content := eventLines(16 << 20)
	b.SetBytes(int64(len(content)))
	var out bytes.Buffer
	for b.Loop() {
		out.Reset()
		writeInPieces(b, newGzip(&out), content, 531)
	}
	b.ReportMetric(float64(out.Len())/float64(len(content)), "out/in")
}

func TestManyGzipWritersHoldOneChunkEach(t *testing.T) {
	content := make([]byte, ordered.Window*gzipChunkBytes)
	var writers []*gzipWriter
	queued := 0
	for range 3 * maxParallelGzips {
		z := newGzip(io.Discard)
		if _, err := z.Write(content); err != nil {
			t.Fatal(err)
		}
		writers, queued = append(writers, z), queued+z.queue.Len()
	}
	if limit := maxParallelGzips * (ordered.Window - 1); queued > limit {
		t.Errorf("%d chunks are queued; the limit is %d", queued, limit)
	}
	for _, z := range writers[1:] { // the first is abandoned, as after a failed upload
		if err := z.Close(); err != nil {
			t.Fatal(err)
		}
	}
	for i := 0; parallelGzips.Load() != 0; i++ {
		if i == 1000 {
			t.Fatalf("%d writers still count as parallel", parallelGzips.Load())
		}
		runtime.GC()
	}
}
