package json11

import (
	"strings"
	"testing"

	"github.com/runnel-io/runnel/api/awsapi/shape"
)

func TestDocumentsKeepTheirSource(t *testing.T) {
	s := &shape.Shape{Kind: shape.Map, Key: &shape.Shape{Kind: shape.String}, Element: &shape.Shape{Kind: shape.Document}}
	decode := func(source string) (shape.Value, string, error) {
		return Decode([]byte(`{"a": `+source+` , "\u0062": {}}`), s, new(shape.Arena))
	}
	for _, source := range []string{`{}`, `{ "\u0041\"}": ["\n\\", {"x": null}] }`, `{"a":[` + strings.Repeat("1,", 100_000) + `1]}`} {
		v, mismatch, err := decode(source)
		if err != nil || mismatch != "" || v.Items[1].View() != source || v.Items[2].View() != "b" {
			t.Errorf("%.40s was not kept: %q, %v", source, mismatch, err)
		}
	}
	for _, source := range []string{`[]`, `"a"`, `1`, `true`, `{"a":`, `{"a":"}`} {
		if _, mismatch, err := decode(source); mismatch == "" && err == nil {
			t.Errorf("%s was accepted", source)
		}
	}
}

// spaces is an empty object padded with that many spaces.
type spaces int

func (n spaces) StreamJSON(dst []byte, spill func([]byte) []byte) []byte {
	dst = append(dst, '{')
	for range n {
		dst = append(spill(dst), ' ')
	}
	return append(dst, '}')
}

func TestLargeDocumentsPassThroughTheBuffer(t *testing.T) {
	reply := func(o shape.Out) {
		o.List("a", func(o shape.Out) {
			o.Document(spaces(10_000))
			o.Document(spaces(0))
		})
	}
	e := NewEncoder(nil, 64)
	e.Encode(reply)
	measured := e.Len()
	var sent strings.Builder
	e.Stream(&sent)
	e.Encode(reply)
	want := `{"a":[{` + strings.Repeat(" ", 10_000) + `},{}]}`
	if err := e.Flush(); err != nil || sent.String() != want || measured != int64(len(want)) || cap(e.Bytes) > 256 {
		t.Errorf("measured %d and sent %d of %d bytes through a buffer of %d: %v", measured, sent.Len(), len(want), cap(e.Bytes), err)
	}
}
