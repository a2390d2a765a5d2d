package deliverycmd

import (
	"io"
	"strings"
	"testing"
)

func TestLineWriterRepeatsNothingAfterARewind(t *testing.T) {
	const object = "one\ntwo\nthree\n"
	for cut := range len(object) {
		var got strings.Builder
		w := &lineWriter{to: &got}
		_, _ = io.WriteString(w, object[:cut])
		if text := got.String(); text != "" && !strings.HasSuffix(text, "\n") {
			t.Errorf("cut at %d, the output is %q", cut, text)
		}
		w.rewind()
		for _, piece := range []string{object[:2], object[2:9], object[9:]} {
			_, _ = io.WriteString(w, piece)
		}
		if got.String() != object {
			t.Errorf("cut at %d, the output is %q", cut, got.String())
		}
	}
}
