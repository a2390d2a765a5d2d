package procpool

import (
	"strings"
	"testing"
)

// BenchmarkInvoke echoes an event of 1 KiB. A cold invocation includes unpacking the code.
func BenchmarkInvoke(b *testing.B) {
	event := strings.Repeat("x", 1024)
	for _, c := range []struct{ name, runtime, file, source string }{
		{"python", python, "app.py", "handler = lambda event, context: event"},
		{"nodejs", nodejs, "app.mjs", "export const handler = async (event) => event"},
	} {
		for _, start := range []string{"cold", "warm"} {
			b.Run(c.name+"/"+start, func(b *testing.B) {
				x := newFixture(b, Config{DeniedPorts: func() []uint16 { return []uint16{7070, 7071, 7072} }})
				x.cfg.Output = nil
				f := x.function(c.runtime, c.file, c.source)
				x.value(f, event)
				for b.Loop() {
					if start == "cold" {
						x.Retire(f.ID)
						f = x.function(c.runtime, c.file, c.source)
					}
					x.expect(f, event, "", event)
				}
			})
		}
	}
}
