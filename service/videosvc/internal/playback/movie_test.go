package playback

import (
	"bytes"
	"io"
	"runtime"
	"slices"
	"testing"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"pgregory.net/rapid"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/internal/testkit/mkvtest"
	"github.com/runnel-io/runnel/service/videosvc/internal/store"
)

var picture = []byte{0, 0, 0, 2, 0x65, 1}

func plenty() *budget { return &budget{share: memory.NewShare(64 << 20)} }

// movieOf returns a movie whose fragments all have the producer time 0.
func movieOf(b *budget, header []byte, clusters ...[]byte) (*movie, error) {
	m := &movie{budget: b, open: func(f store.Fragment) (io.Reader, error) {
		return io.MultiReader(bytes.NewReader(header), bytes.NewReader(clusters[f.Number])), nil
	}}
	for i, cluster := range clusters {
		f := store.Fragment{Number: uint64(i)}
		f.Size = int64(len(header) + len(cluster))
		m.fragments = append(m.fragments, f)
	}
	return m, m.readTracks()
}

func writeClip(w io.Writer, b *budget, header []byte, clusters ...[]byte) error {
	m, err := movieOf(b, header, clusters...)
	for i := 0; err == nil && i < len(clusters); i++ {
		err = m.scan(i, originMs+int64(i)*1000, i == 0)
	}
	if err != nil {
		return err
	}
	return m.writeMP4(w)
}

// lastSegment repackages the last cluster as fragmented MP4, and parses that with the media library.
func lastSegment(t rapid.TB, header []byte, clusters ...[]byte) *fmp4.PartTrack {
	var out bytes.Buffer
	var parts fmp4.Parts
	m, err := movieOf(plenty(), header, clusters...)
	must(t, err)
	must(t, m.scanSegment(recipe{AtMs: originMs, Parts: 1}, false))
	must(t, m.writeFragmentedMP4(&out, 1))
	must(t, parts.Unmarshal(out.Bytes()))
	return parts[0].Tracks[0]
}

func must(t rapid.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestSegmentsFitTogetherWhereverTheyAreCut(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		times, last := []int{0}, 0
		for _, step := range rapid.SliceOfN(rapid.IntRange(1, 200), 1, 12).Draw(t, "frame spacing") {
			times = append(times, last+4*step, last+2*step, last+step, last+3*step) // a pyramid of B-frames
			last += 4 * step
		}
		track := mkvtest.H264
		track.Extra = mkvtest.Uint(0x23E383, 40_000_000) // DefaultDuration
		var clusters [][]byte
		var dts uint64
		for len(times) > 0 {
			var blocks [][]byte
			for _, ms := range times[:rapid.IntRange(1, len(times)).Draw(t, "frames")] {
				blocks = append(blocks, mkvtest.Block(1, ms, ms == 0, picture))
			}
			clusters = append(clusters, mkvtest.Cluster(0, blocks...))
			got := lastSegment(t, mkvtest.Header(track), clusters...)
			if dts != 0 && got.BaseTime != dts || len(got.Samples) != len(blocks) {
				t.Fatalf("%d samples from %d, want %d from %d", len(got.Samples), got.BaseTime, len(blocks), dts)
			}
			dts = got.BaseTime
			for _, s := range got.Samples {
				if s.PTSOffset < 0 || s.Duration == 0 || int(dts)+int(s.PTSOffset) != 90*(originMs+times[0]) {
					t.Fatalf("the frame of %d ms is decoded at %d as %+v", times[0], dts, s)
				}
				dts, times = dts+uint64(s.Duration), times[1:]
			}
		}
	})
}

func TestShortLengthsAndFurtherParameterSets(t *testing.T) {
	track, sps := mkvtest.H264, mkvtest.H264.CodecPrivate[8:32]
	track.CodecPrivate = slices.Concat([]byte{1, 0x64, 0, 10, 0xfd, 0xe1, 0, 24}, sps, []byte{2, 0, 2, 0x68, 1, 0, 2, 0x68, 2})
	got := lastSegment(t, mkvtest.Header(track), mkvtest.Cluster(0, mkvtest.Block(1, 0, true, []byte{0, 2, 9, 0xf0, 0, 2, 0x65, 1})))
	want := slices.Concat([]byte{0, 0, 0, 2, 9, 0xf0, 0, 0, 0, 24}, sps, []byte{0, 0, 0, 2, 0x68, 1, 0, 0, 0, 2, 0x68, 2}, picture)
	if !bytes.Equal(got.Samples[0].Payload, want) {
		t.Errorf("got %x, want %x", got.Samples[0].Payload, want)
	}
}

func TestLacedAudioGetsTimes(t *testing.T) {
	laced := mkvtest.Element(0xA3, []byte{0x81, 0, 0, 0x04, 2, 'a', 'b', 'c'})
	got := lastSegment(t, mkvtest.Header(mkvtest.AAC), mkvtest.Cluster(0, laced, mkvtest.Block(1, 64, false, []byte("d"))))
	if len(got.Samples) != 4 {
		t.Fatalf("%d samples, want 4", len(got.Samples))
	}
	for i, s := range got.Samples {
		if s.Duration != 1024 || s.IsNonSyncSample || string(s.Payload) != "abcd"[i:i+1] {
			t.Errorf("sample %d is %+v", i, s)
		}
	}
}

func TestBadMediaFailsBeforeAnyOutput(t *testing.T) {
	with := func(track mkvtest.Track, data ...byte) mkvtest.Track {
		track.CodecPrivate = data
		return track
	}
	for name, c := range map[string]struct {
		track mkvtest.Track
		frame []byte
		code  string
	}{
		"VP9":               {mkvtest.Track{Type: 1, CodecID: "V_VP9"}, picture, codeMediaType},
		"only subtitles":    {mkvtest.Track{Type: 17, CodecID: "S_TEXT/UTF8"}, picture, codeMediaType},
		"no codec data":     {with(mkvtest.H264), picture, codeNoCodecData},
		"short H.264 data":  {with(mkvtest.H264, mkvtest.H264.CodecPrivate[:35]...), picture, codeCodecData},
		"short H.265 data":  {with(mkvtest.H265, mkvtest.H265.CodecPrivate[:60]...), picture, codeCodecData},
		"sample rate 0":     {with(mkvtest.AAC, 0x17, 0x80, 0, 0, 0x08), picture, codeCodecData},
		"Annex B":           {mkvtest.H264, []byte{0, 0, 0, 1, 0x65, 0x88, 0x84, 0, 0x33}, codeFrame},
		"only empty units":  {mkvtest.H264, make([]byte, 8), codeFrame},
		"too many units":    {mkvtest.H264, bytes.Repeat(picture, maxUnits+1), codeFrame},
		"large picture":     {mkvtest.H264, append(make([]byte, maxBlockBytes), picture...), codeFrame},
		"large audio frame": {mkvtest.AAC, make([]byte, maxAudioBytes+1), codeFrame},
	} {
		var out bytes.Buffer
		err := writeClip(&out, plenty(), mkvtest.Header(c.track), mkvtest.Cluster(0, mkvtest.Block(1, 0, true, c.frame)))
		if err == nil || awsapi.ErrorOf(err).Code != c.code || out.Len() > 0 {
			t.Errorf("%s: got %v after %d bytes, want %s", name, err, out.Len(), c.code)
		}
	}
}

// heapMeter measures the live heap at the first write and after every 40 MB.
type heapMeter struct{ written, next, peak int64 }

func liveHeap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func (h *heapMeter) Write(p []byte) (int, error) {
	if h.written += int64(len(p)); h.written > h.next {
		h.next, h.peak = h.written+40e6, max(h.peak, liveHeap())
	}
	return len(p), nil
}

func TestAClipHoldsOnlyWhatItHasReserved(t *testing.T) {
	for _, frameBytes := range []int{5, 4000} {
		clusters := slices.Repeat([][]byte{mkvtest.Fragment(0, 500, frameBytes)}, 50)
		b, before, out := plenty(), liveHeap(), &heapMeter{}
		must(t, writeClip(out, b, mkvtest.Header(mkvtest.H264), clusters...))
		if held := out.peak - before; held > b.held || b.held > 8<<20 || out.written < 25_000*int64(frameBytes) {
			t.Errorf("a clip of %d bytes held %d and reserved %d", out.written, held, b.held)
		}
	}
}

func TestTinyFramesCannotExceedTheShare(t *testing.T) {
	share := memory.NewShare(1 << 20)
	err := withBudget(t.Context(), share, 1000, func(b *budget) error {
		return writeClip(io.Discard, b, mkvtest.Header(mkvtest.H264), slices.Repeat([][]byte{mkvtest.Fragment(0, 500, 5)}, 10)...)
	})
	if err != errMemory || share.Used() != 0 {
		t.Errorf("got %v with %d bytes still reserved", err, share.Used())
	}
}

func TestARequestStartsAgainIfItCannotGrow(t *testing.T) {
	share, attempts := memory.NewShare(100), 0
	share.Add(80)
	must(t, withBudget(t.Context(), share, 10, func(b *budget) error {
		if attempts++; attempts == 1 {
			defer share.Release(80)
		}
		return b.use(30)
	}))
	if attempts != 2 || share.Used() != 0 {
		t.Errorf("%d attempts left %d bytes reserved", attempts, share.Used())
	}
}

// What passes the first pass must be written without an error or a panic, because the response has begun by then.
func FuzzRepackage(f *testing.F) {
	blocks := slices.Concat(mkvtest.Block(1, 0, true, picture), mkvtest.Block(2, 0, true, []byte{1}),
		mkvtest.Block(1, 80, false, picture), mkvtest.Block(1, 40, false, picture), mkvtest.Element(0xA3, []byte{0x82, 0, 21, 0x04, 1, 1, 2}))
	f.Add(false, mkvtest.H264.CodecPrivate, mkvtest.AAC.CodecPrivate, blocks)
	f.Add(true, mkvtest.H265.CodecPrivate, mkvtest.AAC.CodecPrivate, blocks)
	f.Fuzz(func(t *testing.T, hevc bool, videoData, audioData, blocks []byte) {
		video, audio, cluster := mkvtest.H264, mkvtest.AAC, mkvtest.Cluster(0, blocks)
		if hevc {
			video = mkvtest.H265
		}
		video.CodecPrivate, audio.CodecPrivate = videoData, audioData
		for _, write := range []func(*movie, io.Writer) error{
			(*movie).writeTS, (*movie).writeMP4, func(m *movie, w io.Writer) error { return m.writeFragmentedMP4(w, 1) },
		} {
			m, err := movieOf(plenty(), mkvtest.Header(video, audio), cluster, cluster)
			if err != nil || m.scanSegment(recipe{AtMs: originMs, Parts: 1, StartsDecoding: true}, true) != nil {
				return
			}
			must(t, write(m, io.Discard))
		}
	})
}
