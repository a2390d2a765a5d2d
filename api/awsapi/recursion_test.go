package awsapi

import (
	"strings"
	"testing"

	"github.com/runnel-io/runnel/api/awsapi/shape"
)

// A list of lists takes nothing from the arena until it ends, so only the depth limit stops it.
func TestRecursiveShapesHaveADepthLimit(t *testing.T) {
	list := &shape.Shape{Kind: shape.List}
	list.Element = list
	for c, nest := range map[*codec]func(int) string{
		json10Codec: func(n int) string { return strings.Repeat("[", n) + strings.Repeat("]", n) },
		cborCodec:   func(n int) string { return strings.Repeat("\x81", n-1) + "\x80" },
	} {
		var arena shape.Arena
		for _, depth := range []int{129, 128, 1 << 20} {
			arena.Reset()
			_, _, err := c.decode([]byte(nest(depth)), list, &arena)
			if tooDeep := depth > 128; (err != nil) != tooDeep || strings.Contains(arena.Overflow(), "128 levels") != tooDeep {
				t.Errorf("%s, %d levels: %v, %q", c.media, depth, err, arena.Overflow())
			}
		}
	}
}

func TestDocumentOfARecursiveShape(t *testing.T) {
	s := &shape.Shape{Kind: shape.Structure}
	s.Members = []shape.Member{{Name: "Self", Shape: s}}
	var page strings.Builder
	if err := WriteDocument(&page, "Test", Service{Operations: []Operation{{Name: "Put", Input: s}}}); err != nil || strings.Count(page.String(), "Self") != 1 {
		t.Errorf("%v\n%s", err, &page)
	}
}
