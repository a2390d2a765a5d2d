package metadata

import (
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/core/compression"
	"github.com/runnel-io/runnel/stream"
)

func createCompressed(name string, c compression.Setting) *CreateStream {
	return &CreateStream{Name: name, RetentionHours: 24, Groups: []uint32{1}, Settings: Settings{Compression: c}}
}

func (w *world) wantCompression(name string, want compression.Setting) {
	w.t.Helper()
	s, _ := w.m.Stream(name)
	if got := w.m.Compression(s); got != want {
		w.t.Fatalf("stream %s uses compression %v, want %v", name, got, want)
	}
}

func TestCompressionNeedsItsFormatVersion(t *testing.T) {
	t.Parallel()
	w := singleNode(t)
	w.must(&Finalize{Version: VersionJournal})
	w.create("old", 1)
	w.wantCompression("old", compression.None)
	for _, c := range []Command{&SetCompression{Name: "old", Compression: compression.None}, createCompressed("new", compression.Small)} {
		if w.m.CheckVersion(c) == nil {
			t.Errorf("%T may be proposed, although an older node cannot decode it", c)
		}
		if got := w.refused(c, stream.CodeInvalidArgument); !strings.Contains(got, "finalize") {
			t.Errorf("%T: got %q", c, got)
		}
	}
	w.must(&Finalize{Version: VersionRepair})
	w.wantCompression("old", compression.Fast)
}

func TestCompressionSetting(t *testing.T) {
	t.Parallel()
	w := singleNode(t)
	w.must(&Finalize{Version: VersionRepair})
	w.must(createCompressed("small", compression.Small))
	w.refused(createCompressed("bad", compression.Small+1), stream.CodeValidation)
	s := w.create("s", 1)
	w.refused(&SetCompression{Name: "s", Compression: compression.Small + 1}, stream.CodeValidation)
	w.refused(&SetCompression{Name: "missing"}, stream.CodeNotFound)

	w.must(&SetEncryption{Name: "s", On: true, KeyID: "k", Stream: s.ID, Wrapped: []byte{1}})
	w.wantCompression("s", compression.None)
	w.must(&Sealed{Stream: s.ID, Number: 1})
	w.must(&SetCompression{Name: "s", Compression: compression.Fast})
	w.m = w.restore()
	w.wantCompression("s", compression.Fast)
	w.wantCompression("small", compression.Small)

	w.must(&SetCompression{Name: "s"})
	w.must(&SetEncryption{Name: "s", KeyID: "k"})
	w.wantCompression("s", compression.None) // some shards still encrypt
	w.must(&Sealed{Stream: s.ID, Number: 1})
	w.wantCompression("s", compression.Fast)

	w.must(&SetCompression{Name: "s", Compression: compression.None})
	w.must(&DeleteStream{Name: "s"})
	w.refused(&SetCompression{Name: "s"}, stream.CodeInUse)
	w.must(&Removed{Stream: s.ID})
	w.create("s", 1)
	w.wantCompression("s", compression.Fast)
}

func TestEncryptionResetsAnEarlierChoiceOfCompression(t *testing.T) {
	t.Parallel()
	for before, afterwards := range map[compression.Setting]compression.Setting{
		compression.None: compression.None, compression.Fast: compression.Default, compression.Small: compression.Default,
	} {
		w := singleNode(t)
		w.must(&Finalize{Version: VersionRepair})
		s := w.create("s", 1)
		w.must(&SetCompression{Name: "s", Compression: before})
		w.must(&SetEncryption{Name: "s", On: true, KeyID: "k", Stream: s.ID, Wrapped: []byte{1}})
		w.wantCompression("s", compression.None)
		if s, _ = w.m.Stream("s"); s.Settings().Compression != afterwards {
			t.Errorf("encryption turned %v into %v", before, s.Settings().Compression)
		}
		w.must(&Sealed{Stream: s.ID, Number: 1})
		w.must(&SetCompression{Name: "s", Compression: before})
		w.must(&SetEncryption{Name: "s", On: true, KeyID: "other", Stream: s.ID, Wrapped: []byte{2}})
		w.wantCompression("s", before)
	}
}
